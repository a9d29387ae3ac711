/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Linked into real programs for live.py: their peer seems to lie. Frames that arrive are changed, doubled, dropped, or
 * followed by earlier ones, as the file "plan" beside the program says. A seed chooses a few types, and
 * what happens to the n-th frame of each, so timing hardly changes its effect.
 * Promise: a changed frame still decodes, and so reaches its handler. Must not: be installed.
 */
#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>
#include "base/file.h"
#include "link/link.h"

#define KEPT 8
#define KEPT_BYTES 4096
#define TYPES 1024

int __real_link_recv(struct link *l, struct wire_header *h, const uint8_t **body, struct err *e);
int __wrap_link_recv(struct link *l, struct wire_header *h, const uint8_t **body, struct err *e);
int __real_link_recv_wait(struct link *l, uint64_t deadline_ns, struct wire_header *h, const uint8_t **body,
			  struct err *e);
int __wrap_link_recv_wait(struct link *l, uint64_t deadline_ns, struct wire_header *h, const uint8_t **body,
			  struct err *e);

struct plan { /* live.py writes the first two */
	char program[24];
	uint64_t seed, frames, lies;
};

static struct plan *plan;
static char program[24];
static uint64_t seed, state;
static uint32_t seen[TYPES];
static struct kept {
	struct link *link;
	struct wire_header h;
	uint8_t body[KEPT_BYTES];
} kept[KEPT], *due;

static uint64_t mix(uint64_t x) /* SplitMix64 */
{
	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9ULL;
	x = (x ^ x >> 27) * 0x94d049bb133111ebULL;
	return x ^ x >> 31;
}

static uint64_t luck(uint64_t below)
{
	return mix(state += 0x9e3779b97f4a7c15ULL) % below;
}

static void on_crash(int signo)
{
	static const char text[] = "FUZZ: a program has crashed\n";
	void *calls[32];

	(void)!write(STDERR_FILENO, text, sizeof(text) - 1);
	backtrace_symbols_fd(calls, backtrace(calls, ARRAY_SIZE(calls)), STDERR_FILENO);
	_exit(128 + signo);
}

/* Before any filter. A sanitizer reports by itself. */
__attribute__((constructor)) static void begin(void)
{
	static const int crashes[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT};
	char dir[PATH_MAX - 8], path[PATH_MAX];
	_cleanup_close_ int fd = -1;
	struct sigaction now;
	void *call;

	if (file_self_dir(dir, sizeof(dir)) < 0)
		abort();
	(void)snprintf(program, sizeof(program), "%s", program_invocation_short_name);
	(void)snprintf(path, sizeof(path), "%s/plan", dir);
	fd = open(path, O_RDWR | O_CLOEXEC);
	plan = mmap(nullptr, sizeof(*plan), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (plan == MAP_FAILED)
		abort();
	(void)backtrace(&call, 1); /* loads what it needs */
	for (size_t i = 0; i < ARRAY_SIZE(crashes); i++)
		if (sigaction(crashes[i], nullptr, &now) == 0 && now.sa_handler == SIG_DFL)
			(void)signal(crashes[i], on_crash);
}

static void change_field(uint8_t *p, size_t n)
{
	static const uint64_t edges[] = {0,          1,         2,          64,        255,       4095,
					 4096,       65535,     1 << 20,    INT32_MAX, 1U << 31,  UINT32_MAX,
					 1ULL << 47, INT64_MAX, 1ULL << 63, -4096ULL,  UINT64_MAX};
	size_t at = luck(luck(4) ? MIN(n, 96) : n), width = (size_t)1 << luck(4);
	uint64_t v = 0;

	at -= luck(2) ? at % width : 0;
	width = MIN(width, n - at);
	memcpy(&v, p + at, width);
	v = luck(2) ? edges[luck(ARRAY_SIZE(edges))] : luck(2) ? v + luck(9) - 4 : v ^ 1ULL << luck(8 * width);
	memcpy(p + at, &v, width);
}

/* The body is the link's own buffer, which nobody reads again. */
static void change(const struct wire_header *h, uint8_t *body)
{
	_cleanup_free_ uint8_t *was = h->length ? malloc(h->length) : nullptr;
	struct wire_msg m;

	for (int tries = 0; was && tries < 20; tries++) {
		memcpy(was, body, h->length);
		change_field(body, h->length);
		if (wire_msg_decode(&m, h->type, body, h->length) < 0)
			memcpy(body, was, h->length);
		else if (luck(3))
			return;
	}
}

/* False: the frame is dropped. */
static bool lie(struct link *l, const struct wire_header *h, const uint8_t *body)
{
	struct kept *k = &kept[h->type % KEPT];
	uint32_t nth;

	if (strcmp(plan->program, program) != 0)
		return true;
	if (seed != plan->seed)
		memset(seen, 0, sizeof(seen));
	seed = plan->seed;
	nth = seen[h->type % TYPES]++;
	plan->frames++;
	if (h->length <= KEPT_BYTES) {
		*k = (struct kept){l, *h};
		memcpy(k->body, body, h->length);
	}
	state = mix(mix(seed) + h->type);
	if (!seed || luck(1 + seed % 6))
		return true;
	state += mix(nth);
	if (luck(2 + nth / 2))
		return true;
	plan->lies++;
	switch (luck(8)) {
	case 0:
		return false;
	case 1:
		due = k;
		break;
	case 2:
		due = &kept[luck(KEPT)];
		break;
	default:
		change(h, (uint8_t *)body);
	}
	return true;
}

static bool gives_earlier(const struct link *l, struct wire_header *h, const uint8_t **body)
{
	if (!due || due->link != l)
		return false;
	*h = due->h;
	*body = take_ptr(due)->body;
	return true;
}

int __wrap_link_recv(struct link *l, struct wire_header *h, const uint8_t **body, struct err *e)
{
	int r = gives_earlier(l, h, body);

	while (!r && (r = __real_link_recv(l, h, body, e)) > 0)
		r = lie(l, h, *body);
	return r;
}

int __wrap_link_recv_wait(struct link *l, uint64_t deadline_ns, struct wire_header *h, const uint8_t **body,
			  struct err *e)
{
	int r = gives_earlier(l, h, body);

	while (!r && (r = __real_link_recv_wait(l, deadline_ns, h, body, e)) > 0)
		r = lie(l, h, *body);
	return r;
}
