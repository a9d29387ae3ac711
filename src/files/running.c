/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See running.h. A traced process stops with SIGTRAP after execve(). */
#include "running.h"

#include <elf.h>
#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <unistd.h>

/* The child of another thread has a copy of our descriptors for a moment, also of one for writing that we have closed.
 */
constexpr int BUSY_TRIES = 4;
constexpr int BUSY_PAUSE_MS = 5;

struct launch {
	char path[40];
	pid_t parent;
	int error; /* of execve() */
};

static int execute(void *arg)
{
	static char name[] = "godwit-executor: protects a program that runs on another node";
	struct launch *l = arg;
	sigset_t others;

	(void)sigfillset(&others);
	(void)sigdelset(&others, SIGTRAP);
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 ||
	    getppid() != l->parent)
		return 1;
	if (sigprocmask(SIG_SETMASK, &others, nullptr) < 0 || ptrace(PTRACE_TRACEME, 0, nullptr, nullptr) < 0)
		return 1;
	(void)execve(l->path, (char *[]){name, nullptr}, (char *[]){nullptr});
	l->error = errno;
	return 1;
}

static pid_t launch(int fd)
{
	alignas(16) char stack[32 << 10];
	struct launch l = {.parent = getpid()};
	int status;
	pid_t child;

	(void)snprintf(l.path, sizeof(l.path), "/proc/self/fd/%d", fd);
	child = clone(execute, stack + sizeof(stack), CLONE_VM | CLONE_VFORK | SIGCHLD, &l);
	if (child < 0 || TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) < 0)
		return -errno;
	if (!WIFSTOPPED(status))
		return l.error == ETXTBSY || l.error == EACCES || l.error == ENOMEM ? -l.error : 0;
	(void)ptrace(PTRACE_SETOPTIONS, child, nullptr, PTRACE_O_EXITKILL);
	return child;
}

pid_t running_begin(int fd)
{
	char magic[SELFMAG];
	pid_t child;

	if (pread(fd, magic, SELFMAG, 0) != SELFMAG || memcmp(magic, ELFMAG, SELFMAG) != 0)
		return 0;
	for (int tries = 1; (child = launch(fd)) == -ETXTBSY && tries < BUSY_TRIES; tries++)
		(void)poll(nullptr, 0, BUSY_PAUSE_MS);
	return child;
}

void running_end(pid_t child)
{
	if (child > 0 && kill(child, SIGKILL) == 0)
		(void)TEMP_FAILURE_RETRY(waitpid(child, nullptr, 0));
}
