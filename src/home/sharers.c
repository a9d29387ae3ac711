/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Has another process got a file that the guest has open, and so its position?
 * Promise: in doubt it has; looking takes a small share of the time. Must not: stop any process for it.
 */
#include "lent.h"
#include "deputy.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/kcmp.h>
#include <linux/sockios.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "../base/clock.h"
#include "../base/file.h"

#define LOOK_NS (50 * NSEC_PER_MSEC) /* for looking: in so long some 5000 descriptors are seen */
#define LOOK_SHARE 50 /* 1/50 of a processor may be spent on it */

bool files_are_passed(const struct deputy *d)
{
	struct msghdr m;

	if (d->call.m.nr == SYS_sendmmsg)
		return true;
	if (d->call.m.nr != SYS_sendmsg || d->call.args[1] < d->call.base ||
	    d->call.args[1] - d->call.base > d->image_size - sizeof(m))
		return false;
	memcpy(&m, d->local + (d->call.args[1] - d->call.base), sizeof(m));
	return m.msg_controllen > 0;
}

/* A descriptor in a message is in nobody's table. Until it is received, the message counts as its socket's output. */
static bool has_sent_unread(const struct shepherd *s, int fd)
{
	_cleanup_close_ int same = -1;
	socklen_t len = sizeof(int);
	int domain, unread;

	if (lent_type(s, fd) != S_IFSOCK)
		return false;
	same = lent_same_file(s, fd);
	return getsockopt(same, SOL_SOCKET, SO_DOMAIN, &domain, &len) == 0 && domain == AF_UNIX &&
	       ioctl(same, SIOCOUTQ, &unread) == 0 && unread > 0;
}

/* Before it left, the process may have sent descriptors of which we know nothing. */
static bool may_be_on_their_way(const struct shepherd *s)
{
	_cleanup_closedir_ DIR *dir = NULL;
	struct dirent *e;
	char path[40];

	if (s->files->passed)
		return true;
	(void)snprintf(path, sizeof(path), "/proc/%d/fdinfo", s->pid);
	dir = opendir(path);
	while (dir && (e = readdir(dir))) {
		if (e->d_name[0] != '.' && has_sent_unread(s, (int)strtol(e->d_name, NULL, 10)))
			return true;
	}
	return !dir;
}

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

/* Has no other descriptor got what is open at this one? Ours may, those of `but`, and with `duplicates` the process's
 * own. False also if that takes too long to find out. */
bool sharers_none(struct shepherd *s, int fd, bool duplicates, struct waiters *but)
{
	_cleanup_closedir_ DIR *proc = opendir("/proc");
	uint64_t begun = clock_mono_ns(), used = clock_cpu_ns();
	struct dirent *e;
	bool alone = proc && !may_be_on_their_way(s);

	while (alone && (e = readdir(proc))) {
		pid_t pid = (pid_t)strtol(e->d_name, NULL, 10);

		/* init may be closed even to us, and reads no file of a program. */
		if (pid > 1 && pid != getpid() && !(duplicates && pid == s->pid))
			alone = (!process_has_it(s, fd, pid) || waiters_excuse(but, pid)) &&
				clock_mono_ns() - begun < LOOK_NS;
	}
	s->files->look_ns = clock_mono_ns() + (clock_cpu_ns() - used) * LOOK_SHARE;
	return alone;
}

bool files_nobody_else_has(struct shepherd *s, int fd, struct waiters *but)
{
	return clock_mono_ns() >= s->files->look_ns && sharers_none(s, fd, true, but);
}
