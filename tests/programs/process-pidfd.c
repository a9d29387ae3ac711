/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: The maker of a child gets the lowest free descriptor for it, as Go asks for it, and can signal the child and
 * wait for it by that. The child has no such descriptor.
 * Proves: clone clone3 waitid pidfd_send_signal
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/sched.h>
#include <sched.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "promise.h"

static int pidfd, lowest;

static void await_child(const char *what, pid_t pid)
{
	siginfo_t si = {0};

	must(pid > 0 && pidfd == lowest && fcntl(pidfd, F_GETFD) == FD_CLOEXEC);
	must(waitid(P_PIDFD, (id_t)pidfd, &si, WEXITED | __WALL) == 0 && si.si_pid == pid && close(pidfd) == 0);
	say("%s: code %d, status %d", what, si.si_code, si.si_status);
	pidfd = -1;
}

/* Without a boundary: it may have its maker's memory. */
static int what_it_has(void *arg)
{
	(void)arg;
	return (pidfd == lowest) + 2 * ((syscall)(SYS_fcntl, lowest, F_GETFD) >= 0);
}

static void round_(void)
{
	static char stack[1 << 16];
	struct clone_args args = {.flags = CLONE_PIDFD | CLONE_CLEAR_SIGHAND, .pidfd = (uintptr_t)&pidfd};
	pid_t pid;

	pidfd = -1;
	lowest = dup(1);
	must(lowest >= 0 && close(lowest) == 0);
	await_child("its own memory",
		    (clone)(what_it_has, stack + sizeof(stack), CLONE_PIDFD | SIGCHLD, nullptr, &pidfd));
	await_child("its maker's",
		    (clone)(what_it_has, stack + sizeof(stack), CLONE_PIDFD | CLONE_VM | CLONE_VFORK, nullptr, &pidfd));
	pid = (pid_t)syscall(SYS_clone3, &args, sizeof(args));
	while (pid == 0)
		(void)(pause)();
	must(syscall(SYS_pidfd_send_signal, pidfd, SIGTERM, nullptr, 0) == 0);
	await_child("signalled", pid);
	say_result("no place for it", syscall(SYS_clone, CLONE_PIDFD | SIGCHLD, nullptr, 8, nullptr, nullptr));
}

int main(void)
{
	return promise_run(round_);
}
