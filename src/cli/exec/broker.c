/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the broker of this user (src/exec/execd.c), or starts it.
 * Promise: of many that come at once, one starts it; it has nothing of this process: no descriptor, directory, terminal
 * or parent. Who takes the names where it would listen keeps nobody from having one. Must not: trust a socket whose
 * listener is somebody else.
 *
 * A broker inherits the hard limits and SCHED_IDLE of its first caller. So callers get different brokers if they differ
 * in that policy, in their hard limits on CPU time or memory, or in a hard limit on descriptors below 1,024. Further
 * control groups share one broker; any beyond that one exit as soon as they are idle.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/env.h"
#include "base/file.h"
#include "exec/init.h"
#include "remote.h"
#include "cli/core/reason.h"

/* For the first name that may be ours: where many commands begin at once, a broker takes its time, and a second one
 * would have a bound of its own on what runs together. Then for each of the others. */
#define FIND_NS (3 * NSEC_PER_SEC)
#define NEXT_NS (250 * NSEC_PER_MSEC)
#define AGAIN_MS 2
#define ENV_MAX 8

/* Only what a program of Godwit looks at. */
static void clean_environment(char *env[static ENV_MAX], char *text, size_t cap, const char *control)
{
	const char *slash = strrchr(control, '/');
	static char run[PATH_MAX];
	static const char *const names[] = {"PATH", "GODWIT_LOG", "ASAN_OPTIONS", "UBSAN_OPTIONS"};
	size_t n = env_pick(env, text, cap, names, ARRAY_SIZE(names));

	if (slash) {
		(void)snprintf(run, sizeof(run), "GODWIT_RUN=%.*s", (int)(slash - control), control);
		env[n++] = run;
	}
	env[n] = nullptr;
}

[[noreturn]] static void become_broker(const char *path, const char *control, int listening)
{
	char *env[ENV_MAX], text[4096], name[] = "godwit-execd", *argv[] = {name, nullptr};
	sigset_t none;
	int fd, i;

	clean_environment(env, text, sizeof(text), control);
	(void)setsid();
	for (i = 1; i < NSIG; i++)
		(void)signal(i, SIG_DFL);
	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, nullptr);
	fd = open("/dev/null", O_RDWR);
	for (i = 0; i < 3; i++)
		(void)dup2(fd, i);
	if (listening == 3)
		(void)fcntl(listening, F_SETFD, 0);
	else
		(void)dup2(listening, 3);
	(void)close_range(4, ~0U, 0);
	(void)umask(077);
	if (chdir("/") == 0)
		(void)execve(path, argv, env);
	_exit(127);
}

/* It is not our child, lest the command that may take our place had one that it does not know. */
static int start_broker(const char *control, int listening, struct err *e)
{
	char path[512];
	pid_t pid;

	if (file_find_program("godwit-execd", path, sizeof(path)) < 0)
		return err_set(e, -EIO, "godwit-execd is not installed");
	pid = fork();
	if (pid == 0) {
		pid = fork();
		if (pid == 0)
			become_broker(path, control, listening);
		_exit(pid < 0);
	}
	if (pid < 0)
		return err_set(e, -errno, "no process can be started: %s", strerror(errno));
	while (waitpid(pid, nullptr, 0) < 0 && errno == EINTR)
		;
	return 0;
}

/* The broker of that number: a connection, -EPERM when somebody else has the name, -EAGAIN when nobody answers there in
 * that time, or another error with e. */
static int find_broker(const char *control, unsigned number, uint64_t patience_ns, struct err *e)
{
	uint64_t deadline = clock_mono_ns() + patience_ns;
	int fd, listening, r;

	do {
		fd = broker_connect(control, number);
		if (fd >= 0 || fd == -EPERM)
			return fd;
		if (fd != -ECONNREFUSED && fd != -EAGAIN)
			return err_set(e, fd, "the broker cannot be reached: %s", strerror(-fd));
		listening = fd == -EAGAIN ? -EADDRINUSE : broker_listen(control, number);
		if (listening >= 0) {
			r = start_broker(control, listening, e);
			(void)close(listening);
			if (r < 0)
				return r;
		} else if (listening != -EADDRINUSE) {
			return err_set(e, listening, "the broker cannot be started: %s", strerror(-listening));
		} else {
			(void)poll(nullptr, 0, AGAIN_MS); /* bound, and about to listen, or to close it */
		}
	} while (clock_mono_ns() < deadline);
	return -EAGAIN;
}

int exec_own_broker(const char *control, struct err *e)
{
	_cleanup_close_ int listening = broker_listen(nullptr, 0);
	_cleanup_close_ int fd = listening < 0 ? listening : broker_connect_to(listening);

	if (fd < 0)
		return err_set(e, fd, "the broker cannot be started: %s", strerror(-fd));
	return start_broker(control, listening, e) < 0 ? e->code : take_fd(&fd);
}

/* A broker in the pid namespace of a view could not examine the node's other callers. */
static bool is_in_view()
{
	char name[32];

	return file_read_small("/proc/1/comm", name, sizeof(name)) > 0 && !strncmp(name, INIT_NAME, strlen(INIT_NAME));
}

/* A batch job, a service or a session takes its broker along when it ends. So each has its own, while there are few. */
int exec_broker(const char *control, struct err *e)
{
	uint64_t patience_ns = FIND_NS;
	int fd = broker_connect(control, 0);
	unsigned first;

	if (fd >= 0)
		return fd;
	if (is_in_view())
		return exec_own_broker(control, e);
	first = fd == -ECONNREFUSED && broker_count() >= BROKERS_MOST ? BROKER_SHARED : 0;
	fd = -EPERM;
	for (unsigned number = first; (fd == -EPERM || fd == -EAGAIN) && number < first + BROKER_NAMES; number++) {
		fd = find_broker(control, number, patience_ns, e);
		if (fd == -EAGAIN)
			patience_ns = NEXT_NS;
	}
	return fd == -EPERM || fd == -EAGAIN ? exec_own_broker(control, e) : fd;
}
