/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See frames.h. */
#include "frames.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stddef.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include "base/hash.h"
#include "../base/cgroup.h"
#include "../base/clock.h"
#include "../base/sock.h"
#include "exec.h"

#define READ_BYTES (128 * 1024)
#define KEEP_BYTES (1 << 20) /* a buffer that grew beyond is given back when it is empty */
#define LISTEN_BACKLOG 1024

void frames_init(struct frames *f, int fd, unsigned accept)
{
	*f = (struct frames){.fd = fd, .accept = accept};
	buf_init(&f->in, 0); /* bounded by the longest message, see frames_next() */
	buf_init(&f->out, 0);
}

void frames_release(struct frames *f)
{
	buf_release(&f->in);
	buf_release(&f->out);
}

static void forget_given(struct frames *f)
{
	if (f->given)
		buf_consume(&f->in, f->given);
	f->given = 0;
	if (!f->in.len && f->in.cap > KEEP_BYTES)
		buf_release(&f->in);
}

int frames_fill(struct frames *f)
{
	uint8_t *p;
	ssize_t n;

	forget_given(f);
	p = buf_reserve(&f->in, READ_BYTES);
	if (!p)
		return -ENOMEM;
	n = recv(f->fd, p, READ_BYTES, MSG_DONTWAIT);
	if (n < 0)
		return errno == EINTR || errno == EAGAIN ? -EAGAIN : -errno;
	if (n == 0)
		return -EPIPE;
	buf_commit(&f->in, (size_t)n);
	return 0;
}

int frames_next(struct frames *f, struct wire_header *h, uint8_t **body)
{
	forget_given(f);
	if (f->in.len < WIRE_HEADER_SIZE)
		return 0;
	if (wire_header_decode(buf_head(&f->in), h) < 0 || !(wire_type_from(h->type) & f->accept))
		return -EPROTO;
	if (f->in.len < WIRE_HEADER_SIZE + (size_t)h->length)
		return 0;
	*body = buf_head(&f->in) + WIRE_HEADER_SIZE;
	f->given = WIRE_HEADER_SIZE + (size_t)h->length;
	return 1;
}

int frames_flush(struct frames *f)
{
	ssize_t n;

	while (f->out.len > 0) {
		n = send(f->fd, buf_head(&f->out), f->out.len, MSG_NOSIGNAL | MSG_DONTWAIT);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		buf_consume(&f->out, (size_t)n);
	}
	if (f->out.cap > KEEP_BYTES)
		buf_release(&f->out);
	return 0;
}

bool link_is_silent(int fd, uint64_t heard_ns, uint64_t for_ns)
{
	uint64_t now = clock_mono_ns();

	return now > heard_ns + for_ns && !sock_has_input(fd);
}

uint32_t frame_id(const uint8_t *body, uint32_t length)
{
	return length < 4
		   ? 0
		   : (uint32_t)body[0] | (uint32_t)body[1] << 8 | (uint32_t)body[2] << 16 | (uint32_t)body[3] << 24;
}

void frame_set_id(uint8_t *body, uint32_t length, uint32_t id)
{
	for (unsigned i = 0; i < 4 && i < length; i++)
		body[i] = (uint8_t)(id >> (8 * i));
}

int frame_pass(struct buf *out, const struct wire_header *h, const uint8_t *body, uint32_t id)
{
	size_t n = WIRE_HEADER_SIZE + (size_t)h->length;
	uint8_t *p = buf_reserve(out, n);

	if (!p)
		return -ENOBUFS;
	memcpy(p, body - WIRE_HEADER_SIZE, n); /* the header stands before the body, in a link's buffer, too */
	frame_set_id(p + WIRE_HEADER_SIZE, h->length, id);
	buf_commit(out, n);
	return 0;
}

/* ---- the broker's socket ---------------------------------------------------------------------------------------- */

static uint64_t hash_text(uint64_t hash, const char *text)
{
	return hash_add_text(hash, text ?: "");
}

static void broker_prefix(char *ret, size_t cap)
{
	(void)snprintf(ret, cap, "godwit-execd-%s-%u-", GODWIT_VERSION, geteuid());
}

unsigned broker_count(void)
{
	_cleanup_fclose_ FILE *sockets = fopen("/proc/net/unix", "re");
	char prefix[64], line[256];
	unsigned n = 0;

	broker_prefix(prefix, sizeof(prefix));
	while (sockets && fgets(line, sizeof(line), sockets))
		n += strstr(line, " 00010000 ") && strstr(line, prefix); /* the flags of a listener: proc_net(5) */
	return n;
}

/* What a broker inherits and cannot shed. It must not pass from one caller to the commands of others. */
static uint64_t hash_bounds(uint64_t hash)
{
	static const struct {
		int resource;
		rlim_t enough;
	} limits[] = {{RLIMIT_CPU, RLIM_INFINITY},
		      {RLIMIT_AS, RLIM_INFINITY},
		      {RLIMIT_DATA, RLIM_INFINITY},
		      {RLIMIT_NOFILE, 1024}};
	struct rlimit l;
	char text[40];

	for (size_t i = 0; i < ARRAY_SIZE(limits); i++) {
		if (getrlimit((__rlimit_resource_t)limits[i].resource, &l) < 0 || l.rlim_max >= limits[i].enough)
			continue;
		(void)snprintf(text, sizeof(text), "%zu=%llu,", i, (unsigned long long)l.rlim_max);
		hash = hash_text(hash, text);
	}
	return hash_text(hash, sched_getscheduler(0) == SCHED_IDLE ? "idle" : "");
}

static socklen_t broker_address(struct sockaddr_un *sa, const char *control, unsigned number)
{
	_cleanup_free_ char *groups = number < BROKER_SHARED ? cgroup_read(0) : nullptr;
	char prefix[64];
	uint64_t hash = hash_bounds(hash_text(hash_text(HASH_START, control), groups));
	int n;

	*sa = (struct sockaddr_un){.sun_family = AF_UNIX};
	broker_prefix(prefix, sizeof(prefix));
	n = snprintf(sa->sun_path + 1, sizeof(sa->sun_path) - 1, "%s%016" PRIx64 "-%u", prefix, hash, number);
	return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)n);
}

/* Never waits for a listener that accepts nobody. */
static int connect_own(const struct sockaddr_un *sa, socklen_t len)
{
	_cleanup_close_ int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	uid_t uid;

	if (fd < 0)
		return -errno;
	if (connect(fd, (const struct sockaddr *)sa, len) < 0)
		return -errno;
	if (sock_peer_cred(fd, nullptr, &uid, nullptr) < 0 || uid != geteuid())
		return -EPERM;
	return fcntl(fd, F_SETFL, 0) < 0 ? -errno : take_fd(&fd);
}

int broker_connect(const char *control, unsigned number)
{
	struct sockaddr_un sa;
	socklen_t len = broker_address(&sa, control, number);

	return connect_own(&sa, len);
}

int broker_connect_to(int listening)
{
	struct sockaddr_un sa = {.sun_family = AF_UNIX};
	socklen_t len = sizeof(sa);

	return getsockname(listening, (struct sockaddr *)&sa, &len) < 0 ? -errno : connect_own(&sa, len);
}

int broker_listen(const char *control, unsigned number)
{
	_cleanup_close_ int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct sockaddr_un sa = {.sun_family = AF_UNIX};
	/* Of the family alone the kernel makes a name that is free. */
	socklen_t len = control ? broker_address(&sa, control, number) : sizeof(sa.sun_family);

	if (fd < 0)
		return -errno;
	if (bind(fd, (const struct sockaddr *)&sa, len) < 0 || listen(fd, LISTEN_BACKLOG) < 0)
		return -errno;
	return take_fd(&fd);
}
