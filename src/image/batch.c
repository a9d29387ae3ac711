/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Making a task that is being built call the kernel; see batch.h, and build.h for what callers use. */
#include "batch.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include "../base/file.h"
#include "../base/overcommit.h"
#include "batch_code.h"

#define STUB_BATCH 0x10ULL /* the code that makes a batch of calls */
#define STUB_TABLE 0x1000ULL /* the batch */
#define STUB_DATA (BATCH_STUB_SIZE - BUILD_DATA_SIZE) /* structs that calls point to */
#define BATCH_MAX ((STUB_DATA - STUB_TABLE) / (BUILD_CALL_WORDS * 8))
#define FEW 8 /* calls for which a deputy gets no stub */

int batch_inject(struct builder *b, struct err *e, const char *what, int64_t *ret, unsigned nr, uint64_t a0,
		 uint64_t a1, uint64_t a2, uint64_t a3, uint64_t a4, uint64_t a5)
{
	int64_t v = 0;
	int r = tracee_syscall(b->t, &v, nr, a0, a1, a2, a3, a4, a5);

	if (r < 0)
		return err_set(e, r, "%s: the task cannot be driven: %s", what, strerror(-r));
	if (v < 0 && v > -4096)
		return err_set(e, (int)v, "%s (%#" PRIx64 ", %#" PRIx64 "): %s", what, a0, a1, strerror((int)-v));
	if (ret)
		*ret = v;
	return 0;
}

int batch_install(struct tracee *t, uint64_t stub)
{
	return tracee_write(t, stub + STUB_BATCH, batch_code, sizeof(batch_code));
}

int builder_call(struct builder *b, struct err *e, const char *what, unsigned nr, uint64_t a0, uint64_t a1, uint64_t a2,
		 uint64_t a3, uint64_t a4, uint64_t a5)
{
	int r = 0;

	if (!b->batch) {
		b->batch = calloc(BATCH_MAX, sizeof(*b->batch));
		b->batch_what = calloc(BATCH_MAX, sizeof(*b->batch_what));
	}
	if (!b->batch || !b->batch_what)
		return err_set(e, -ENOMEM, "out of memory");
	if (b->batch_n == BATCH_MAX)
		r = builder_run(b, e);
	if (r < 0)
		return r;
	memcpy(b->batch[b->batch_n], (uint64_t[]){nr, a0, a1, a2, a3, a4, a5}, sizeof(*b->batch));
	b->batch_what[b->batch_n++] = what;
	return 0;
}

/* Room for the code of a batch, where neither the deputy nor the process has anything. A policy of the machine may
 * forbid it: then the calls are made one by one. */
static bool has_stub(struct builder *b)
{
	int64_t at;

	if (b->fresh || b->stub_size)
		return true;
	if (!b->stub || b->batch_n <= FEW)
		return false;
	if (batch_inject(b, nullptr, "", &at, SYS_mmap, b->stub, BATCH_STUB_SIZE, PROT_READ | PROT_WRITE | PROT_EXEC,
			 MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED_NOREPLACE, ~0ULL, 0) < 0) {
		b->stub = 0;
		return false;
	}
	b->stub_size = BATCH_STUB_SIZE;
	if (batch_install(b->t, b->stub) == 0)
		return true;
	(void)!batch_leave(b, nullptr);
	return false;
}

int batch_leave(struct builder *b, struct err *e)
{
	uint64_t size = b->stub_size, stub = b->stub;

	b->stub = b->stub_size = 0;
	return size ? batch_inject(b, e, "unmapping the stub", nullptr, SYS_munmap, stub, size, 0, 0, 0, 0) : 0;
}

/* In the place of the last call's number stands its result, which is another one: no call that is made here returns
 * that. The task sleeps then, and is woken. */
static void look_whether_done(void *arg)
{
	struct builder *b = arg;
	uint64_t last = b->batch[b->batch_n - 1][0], now;

	if (tracee_read(b->t, b->stub + STUB_TABLE + (b->batch_n - 1) * sizeof(*b->batch), &now, sizeof(now)) < 0 ||
	    now == last)
		return;
	b->t->meanwhile = nullptr;
	(void)!tracee_interrupt(b->t);
}

/* The end of a batch: a fresh task runs into a trap. The kernel would take away a deputy's handler for that. */
static int wait_for_end(struct builder *b)
{
	struct tracee *t = b->t;
	int r;

	t->meanwhile = b->fresh ? nullptr : look_whether_done;
	t->meanwhile_arg = b;
	do {
		r = tracee_resume(t, TRACEE_CONT, 0);
		if (r == 0)
			r = tracee_wait(t, tracee_call_deadline(t));
		/* Where job control has stopped the process, the stop that was asked for looks like its. */
		if (r == 0 && (t->stop == TRACEE_EVENT || t->stop == TRACEE_GROUP) && !b->fresh && !t->meanwhile)
			return 0;
	} while (r == 0 && (t->stop == TRACEE_EVENT || t->stop == TRACEE_GROUP || tracee_takes_stop(t)));
	t->meanwhile = nullptr;
	if (r < 0)
		return r;
	if (t->stop != TRACEE_SIGNAL || t->sig != SIGILL || !b->fresh)
		return t->stop == TRACEE_ENDED ? -ESRCH : -EPROTO;
	t->stop = TRACEE_EXIT; /* the trap is ours: for all others it stands as after any call */
	t->sig = 0;
	return 0;
}

static int run_batch(struct builder *b)
{
	struct regs regs;
	size_t bytes = b->batch_n * sizeof(*b->batch);
	int r = tracee_write(b->t, b->stub + STUB_TABLE, b->batch, bytes);

	if (r == 0)
		r = tracee_get_regs(b->t, &regs);
	if (r < 0)
		return r;
	batch_begin(&regs, b->stub + STUB_BATCH, b->stub + STUB_TABLE, b->batch_n, b->fresh ? 0 : SYS_WAIT_FOR_SIGNAL);
	r = tracee_set_regs(b->t, &regs);
	if (r == 0)
		r = wait_for_end(b);
	return r < 0 ? r : tracee_read(b->t, b->stub + STUB_TABLE, b->batch, bytes);
}

static int run_singly(struct builder *b)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < b->batch_n; i++) {
		uint64_t *c = b->batch[i];

		r = tracee_syscall(b->t, (int64_t *)&c[0], (unsigned)c[0], c[1], c[2], c[3], c[4], c[5], c[6]);
	}
	return r;
}

static uint64_t read_setting(const char *path)
{
	char text[24];

	return file_read_small(path, text, sizeof(text)) > 0 ? strtoull(text, nullptr, 10) : 0;
}

uint64_t batch_find_place(const struct builder *b)
{
	uint64_t lowest = read_setting("/proc/sys/vm/mmap_min_addr");

	return maps_find_gap(&b->target, &b->current, lowest > MAPS_LOWEST ? lowest : MAPS_LOWEST, BATCH_STUB_SIZE);
}

/* The end of a sentence about a call that has failed. */
static const char *likely_cause(const char *what, int error, uint64_t addr, size_t mappings)
{
	if (strncmp(what, "mapping ", strlen("mapping ")) != 0 && strcmp(what, "changing protection") != 0)
		return "";
	if (error == ENOMEM && !memory_is_overcommitted())
		return "; that node has vm.overcommit_memory=2";
	if (error == ENOMEM && mappings > read_setting("/proc/sys/vm/max_map_count") - 1) /* 0: not known */
		return "; that node has a lower vm.max_map_count";
	if (error == EPERM && addr && addr < read_setting("/proc/sys/vm/mmap_min_addr"))
		return "; that node has a higher vm.mmap_min_addr";
	return error == EACCES ? "; a mount with noexec or a security module forbids it" : "";
}

int builder_run(struct builder *b, struct err *e)
{
	size_t n = b->batch_n;
	int r = !n ? 0 : has_stub(b) ? run_batch(b) : run_singly(b);

	b->batch_n = 0;
	if (r < 0)
		return err_set(e, r, "the task cannot be driven: %s", strerror(-r));
	for (size_t i = 0; i < n; i++) {
		int64_t v = (int64_t)b->batch[i][0];

		if (v < 0 && v > -4096 && strcmp(b->batch_what[i], BATCH_HINT) != 0)
			return err_set(e, (int)v, "%s (%#" PRIx64 ", %#" PRIx64 "): %s%s", b->batch_what[i],
				       b->batch[i][1], b->batch[i][2], strerror((int)-v),
				       likely_cause(b->batch_what[i], (int)-v, b->batch[i][1], b->target.n));
	}
	return 0;
}

int builder_data(struct builder *b, size_t at, const void *p, size_t n, uint64_t *ret)
{
	if (at + n > BUILD_DATA_SIZE)
		return -E2BIG;
	*ret = b->stub + STUB_DATA + at;
	return tracee_write(b->t, *ret, p, n);
}
