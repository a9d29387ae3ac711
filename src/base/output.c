/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See output.h. */
#include "output.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>
#include "clock.h"
#include "sock.h"

static pid_t start(const char *const argv[], int out)
{
	posix_spawn_file_actions_t actions;
	pid_t pid = 0;
	int r = posix_spawn_file_actions_init(&actions);

	if (r)
		return -r;
	r = posix_spawn_file_actions_adddup2(&actions, out, STDOUT_FILENO);
	if (r == 0)
		r = posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
	if (r == 0)
		r = posix_spawnp(&pid, argv[0], &actions, nullptr, (char *const *)argv, environ);
	(void)posix_spawn_file_actions_destroy(&actions);
	return r ? -r : pid;
}

static int read_all(int fd, uint64_t deadline, char *text, size_t cap)
{
	for (size_t used = 0; used + 1 < cap;) {
		ssize_t n;

		if (sock_wait(fd, POLLIN, deadline) <= 0)
			return -ETIMEDOUT;
		n = read(fd, text + used, cap - 1 - used);
		if (n < 0)
			return -errno;
		used += (size_t)n;
		text[used] = '\0';
		if (n == 0)
			return 0;
	}
	return -EFBIG;
}

int output_of(const char *const argv[], uint64_t ns, char *text, size_t cap)
{
	int ends[2], r;
	pid_t pid;

	text[0] = '\0';
	if (pipe2(ends, O_CLOEXEC) < 0)
		return -errno;
	pid = start(argv, ends[1]);
	(void)close(ends[1]);
	r = pid < 0 ? pid : read_all(ends[0], clock_mono_ns() + ns, text, cap);
	(void)close(ends[0]);
	if (pid > 0) {
		(void)kill(pid, SIGKILL);
		(void)waitpid(pid, nullptr, 0);
	}
	return r;
}
