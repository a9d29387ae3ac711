/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit-hook: calls the administrator's program when a process of a user has ended or was lost.
 * Promise: it runs as that user, with that user's groups, in the home directory, and a minute at most; nobody reads
 * what is in its arguments as a command. Must not: be started by anybody but the launcher.
 *
 *   godwit-hook USER UID PROGRAM EVENT [NAME=VALUE...]
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/cleanup.h"
#include "base/log.h"
#include "user.h"

#define RUN_MS 60000
#define TERM_MS 2000 /* from SIGTERM to SIGKILL */

/* False: it runs still. */
static bool ends_within(int pidfd, int ms)
{
	struct pollfd end = {.fd = pidfd, .events = POLLIN};

	return poll(&end, 1, ms) != 0;
}

int main(int argc, char **argv)
{
	_cleanup_close_ int pidfd = -1;
	int r, status = 0;
	const char *home;
	pid_t pid;

	log_open("godwit-hook", LOG_INFO_);
	if (argc < 5) {
		(void)fprintf(
		    stderr, "usage: godwit-hook USER UID PROGRAM EVENT [NAME=VALUE...] (started by godwit-launcher)\n");
		return 2;
	}
	r = user_become(argv[1], (uid_t)strtoul(argv[2], nullptr, 10));
	for (int i = 5; r == 0 && i < argc; i++)
		r = putenv(argv[i]) ? -errno : 0;
	if (r < 0) {
		log_error("%s is not called for %s: %s", argv[3], argv[1], strerror(-r));
		return 1;
	}
	(void)umask(022);
	home = getenv("HOME");
	if ((!home || chdir(home) < 0) && chdir("/") < 0)
		return 1;
	pid = fork();
	if (pid == 0) {
		(void)setpgid(0, 0);
		(void)execl(argv[3], argv[3], argv[4], (char *)nullptr);
		log_error("%s cannot be executed: %s", argv[3], strerror(errno));
		_exit(127);
	}
	pidfd = pid < 0 ? -1 : (int)syscall(SYS_pidfd_open, pid, 0);
	if (pidfd < 0)
		return 1;
	if (!ends_within(pidfd, RUN_MS)) {
		log_warn("%s is ended: it has run for a minute", argv[3]);
		(void)kill(-pid, SIGTERM);
		(void)ends_within(pidfd, TERM_MS);
	}
	(void)kill(-pid, SIGKILL); /* with all that it has left behind */
	(void)waitpid(pid, &status, 0);
	return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}
