/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The least that a guest's calls on files can cost: a command under a seccomp filter.
 *
 *   bench-filtered allow COMMAND...   the filter looks at an argument of each call and allows it, as for a direct file
 *   bench-filtered ask COMMAND...     calls on files go to a listener on the same processor, which lets them go on
 *   bench-filtered echo COMMAND...    as allow, but each open and unlink goes to that listener, which first has another
 *                                     process echo one byte over TCP. Only home can give a number or change a name
 */
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define SET_FLAGS SECCOMP_IOW(4, __u64) /* Linux 6.6 */
#define SYNC_WAKE_UP 1UL
#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define ASK(nr) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, nr, 0, 1), BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF)
#define ALLOW BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)

static struct sock_filter allows[] = {LOAD(args[0]), ALLOW};
/* Not read() and write(), which a window may answer inside of the guest. */
static struct sock_filter asks[] = {
    LOAD(nr),       ASK(SYS_openat),     ASK(SYS_close), ASK(SYS_fstat), ASK(SYS_newfstatat),
    ASK(SYS_fcntl), ASK(SYS_getdents64), ALLOW};
static struct sock_filter names[] = {LOAD(nr),          ASK(SYS_openat), ASK(SYS_unlink),
				     ASK(SYS_unlinkat), LOAD(args[0]),   ALLOW};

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

/* Returns the connection to it, or -1. It ends with that. */
static int start_echo(void)
{
	struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t len = sizeof(at);
	int door = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), fd;
	char byte;
	pid_t pid;

	if (bind(door, (void *)&at, len) < 0 || listen(door, 1) < 0 || getsockname(door, (void *)&at, &len) < 0)
		return -1;
	pid = fork();
	if (pid == 0) {
		fd = prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 ? -1 : accept(door, NULL, NULL);
		while (read(fd, &byte, 1) == 1 && write(fd, &byte, 1) == 1)
			;
		_exit(1);
	}
	fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	return pid < 0 || connect(fd, (void *)&at, len) < 0 ? -1 : fd;
}

static bool make_trip(int echo)
{
	char byte = 0;

	return write(echo, &byte, 1) == 1 && read(echo, &byte, 1) == 1;
}

/* Returns in the child, or with -1. We are under the filter, too, and make none of its calls. echo: -1 for none. */
static int listen_to_child(struct sock_filter *code, size_t bytes, int echo)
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
		if (echo >= 0 && !make_trip(echo))
			return -1;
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
	} else if (strcmp(how, "ask") == 0) {
		r = listen_to_child(asks, sizeof(asks), -1);
	} else if (strcmp(how, "echo") == 0) {
		r = start_echo();
		r = r < 0 ? r : listen_to_child(names, sizeof(names), r);
	} else {
		(void)fprintf(stderr, "usage: bench-filtered allow|ask|echo COMMAND...\n");
		return 2;
	}
	if (r == 0)
		(void)execvp(argv[2], argv + 2);
	perror("bench-filtered");
	return 1;
}
