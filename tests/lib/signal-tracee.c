/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * To be preloaded into a tracer: one of its requests is followed at once by a signal for the task's process.
 * $TMPDIR/signal-tracee-PARENT has "REQUESTS:SIGNAL,...": how many requests come before each signal. At the first
 * one the tracer adds its own pid and the one that the process knows itself by. Must not: change any request.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define ORDER_FD 200 /* a tracer may give up the right to open the file */

static char plan[64], *rest = plan;
static long left;
static int signo;
static pid_t sender; /* the tracer that has sent the first one; not the children that it forks */
static long receiver; /* of the first one, and so of all: nobody would continue a young child that was stopped */

static void plan_next(void)
{
	left = strtol(rest, &rest, 10);
	signo = *rest == ':' ? (int)strtol(rest + 1, &rest, 10) : 0;
	rest += *rest == ',';
}

__attribute__((constructor)) static void begin(void)
{
	char path[300];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/signal-tracee-%d", getenv("TMPDIR") ?: "/tmp", getppid());
	fd = open(path, O_RDWR | O_APPEND | O_CLOEXEC);
	if (fd < 0)
		return;
	if (dup3(fd, ORDER_FD, O_CLOEXEC) >= 0 && read(fd, plan, sizeof(plan) - 1) > 0 && !strchr(plan, ' '))
		plan_next();
	(void)close(fd);
}

/* The next agent, and the helpers of a child, have the same order. */
static bool is_due(void)
{
	char text[sizeof(plan)] = "";

	return pread(ORDER_FD, text, sizeof(text) - 1, 0) > 0 && !strchr(text, ' ');
}

static long inner_pid(pid_t pid)
{
	char line[200];
	long inner = pid;
	FILE *f;

	(void)snprintf(line, sizeof(line), "/proc/%d/status", pid);
	f = fopen(line, "re");
	while (f && fgets(line, sizeof(line), f)) {
		if (strncmp(line, "NStgid:", 7) == 0)
			inner = strtol(strrchr(line, '\t'), nullptr, 10);
	}
	if (f)
		(void)fclose(f);
	return inner;
}

static void send_first(pid_t pid)
{
	sender = getpid();
	receiver = inner_pid(pid);
	if (kill(pid, signo) == 0)
		(void)dprintf(ORDER_FD, " %d %ld", sender, receiver);
}

/* Godwit reads no single words of a task, which the C library would pass on in another way. */
long ptrace(int request, pid_t pid, void *addr, void *data);
long ptrace(int request, pid_t pid, void *addr, void *data)
{
	long r = syscall(SYS_ptrace, request, pid, addr, data);
	int saved = errno;

	if (r == 0 && left > 0 && (sender != getpid() || inner_pid(pid) == receiver) && --left == 0) {
		if (sender == getpid())
			(void)kill(pid, signo);
		else if (is_due())
			send_first(pid);
		plan_next();
	}
	errno = saved;
	return r;
}
