/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A traced task makes system calls for its tracer; see tracee.h. */
#include "tracee.h"

#include <errno.h>
#include <sys/syscall.h>

#include "../base/clock.h"
#include "image.h"
#include "stop.h"

int stop_at_call(struct tracee *t, enum tracee_stop wanted, uint64_t deadline_ns)
{
	for (;;) {
		int r = tracee_resume(t, TRACEE_TO_SYSCALL, 0);

		if (r == 0)
			r = tracee_wait(t, deadline_ns);
		if (r < 0)
			return r;
		if (t->stop == wanted)
			return 0;
		if (t->stop == TRACEE_ENDED)
			return -ESRCH;
		if (tracee_takes_stop(t))
			continue;
		if (t->stop != TRACEE_EVENT && t->stop != TRACEE_GROUP && t->stop != TRACEE_CLONE)
			return -EPROTO;
	}
}

static int enter_call(struct tracee *t, const struct regs *regs, uint64_t deadline_ns)
{
	int r = tracee_set_regs(t, regs);

	return r < 0 ? r : stop_at_call(t, TRACEE_ENTER, deadline_ns);
}

int tracee_begin_syscall(struct tracee *t, unsigned nr, const uint64_t args[6], uint64_t deadline_ns)
{
	struct regs regs;
	int r = tracee_get_regs(t, &regs);

	if (r < 0)
		return r;
	regs_set_call(&regs, t->syscall_ip, nr, args);
	r = enter_call(t, &regs, deadline_ns);
	return r < 0 ? r : tracee_resume(t, TRACEE_TO_SYSCALL, 0);
}

uint64_t tracee_call_deadline(const struct tracee *t)
{
	return clock_mono_ns() + (t->patience_ns ? t->patience_ns : 10 * NSEC_PER_SEC);
}

int tracee_syscall(struct tracee *t, int64_t *ret, unsigned nr, uint64_t a0, uint64_t a1, uint64_t a2, uint64_t a3,
		   uint64_t a4, uint64_t a5)
{
	uint64_t deadline = tracee_call_deadline(t);
	struct regs regs;
	int r = tracee_get_regs(t, &regs);

	if (r < 0)
		return r;
	regs_set_call(&regs, t->syscall_ip, nr, (uint64_t[]){a0, a1, a2, a3, a4, a5});
	/* Job control makes clone() give up, whatever is blocked: kernel/fork.c, copy_process(). */
	do {
		struct regs now;

		r = enter_call(t, &regs, deadline);
		if (r == 0)
			r = stop_at_call(t, TRACEE_EXIT, deadline);
		if (r == 0)
			r = tracee_get_regs(t, &now);
		if (r == 0)
			*ret = (int64_t)REG_RESULT(&now);
	} while (r == 0 && *ret == -ERESTARTNOINTR_ && clock_mono_ns() < deadline);
	return r;
}

static int make_process(struct tracee *t, int64_t *ret, uint64_t nr, uint64_t a0, uint64_t a1, uint64_t a2)
{
	int r = tracee_follow_forks(t, true);

	t->child = 0;
	if (r == 0)
		r = tracee_syscall(t, ret, nr, a0, a1, a2, 0, 0, 0);
	/* What the child has of it goes when it gets another tracer. */
	return r < 0 ? r : tracee_follow_forks(t, false);
}

int tracee_fork(struct tracee *t, int64_t *ret, uint64_t flags, uint64_t pidfd)
{
	return make_process(t, ret, SYS_clone, flags, 0, pidfd);
}

/* A call that fails returns to nowhere. */
static int run_to_birth(struct tracee *t, int64_t *ret)
{
	uint64_t deadline = tracee_call_deadline(t);
	struct regs regs;
	int r;

	do {
		r = tracee_resume(t, TRACEE_CONT, 0);
		if (r == 0)
			r = tracee_wait(t, deadline);
	} while (r == 0 && (t->stop == TRACEE_EVENT || t->stop == TRACEE_GROUP));
	*ret = 0;
	t->entered = t->stop == TRACEE_CLONE;
	if (r < 0 || t->stop == TRACEE_CLONE)
		return r;
	if (t->stop != TRACEE_SIGNAL || t->sig != SIGSEGV)
		return t->stop == TRACEE_ENDED ? -ESRCH : -EPROTO;
	t->stop = TRACEE_EVENT; /* the fault is not the task's */
	r = tracee_get_regs(t, &regs);
	if (r == 0)
		*ret = (int64_t)REG_RESULT(&regs);
	return r == 0 && *ret >= 0 ? -EPROTO : r;
}

int tracee_fork_open(struct tracee *t, int64_t *ret, uint64_t flags, uint64_t child_tid, uint64_t word)
{
	struct regs regs;
	int r = tracee_get_regs(t, &regs);

	if (r < 0)
		return r;
	regs_set_call(&regs, t->syscall_ip, SYS_clone,
		      (const uint64_t[]){[0] = flags, [CLONE_ARG_CHILD_TID] = child_tid, [5] = word});
	regs_spoil_return(&regs);
	t->child = 0;
	r = tracee_set_regs(t, &regs);
	if (r == 0)
		r = tracee_follow_forks(t, true);
	if (r == 0)
		r = run_to_birth(t, ret);
	return r < 0 ? r : tracee_follow_forks(t, false);
}

int tracee_end_call(struct tracee *t, int64_t *ret)
{
	struct regs regs;
	int r = stop_at_call(t, TRACEE_EXIT, tracee_call_deadline(t));

	if (r == 0)
		r = tracee_get_regs(t, &regs);
	if (r == 0)
		*ret = (int64_t)REG_RESULT(&regs);
	return r;
}

int tracee_fork_as(struct tracee *t, int64_t *ret, uint64_t args, uint64_t size)
{
	return make_process(t, ret, SYS_clone3, args, size, 0);
}
