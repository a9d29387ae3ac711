/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See turns.h. */
#include "turns.h"

#include <dirent.h>
#include <linux/kcmp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "base/file.h"
#include "../base/cleanup.h"
#include "../base/file.h"

/* Our open file, under any number. */
static bool has(pid_t pid, int fd)
{
	_cleanup_closedir_ DIR *fds = nullptr;
	const struct dirent *de;

	fds = opendir(proc_path(pid, "fd"));
	while (fds && (de = readdir(fds)))
		if (*de->d_name != '.' &&
		    syscall(SYS_kcmp, getpid(), pid, KCMP_FILE, fd, strtol(de->d_name, nullptr, 10)) == 0)
			return true;
	return false;
}

static size_t count_holders(int fd)
{
	_cleanup_closedir_ DIR *all = opendir("/proc");
	const struct dirent *de;
	size_t n = 0;

	while (all && (de = readdir(all))) {
		pid_t pid = (pid_t)strtol(de->d_name, nullptr, 10);

		n += pid > 0 && has(pid, fd);
	}
	return n;
}

static bool waits_for_commands(pid_t pid)
{
	static const char *const programs[] = {"sh", "dash", "bash", "time", "timeout"};
	char path[256] = "";
	const char *slash;

	slash = readlink(proc_path(pid, "exe"), path, sizeof(path) - 1) > 0 ? strrchr(path, '/') : nullptr;
	for (size_t i = 0; slash && i < ARRAY_SIZE(programs); i++)
		if (!strcmp(slash + 1, programs[i]))
			return true;
	return false;
}

/* A shell has what it starts with '&' ignore SIGINT, or gives it a process group of its own. */
static bool is_in_foreground_of(const struct proc_stat *shell)
{
	struct sigaction action;

	return shell->pgrp == getpgrp() && sigaction(SIGINT, nullptr, &action) == 0 && action.sa_handler != SIG_IGN;
}

bool turns_others_wait(int fd)
{
	struct proc_stat ancestor;
	struct stat output;
	pid_t eldest = 0;
	size_t n = 1;

	for (pid_t pid = getppid(); pid > 0 && has(pid, fd); pid = ancestor.ppid, n++) {
		if (proc_read_stat(pid, &ancestor) < 0 || !waits_for_commands(pid) || !is_in_foreground_of(&ancestor))
			return false;
		eldest = pid;
	}
	/* The next command of a pipeline may be yet to start. */
	if (!eldest || (fstat(1, &output) == 0 && S_ISFIFO(output.st_mode) && !has(eldest, 1)))
		return false;
	return count_holders(fd) == n;
}

bool turns_is_alone(int fd)
{
	return count_holders(fd) == 1;
}

bool turns_parent_has(int fd)
{
	return syscall(SYS_kcmp, getpid(), getppid(), KCMP_FILE, fd, fd) == 0 || has(getppid(), fd);
}

static bool is_self_or_ancestor(pid_t other)
{
	struct proc_stat p = {.ppid = getpid()};

	while (p.ppid > 0 && p.ppid != other)
		if (proc_read_stat(p.ppid, &p) < 0)
			return false;
	return p.ppid == other;
}

bool turns_has_rival(int fd)
{
	_cleanup_closedir_ DIR *all = opendir("/proc");
	const struct dirent *de;

	while (all && (de = readdir(all))) {
		pid_t pid = (pid_t)strtol(de->d_name, nullptr, 10);

		if (pid > 0 && has(pid, fd) && !waits_for_commands(pid) && !is_self_or_ancestor(pid))
			return true;
	}
	return false;
}
