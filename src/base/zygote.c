/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See zygote.h. */
#include "zygote.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <linux/magic.h>
#include <linux/sched.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>
#include "cleanup.h"
#include "file.h"
#include "prompt.h"

#define IDLE_MS 60000
#define WORDS_MAX 16
#define SIBLING (CLONE_PARENT | CLONE_CHILD_SETTID | CLONE_CHILD_CLEARTID)

/* libc wants to know its thread's number (raise(3) sends to it), and lets the kernel write it where it has told it to
 * clear it at the end. nullptr: a kernel without CONFIG_CHECKPOINT_RESTORE. */
static int *tid_address(void)
{
	int *tid = nullptr;

	return prctl(PR_GET_TID_ADDRESS, &tid) < 0 ? nullptr : tid;
}

pid_t zygote_fork(void)
{
	int *tid = tid_address();

	if (!tid) {
		errno = ENOSYS;
		return -1;
	}
	return (pid_t)syscall(SYS_clone, SIBLING | SIGCHLD, nullptr, nullptr, tid, 0);
}

/* A process that enters a group of version 2 waits for a grace period of RCU, some 6 to 15 ms; one that is born there
 * does not. -1: the child has to enter by itself.
 *
 * Once cgroup.kill of either group has been used, Linux 6.14 and stable kernels with commit b69bb476dee9 may kill each
 * such child before its first instruction: kill_seq in cgroup_css_set_fork(). So it has to give a sign of life. */
static pid_t fork_in_group(const char *file)
{
	_cleanup_free_ char *path = strdup(file);
	_cleanup_close_ int group = path ? open(dirname(path), O_PATH | O_CLOEXEC) : -1, heard = -1, told = -1;
	struct clone_args how = {
	    .flags = SIBLING | CLONE_INTO_CGROUP, .child_tid = (uintptr_t)tid_address(), .cgroup = (uint64_t)group};
	struct statfs fs;
	int ends[2];
	pid_t pid;
	char sign;

	/* The kernel would refuse version 1 only after it has copied us. */
	if (fstatfs(group, &fs) < 0 || fs.f_type != CGROUP2_SUPER_MAGIC || !how.child_tid ||
	    pipe2(ends, O_CLOEXEC | O_NONBLOCK) < 0)
		return -1;
	heard = ends[0];
	told = ends[1];
	pid = (pid_t)syscall(SYS_clone3, &how, sizeof(how));
	if (pid == 0 && write(told, "", 1) != 1)
		_exit(1);
	if (pid <= 0)
		return pid;
	(void)close(take_fd(&told));
	(void)poll(&(struct pollfd){.fd = heard, .events = POLLIN}, 1, IDLE_MS); /* the group may be frozen */
	return read(heard, &sign, 1) == 0 ? -1 : pid;
}

static int answer(int32_t pid)
{
	struct zygote_answer a = {.pid = pid};

	return send(ZYGOTE_FD, &a, sizeof(a), MSG_NOSIGNAL) == sizeof(a) ? 0 : -EPIPE;
}

/* Splits the question into the child's words. */
static void take_words(char *ask, size_t n, int *argc, char ***argv)
{
	static char *words[WORDS_MAX + 1];
	char *p = ask + strlen(ask) + 1;

	for (*argc = 0; p < ask + n && *argc < WORDS_MAX; p += strlen(p) + 1)
		words[(*argc)++] = p;
	words[*argc] = nullptr;
	*argv = words;
}

/* What ps shows: the area of the words that the kernel gave us, up to the first NUL as its last byte is none. */
static void show_words(char *area, size_t size, char *const *words)
{
	size_t used = 0, n;

	memset(area, 0, size);
	for (; *words && used + (n = strlen(*words)) + 3 < size; words++) {
		if (used)
			area[used++] = ' ';
		memcpy(area + used, *words, n);
		used += n;
	}
	area[size - 1] = '.';
}

/* In the child. */
static void become_child(const char *group)
{
	int r, null;

	(void)setsid();
	prompt_raise(0, nullptr);
	r = *group ? file_write(group, "0", 1) : 0; /* "0" is the writer itself */
	/* Whoever asked may have given up: then nobody would know of us. */
	if (answer(r < 0 ? r : getpid()) < 0 || r < 0)
		_exit(1);
	null = open("/dev/null", O_RDWR);
	if (null < 0 || dup2(null, ZYGOTE_FD) < 0)
		_exit(1);
	(void)close(null);
}

void zygote_begin(int *argc, char ***argv, void (*warm)(void))
{
	static char ask[ZYGOTE_ASK_MAX + 1];
	struct pollfd p = {.fd = ZYGOTE_FD, .events = POLLIN};
	char *area = (*argv)[0];
	size_t size;
	bool enters;
	ssize_t n;
	pid_t pid;

	if (*argc != 3 || strcmp((*argv)[1], ZYGOTE_WORD) != 0)
		return;
	size = (size_t)((*argv)[2] + strlen((*argv)[2]) + 1 - area);
	area[strlen(area)] = ' ';
	memset((*argv)[2], 0, strlen((*argv)[2]));
	area[size - 1] = '.';
	prompt_raise_heirs();
	tzset(); /* which the first line of a log does otherwise, and reads a file for it */
	warm();
	while (poll(&p, 1, IDLE_MS) > 0) {
		n = recv(ZYGOTE_FD, ask, ZYGOTE_ASK_MAX, 0);
		if (n <= 0)
			break;
		ask[n] = '\0';
		pid = *ask ? fork_in_group(ask) : -1;
		enters = pid < 0;
		if (enters)
			pid = zygote_fork();
		if (pid == 0) {
			take_words(ask, (size_t)n, argc, argv);
			become_child(enters ? ask : "");
			show_words(area, size, *argv);
			return;
		}
		if (pid < 0)
			(void)answer(-errno);
	}
	_exit(0);
}
