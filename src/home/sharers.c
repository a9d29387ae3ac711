/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Has another process got a file that the guest has open, and so its position?
 * Promise: in doubt it has; looking takes a small share of the time. Must not: stop any process for it.
 */
#include "lent.h"

#include <dirent.h>
#include <errno.h>
#include <linux/kcmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "../base/clock.h"
#include "../base/file.h"

#define LOOK_NS (50 * NSEC_PER_MSEC) /* for looking: in so long some 5000 descriptors are seen */
#define LOOK_SHARE 50 /* 1/50 of the time may be spent on it */

/* True also where nobody may look. */
static bool is_same(const struct shepherd *s, int fd, pid_t pid, long other)
{
	long r = syscall(SYS_kcmp, s->pid, pid, KCMP_FILE, (unsigned long)fd, other);

	return r == 0 ? pid != s->pid || other != fd : r < 0 && errno != EBADF && errno != ESRCH;
}

/* Of one process. Only its own user may list its `fd`; for `fdinfo` CAP_SYS_PTRACE is enough (Linux 5.14). */
static bool process_has_it(struct shepherd *s, int fd, pid_t pid)
{
	_cleanup_closedir_ DIR *dir = NULL;
	struct dirent *e;
	char path[40];

	(void)snprintf(path, sizeof(path), "/proc/%d/fdinfo", pid);
	dir = opendir(path);
	if (!dir)
		return errno != ENOENT && errno != ESRCH;
	while ((e = readdir(dir))) {
		if (e->d_name[0] != '.' && is_same(s, fd, pid, strtol(e->d_name, NULL, 10)))
			return true;
	}
	return false;
}

/* Has no other descriptor got what is open at this one? With `duplicates`, the process's own and ours may. False also
 * if that takes too long to find out. */
bool sharers_none(struct shepherd *s, int fd, bool duplicates)
{
	_cleanup_closedir_ DIR *proc = opendir("/proc");
	uint64_t begun = clock_mono_ns();
	struct dirent *e;
	bool alone = proc;

	while (alone && (e = readdir(proc))) {
		pid_t pid = (pid_t)strtol(e->d_name, NULL, 10);

		/* init may be closed even to us, and reads no file of a program. */
		if (pid > 1 && !(duplicates && (pid == s->pid || pid == getpid())))
			alone = !process_has_it(s, fd, pid) && clock_mono_ns() - begun < LOOK_NS;
	}
	s->files->look_ns = clock_mono_ns() + (clock_mono_ns() - begun) * LOOK_SHARE;
	return alone;
}

bool files_nobody_else_has(struct shepherd *s, int fd)
{
	return clock_mono_ns() >= s->files->look_ns && sharers_none(s, fd, true);
}
