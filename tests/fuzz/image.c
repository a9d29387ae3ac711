/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The builder, and an image as a host or a home sends it. The task is a dummy that does all it is asked, until it has
 * used up what a small machine would give it.
 *
 * Input: a byte (see enum below), then frames; the data of IMAGE_PAGES is filled up with zeros. Must hold: any frames
 * give a whole image or an error with a sentence, and nothing is left of either.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include "image/build.h"
#include "image/pages.h"
#include "input.h"

enum { AT_HOST = 1, SENT_AHEAD = 2, HOLDS = 4, KEEPS = 8 };

#define STEPS 2000 /* calls and writes */
#define PAGES_MAX 4 /* that are filled up */

static const char mappings[] = "00400000-00402000 r-xp 00000000 08:01 11 /bin/x\n"
			       "00402000-00404000 rw-p 00002000 08:01 11 /bin/x\n"
			       "00500000-00510000 rw-p 00000000 00:00 0 [heap]\n"
			       "00600000-00602000 r--s 00000000 08:01 12 /shared\n"
			       "00700000-00704000 r--p 00000000 00:00 0 [vvar]\n"
			       "00704000-00705000 r-xp 00000000 00:00 0 [vdso]\n";
static unsigned steps;

/* ---- the task ---------------------------------------------------------------------------------------------------- */

static int step(void)
{
	return steps++ < STEPS ? 0 : -ENOMEM;
}

void tracee_init(struct tracee *t, pid_t pid)
{
	*t = (struct tracee){.pid = pid, .mem_fd = -1};
}

void tracee_release(struct tracee *t)
{
}

int tracee_interrupt(struct tracee *t)
{
	return 0;
}

int tracee_resume(struct tracee *t, enum tracee_resume how, int sig)
{
	return 0;
}

/* The end of a batch: a deputy is stopped, a fresh task runs into a trap. */
int tracee_wait(struct tracee *t, uint64_t deadline_ns)
{
	t->stop = t->meanwhile ? TRACEE_EVENT : TRACEE_SIGNAL;
	t->sig = SIGILL;
	if (t->meanwhile)
		t->meanwhile(t->meanwhile_arg);
	return step();
}

bool tracee_takes_stop(struct tracee *t)
{
	return false;
}

int tracee_get_regs(struct tracee *t, struct regs *ret)
{
	*ret = (struct regs){0};
	return 0;
}

int tracee_set_regs(struct tracee *t, const struct regs *regs)
{
	return 0;
}

int tracee_find_syscall(struct tracee *t, uint64_t start, uint64_t end)
{
	t->syscall_ip = start;
	return 0;
}

uint64_t tracee_call_deadline(const struct tracee *t)
{
	return 0;
}

int tracee_syscall(struct tracee *t, int64_t *ret, unsigned nr, uint64_t a0, uint64_t a1, uint64_t a2, uint64_t a3,
		   uint64_t a4, uint64_t a5)
{
	*ret = 0;
	return step();
}

int tracee_read(struct tracee *t, uint64_t addr, void *p, size_t n)
{
	memset(p, 0, n);
	return 0;
}

int tracee_write(struct tracee *t, uint64_t addr, const void *p, size_t n)
{
	const volatile uint8_t *bytes = p;

	if (n)
		(void)(bytes[0] + bytes[n - 1]);
	return step();
}

/* ---- what the kernel says of it: the linker puts these in the place of the real ones ----------------------------- */

#define INSTEAD(type, name, ...)         \
	type __wrap_##name(__VA_ARGS__); \
	type __wrap_##name(__VA_ARGS__)

INSTEAD(int, ioctl, int fd, unsigned long request, void *arg)
{
	errno = ENOMEM;
	return step() < 0 ? -1 : 0;
}

INSTEAD(long, ptrace, int request, pid_t pid, void *addr, void *data)
{
	errno = EIO;
	return -1;
}

INSTEAD(int, cpu_get_rseq, struct tracee *t, struct cpu_rseq *ret)
{
	*ret = (struct cpu_rseq){0};
	return 0;
}

INSTEAD(int, maps_read, struct image_maps *m, pid_t pid, bool flags, struct err *e)
{
	char text[sizeof(mappings)];

	m->n = 0;
	must(maps_parse(m, strcpy(text, mappings)) == 0);
	return 0;
}

INSTEAD(int, pages_open, pid_t pid)
{
	return open("/dev/null", O_RDONLY | O_CLOEXEC);
}

INSTEAD(int, pages_next, int fd, uint64_t start, uint64_t end, uint64_t max, uint64_t *ret_at, uint64_t *ret_pages)
{
	*ret_at = start;
	*ret_pages = max;
	return step();
}

/* ---- the image --------------------------------------------------------------------------------------------------- */

static int take(struct builder *b, const struct input *in, struct err *e)
{
	static uint8_t data[PAGES_MAX * IMAGE_PAGE];
	struct wire_image_pages m;
	struct input whole;
	struct buf out;
	int r;

	if (in->h.type != WIRE_IMAGE_PAGES || wire_image_pages_decode(&m, in->body, in->h.length) < 0 || m.zero ||
	    m.pages > PAGES_MAX || m.data.len > m.pages * IMAGE_PAGE)
		return builder_frame(b, &in->h, in->body, e);
	memset(data, 0, sizeof(data));
	memcpy(data, m.data.data, m.data.len);
	m.data = (struct wire_bytes){data, m.pages * IMAGE_PAGE};
	buf_init(&out, 0);
	must(wire_image_pages_encode(&m, &out) == 0);
	whole = (struct input){buf_head(&out), out.len};
	must(input_next(&whole));
	r = builder_frame(b, &whole.h, whole.body, e);
	input_release(&whole);
	buf_release(&out);
	return r;
}

/* What agent and shepherd do with a whole one. */
static void finish(struct builder *b)
{
	static uint8_t xstate[XSTATE_MAX];
	static struct cpu_layout here;
	const struct image_thread *t = b->threads.v[0];
	struct err e = {0};

	if (!here.count)
		cpu_layout_here(&here);
	(void)!cpu_convert_xstate(xstate, cpu_layout_size(&here), &here, t->xstate, t->xstate_len, &b->head.cpu);
	if (builder_finish(b, &e) == 0)
		(void)!builder_finish_thread(b, b->t, t, &e);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct image_vma heap = {.start = 0x500000, .end = 0x510000, .prot = PROT_READ | PROT_WRITE};
	const struct image_maps room = {.v = &heap, .n = 1}, files = {0};
	struct err e = {0};
	struct builder b;
	struct tracee t;
	struct input in;
	int r = 0;

	if (n < 1)
		return 0;
	steps = 0;
	tracee_init(&t, -1);
	if (*p & AT_HOST) {
		must(builder_init_fresh(&b, &t, 3, -1, true) == 0);
	} else {
		must(builder_init_deputy(&b, &t, &files) == 0);
		b.room = *p & (SENT_AHEAD | HOLDS) ? &room : nullptr;
		b.holds = *p & HOLDS;
		b.keeps = *p & KEEPS;
	}
	in = (struct input){p + 1, n - 1};
	while (r == 0 && input_next(&in))
		r = take(&b, &in, &e);
	must(r >= 0 || e.text[0]);
	if (r == 1)
		finish(&b);
	input_release(&in);
	builder_release(&b);
	return 0;
}
