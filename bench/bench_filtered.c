/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The least that a guest's calls on files can cost: a command under a seccomp filter.
 *
 *   bench-filtered allow COMMAND...   the filter looks at an argument of each call and allows it, as for a direct file
 *   bench-filtered echo COMMAND...    as allow, but open, unlink and close go to a listener on the same processor,
 *                                     which lets them go on. For the first two it waits for an echo over a link, as
 *                                     only home can give a number or change a name
 *   bench-filtered masks COMMAND...   as echo, and a call that may unblock signals waits for one, too: a direct
 *                                     file may have told the guest of a signal that this call must deliver
 */
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "echo.h"

#define SET_FLAGS SECCOMP_IOW(4, __u64) /* Linux 6.6 */
#define SYNC_WAKE_UP 1UL
#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define ASK(nr) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, nr, 0, 1), BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF)
#define ALLOW BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)

static struct sock_filter allows[] = {LOAD(args[0]), ALLOW};
static struct sock_filter names[] = {
    LOAD(nr), ASK(SYS_openat), ASK(SYS_unlink), ASK(SYS_unlinkat), ASK(SYS_close), LOAD(args[0]), ALLOW};
static struct sock_filter masks[] = {LOAD(nr),
				     ASK(SYS_openat),
				     ASK(SYS_unlink),
				     ASK(SYS_unlinkat),
				     ASK(SYS_close),
				     BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_rt_sigprocmask, 0, 3),
				     LOAD(args[0]),
				     BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SIG_BLOCK, 1, 0),
				     BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
				     LOAD(args[0]),
				     ALLOW};

static int install_filter(struct sock_filter *code, size_t bytes, unsigned flags)
{
	struct sock_fprog program = {(unsigned short)(bytes / sizeof(*code)), code};

	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
		return -1;
	return (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &program);
}

static void on_end(int signo)
{
	int status;

	_exit(wait(&status) < 0 || !WIFEXITED(status) ? 1 : WEXITSTATUS(status));
}

/* Returns the link to a process that answers each frame. */
static struct link *start_echo(void)
{
	struct link *l;
	int fds[2];

	pair(fds);
	if (!fork_helper())
		return open_link(fds[0], false);
	l = open_link(fds[1], true);
	while (receive(l))
		flush(l, wire_reply_encode(&(struct wire_reply){0}, link_out(l)));
	_exit(1);
}

static void make_trip(struct link *echo)
{
	flush(echo, wire_call_encode(&(struct wire_call){0}, link_out(echo)));
	if (!receive(echo))
		die("the echo has ended", nullptr);
}

/* Returns in the child, or with -1. We are under the filter, too, and make none of its calls. */
static int listen_to_child(struct sock_filter *code, size_t bytes, struct link *echo)
{
	int listener = install_filter(code, bytes, SECCOMP_FILTER_FLAG_NEW_LISTENER);
	pid_t pid;

	if (listener < 0 || ioctl(listener, SET_FLAGS, SYNC_WAKE_UP) < 0 || signal(SIGCHLD, on_end) == SIG_ERR)
		return -1;
	pid = fork();
	while (pid > 0) {
		struct seccomp_notif call = {0};
		struct seccomp_notif_resp answer = {.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};

		if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) < 0 && errno != ENOENT && errno != EINTR)
			return -1;
		if (call.data.nr != SYS_close)
			make_trip(echo);
		answer.id = call.id;
		(void)ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &answer);
	}
	return pid < 0 ? -1 : prctl(PR_SET_PDEATHSIG, SIGKILL);
}

int main(int argc, char **argv)
{
	const char *how = argc < 3 ? "" : argv[1];
	int r;

	if (strcmp(how, "allow") == 0) {
		r = install_filter(allows, sizeof(allows), 0);
	} else if (strcmp(how, "echo") == 0) {
		r = listen_to_child(names, sizeof(names), start_echo());
	} else if (strcmp(how, "masks") == 0) {
		r = listen_to_child(masks, sizeof(masks), start_echo());
	} else {
		(void)fprintf(stderr, "usage: bench-filtered allow|echo|masks COMMAND...\n");
		return 2;
	}
	if (r == 0)
		(void)execvp(argv[2], argv + 2);
	perror("bench-filtered");
	return 1;
}
