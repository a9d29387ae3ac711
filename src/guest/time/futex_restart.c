/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Linux takes up an interrupted wait with a timeout by restart_syscall(2), from what it has noted in the task.
 * Promise: a relative timeout goes on across stops, however many there are. Must not: let that call get into an image
 * or a signal's frame: at home it belongs to another call.
 *
 * So while a thread stands, its registers always say that futex(2) is to be made again. A wait until a point in time is
 * made again, as that point may mean another moment by now. A relative one is turned back if it goes on here.
 */
#include "futex_restart.h"
#include "guest/answer/answer.h"

#include <linux/futex.h>
#include <sys/syscall.h>

int futex_restart_stopped(struct guest_thread *g)
{
	struct regs regs;
	bool taken_up;
	int r;

	g->futex.stands = false;
	if (g->t.stop != TRACEE_EVENT)
		return 0;
	r = tracee_get_regs(&g->t, &regs);
	if (r < 0)
		return r;
	if (REG_IP(&regs) + SYSCALL_SIZE == g->futex.ip && REG_NEXT(&regs) == SYS_restart_syscall) {
		REG_NEXT(&regs) = SYS_futex; /* it was just about to */
		return tracee_set_regs(&g->t, &regs);
	}
	taken_up = REG_CALL(&regs) == SYS_restart_syscall && REG_IP(&regs) == g->futex.ip;
	if (taken_up ? !image_is_restart((int64_t)REG_RESULT(&regs))
		     : REG_CALL(&regs) != SYS_futex || (int64_t)REG_RESULT(&regs) != -ERESTART_RESTARTBLOCK_)
		return 0;
	g->futex.stands = (REG_ARG1(&regs) & FUTEX_CMD_MASK) == FUTEX_WAIT;
	g->futex.ip = g->futex.stands ? REG_IP(&regs) : 0;
	REG_CALL(&regs) = SYS_futex;
	REG_RESULT(&regs) = (uint64_t)agent_native_code(-ERESTART_RESTARTBLOCK_);
	return tracee_set_regs(&g->t, &regs);
}

int futex_restart_resumes(struct guest_thread *g)
{
	struct regs regs;
	int r;

	if (!g->futex.stands)
		return 0;
	g->futex.stands = false;
	r = tracee_get_regs(&g->t, &regs);
	if (r < 0 || REG_CALL(&regs) != SYS_futex || REG_IP(&regs) != g->futex.ip) /* a handler begins */
		return r;
	REG_RESULT(&regs) = (uint64_t)-ERESTART_RESTARTBLOCK_;
	return tracee_set_regs(&g->t, &regs);
}

bool futex_restart_is_ours(const struct guest_thread *g, const struct seccomp_notif *req)
{
	return call_is(req) == SYSC_IS_RESTART && req->data.instruction_pointer == g->futex.ip;
}
