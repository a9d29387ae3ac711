/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See helper_program.h. */
#include "helper_program.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <unistd.h>
#include "clock.h"
#include "file.h"
#include "sock.h"

static int spawn(const char *path, const char *const argv[], int first, int second)
{
	posix_spawn_file_actions_t actions;
	int r = posix_spawn_file_actions_init(&actions);
	pid_t pid;

	if (r)
		return -r;
	r = posix_spawn_file_actions_adddup2(&actions, first, STDIN_FILENO);
	if (!r && second >= 0)
		r = posix_spawn_file_actions_adddup2(&actions, second, STDOUT_FILENO);
	if (!r)
		r = posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
	if (!r)
		r = posix_spawn(&pid, path, &actions, nullptr, (char *const *)argv, environ);
	(void)posix_spawn_file_actions_destroy(&actions);
	return -r;
}

int helper_program_start(const char *const argv[], int second, struct err *e)
{
	_cleanup_close_ int ours = -1, theirs = -1;
	char path[PATH_MAX];
	int pair[2], r;

	if (file_find_program(argv[0], path, sizeof(path)) < 0)
		return err_set(e, -ENOPKG, "%s is not installed with the other programs of Godwit", argv[0]);
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
		return err_set(e, -errno, "a socket pair cannot be made: %s", strerror(errno));
	ours = pair[0];
	theirs = pair[1];
	r = spawn(path, argv, theirs, second);
	return r < 0 ? err_set(e, r, "%s cannot be started: %s", path, strerror(-r)) : take_fd(&ours);
}

void helper_program_stop(int fd)
{
	if (fd < 0)
		return;
	if (shutdown(fd, SHUT_WR) == 0)
		(void)!sock_wait(fd, POLLRDHUP, clock_mono_ns() + NSEC_PER_SEC);
	(void)close(fd);
}

void helper_program_begin(void)
{
	static const int ignored[] = {SIGHUP, SIGINT, SIGTERM, SIGPIPE};

	for (size_t i = 0; i < ARRAY_SIZE(ignored); i++)
		(void)signal(ignored[i], SIG_IGN);
}
