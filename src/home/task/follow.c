/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Only a tracer can change an exit status, and only before the call. So such a process stays traced, and stops at each
 * call, also in the programs that it executes.
 * Promise: it gets its signals and job control as ever, and does not outlive us. Must not: follow its children.
 */
#include "follow.h"
#include "home/core/deputy.h"
#include "home/loan/late_errors.h"

#include <signal.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "image/stop.h"

#define OPTIONS (PTRACE_O_TRACESYSGOOD | PTRACE_O_TRACECLONE | PTRACE_O_EXITKILL)
#define CALL_STOP (SIGTRAP | 0x80)

static bool following;

void follow_if_failed(struct shepherd *s)
{
	following = late_errors_spoil_end(s);
	for (size_t i = 0; i < s->threads_n; i++)
		s->threads[i]->t.followed = following;
}

static bool ends_process(const struct shepherd *s, uint64_t nr)
{
	struct proc_stat st;

	/* A main thread that has ended still counts. */
	return nr == SYS_exit_group ||
	       (nr == SYS_exit && proc_read_stat(s->pid, &st) == 0 && st.num_threads - (st.state == 'Z') == 1);
}

static void at_call(struct shepherd *s, pid_t tid)
{
	struct __ptrace_syscall_info call;
	bool ends = ptrace(PTRACE_GET_SYSCALL_INFO, tid, sizeof(call), &call) > 0 &&
		    call.op == PTRACE_SYSCALL_INFO_ENTRY && ends_process(s, call.entry.nr);

	(void)ptrace(PTRACE_SETOPTIONS, tid, 0, OPTIONS);
	if (ends)
		(void)!stop_set_first_argument(tid, late_errors_status(call.entry.args[0]));
	/* The main thread is to end untraced: end.c */
	(void)ptrace(ends ? PTRACE_DETACH : PTRACE_SYSCALL, tid, 0, 0);
}

static void go_on(struct shepherd *s, pid_t tid, int status)
{
	int sig = WSTOPSIG(status), event = status >> 16;

	if (tgkill(s->pid, tid, 0) < 0) /* clone(2) has made a process */
		(void)ptrace(PTRACE_DETACH, tid, 0, 0);
	else if (sig == CALL_STOP)
		at_call(s, tid);
	else if (event == PTRACE_EVENT_STOP && sig != SIGTRAP)
		(void)ptrace(PTRACE_LISTEN, tid, 0, 0);
	else
		(void)ptrace(PTRACE_SYSCALL, tid, 0, (uintptr_t)(event ? 0 : sig));
}

static bool finishes_call(const struct shepherd *s, pid_t tid)
{
	for (size_t i = 0; i < s->threads_n; i++)
		if (s->threads[i]->t.pid == tid && s->threads[i]->state == DEPUTY_FINISHES)
			return true;
	return false;
}

bool follow_step(struct shepherd *s)
{
	struct proc_stat st;

	while (following) {
		siginfo_t next = {0};
		int status;

		if (waitid(P_ALL, 0, &next, WEXITED | WNOHANG | WNOWAIT | __WALL) < 0)
			return following = false;
		if (!next.si_pid) /* we may have children of our own */
			return following = proc_read_stat(s->pid, &st) == 0 && st.start_time == s->start_time &&
					   !proc_has_ended(st.state, st.num_threads);
		if (finishes_call(s, next.si_pid))
			break;
		if (waitpid(next.si_pid, &status, WNOHANG | __WALL) > 0 && WIFSTOPPED(status))
			go_on(s, next.si_pid, status);
	}
	return following;
}
