/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The jobserver of a build: how many commands make, all makes below it and ninja may have at a time.
 * Promise: they begin no more than may run, so that after an error no more end than with plain make; whoever takes part
 * in GNU make's protocol takes part in this. Must not: take back what is in use; it is taken when it comes back.
 *
 * A token is a byte in a pipe. Who wants to run a command besides the first one takes a token and puts it back.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/sock.h"
#include "make.h"

#define VERSION_NS (2 * NSEC_PER_SEC)

/* What the tool says of its version: 404 is 4.4; 0: nothing that we understand. */
static unsigned version_of(const char *tool)
{
	_cleanup_close_ int in = -1;
	char text[256] = "", *p = text;
	int pipes[2], null;
	unsigned major, minor;
	ssize_t n = 0;
	pid_t pid;

	if (pipe2(pipes, O_CLOEXEC) < 0)
		return 0;
	pid = fork();
	if (pid == 0) {
		null = open("/dev/null", O_RDWR | O_CLOEXEC);
		(void)dup2(null, 0);
		(void)dup2(pipes[1], 1);
		(void)dup2(null, 2);
		(void)execlp(tool, tool, "--version", (char *)nullptr);
		_exit(127);
	}
	in = pipes[0];
	(void)close(pipes[1]);
	if (pid < 0)
		return 0;
	if (sock_wait(in, POLLIN, clock_mono_ns() + VERSION_NS) >= 0)
		n = read(in, text, sizeof(text) - 1);
	if (n <= 0)
		(void)kill(pid, SIGKILL);
	(void)waitpid(pid, nullptr, 0);
	p += strcspn(p, "0123456789");
	return sscanf(p, "%u.%u", &major, &minor) == 2 ? major * 100 + minor : 0;
}

/* GNU make knows named pipes from 4.4 on, and a pipe's two descriptors from 4.2 on; ninja only named ones, from 1.13.
 */
enum kind { NONE, PIPE, NAMED };

static enum kind kind_of(const char *tool, bool is_make)
{
	unsigned version = version_of(tool);

	if (is_make)
		return version >= 404 ? NAMED : version >= 402 ? PIPE : NONE;
	return version >= 113 ? NAMED : NONE;
}

static int open_named(struct make_jobs *j, char *words, size_t cap)
{
	const char *dir = getenv("TMPDIR");

	if (snprintf(j->path, sizeof(j->path), "%s/godwit-jobs-%d", dir && *dir == '/' ? dir : "/tmp", getpid()) >=
		(int)sizeof(j->path) ||
	    strpbrk(j->path, " \\$") || mkfifo(j->path, 0600) < 0) {
		j->path[0] = '\0';
		return -errno;
	}
	j->fd = open(j->path, O_RDWR | O_NONBLOCK | O_CLOEXEC);
	(void)snprintf(words, cap, "--jobserver-auth=fifo:%s", j->path);
	return j->fd < 0 ? -errno : 0;
}

/* Whether its reads wait is a matter of the makes, so ours is a description of its own. */
static int open_pipe(struct make_jobs *j, char *words, size_t cap)
{
	char path[64];

	if (pipe2(j->pipe, O_CLOEXEC) < 0)
		return -errno;
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", j->pipe[0]);
	j->fd = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC);
	(void)snprintf(words, cap, "--jobserver-auth=%d,%d", j->pipe[0], j->pipe[1]);
	return j->fd < 0 ? -errno : 0;
}

bool make_jobs_open(struct make_jobs *j, const char *tool, bool is_make, unsigned n, char *words, size_t cap)
{
	enum kind kind = kind_of(tool, is_make);
	char auth[300] = "";

	if (kind == NONE ||
	    (kind == NAMED && !j->unnamed ? open_named(j, auth, sizeof(auth)) : open_pipe(j, auth, sizeof(auth))) < 0) {
		make_jobs_close(j);
		return false;
	}
	(void)snprintf(words, cap, "-j%u %s", n, auth);
	return true;
}

bool make_jobs_suit_make(const struct make_jobs *j)
{
	return !*j->path || kind_of("make", true) == NAMED;
}

void make_jobs_inherit(const struct make_jobs *j)
{
	for (int i = 0; i < 2; i++)
		if (j->pipe[i] >= 0)
			(void)fcntl(j->pipe[i], F_SETFD, 0);
}

void make_jobs_close(struct make_jobs *j)
{
	if (*j->path)
		(void)unlink(j->path);
	for (int i = 0; i < 2; i++)
		if (j->pipe[i] >= 0)
			(void)close(take_fd(&j->pipe[i]));
	if (j->fd >= 0)
		(void)close(take_fd(&j->fd));
	j->path[0] = '\0';
}

bool make_jobs_set(struct make_jobs *j, unsigned n)
{
	char token = '+';

	while (j->tokens + 1 < n && write(j->fd, &token, 1) == 1)
		j->tokens++;
	while (j->tokens + 1 > n && j->tokens && read(j->fd, &token, 1) == 1)
		j->tokens--;
	return j->tokens + 1 <= n || !j->tokens;
}
