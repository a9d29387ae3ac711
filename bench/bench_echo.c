/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The least that a forwarded call can cost: the frames of a call without buffers and of its reply, on a link over
 * TCP on the loopback, between two processes that do nothing else.
 *
 * bench-echo CPU-A CPU-B MS [chain]: A asks, B answers; prints the us of one echo. The measure that bench/calls.py
 * holds forwarded calls against. With "chain", A asks for a guest whose getppid() it hears of by seccomp, and B has a
 * deputy make that call: the switches of a forwarded call, and none of its other work. Must not: be run as a test.
 */
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <linux/filter.h>
#include <linux/futex.h>
#include <linux/seccomp.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "../src/base/clock.h"
#include "echo.h"

#define NOTIF_SET_FLAGS_ _IOW('!', 4, uint64_t) /* Linux 6.6 */
#define FD_SYNC_WAKE_UP_ 1ULL

static bool chain;

static void pin(int cpu)
{
	cpu_set_t set;

	CPU_ZERO(&set);
	CPU_SET(cpu, &set);
	if (sched_setaffinity(0, sizeof(set), &set) < 0)
		die("cannot use that CPU", nullptr);
}

/* Returns when the other process has given the turn back. */
static void give_turn(uint32_t *turn, uint32_t to)
{
	__atomic_store_n(turn, to, __ATOMIC_SEQ_CST);
	(void)syscall(SYS_futex, turn, FUTEX_WAKE, 1, nullptr, nullptr, 0);
	while (__atomic_load_n(turn, __ATOMIC_SEQ_CST) == to)
		(void)syscall(SYS_futex, turn, FUTEX_WAIT, to, nullptr, nullptr, 0);
}

static uint32_t *start_deputy(void)
{
	uint32_t *turn = mmap(nullptr, sizeof(*turn), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (turn == MAP_FAILED)
		die("mmap", nullptr);
	if (!fork_helper())
		return turn;
	for (;;) {
		(void)syscall(SYS_getppid);
		give_turn(turn, 0);
	}
}

/* Returns the listener of a child that calls getppid() for ever. We have the filter, too, and make no such call. */
static int start_guest(void)
{
	struct sock_filter code[] = {
	    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
	    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_getppid, 0, 1),
	    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
	    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
	};
	int fd = (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER,
			      &(struct sock_fprog){ARRAY_SIZE(code), code});

	if (fd < 0)
		die("seccomp, which needs root", nullptr);
	(void)ioctl(fd, NOTIF_SET_FLAGS_, FD_SYNC_WAKE_UP_);
	if (!fork_helper())
		return fd;
	for (;;)
		(void)syscall(SYS_getppid);
}

static void serve(int fd)
{
	uint32_t *turn = chain ? start_deputy() : nullptr;
	struct link *l = open_link(fd, true);
	struct wire_reply m = {.ret = 1};

	while (receive(l)) {
		if (turn)
			give_turn(turn, 1);
		m.seq++;
		flush(l, wire_reply_encode(&m, link_out(l)));
	}
	link_free(l);
}

/* ns of one echo, from a batch of at least so many ns; the batches before it warm the path up. */
static double ask(struct link *l, uint64_t least)
{
	struct wire_call m = {.nr = SYS_getppid, .sp = 1UL << 46};
	int listener = chain ? start_guest() : -1;

	for (uint64_t n = 16;; n *= 2) {
		uint64_t begin = clock_mono_ns(), ns;

		for (uint64_t i = 0; i < n; i++) {
			struct seccomp_notif call = {0};

			if (chain && ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) < 0)
				die("hearing of a call", nullptr);
			m.seq++;
			flush(l, wire_call_encode(&m, link_out(l)));
			if (!receive(l))
				die("the other end has ended", nullptr);
			if (chain &&
			    ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &(struct seccomp_notif_resp){.id = call.id}) < 0)
				die("answering a call", nullptr);
		}
		ns = clock_mono_ns() - begin;
		if (ns >= least)
			return (double)ns / (double)n;
	}
}

int main(int argc, char **argv)
{
	struct link *l;
	int fds[2], status;
	pid_t pid;

	chain = argc == 5 && strcmp(argv[4], "chain") == 0;
	if (argc != 4 + chain) {
		(void)fprintf(stderr, "usage: bench-echo CPU-A CPU-B MS [chain]\n");
		return 2;
	}
	pair(fds);
	pid = fork();
	if (pid < 0)
		die("fork", nullptr);
	pin(atoi(argv[pid ? 1 : 2]));
	(void)close(fds[pid ? 1 : 0]);
	if (pid == 0) {
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		serve(fds[1]);
		return 0;
	}
	l = open_link(fds[0], false);
	(void)printf("%.3f\n", ask(l, strtoull(argv[3], nullptr, 10) * NSEC_PER_MSEC) / 1e3);
	link_free(l);
	return waitpid(pid, &status, 0) == pid && status == 0 ? 0 : 1;
}
