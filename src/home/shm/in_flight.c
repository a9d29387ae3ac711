/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds out whether descriptors of the process may be in flight in a Unix socket, where no table of descriptors shows
 * them.
 * Promise: in doubt, they are. Must not: stop any process.
 */
#include "in_flight.h"
#include "home/core/deputy.h"

#include <dirent.h>
#include <errno.h>
#include <linux/sockios.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/threads.h"

#define SEARCH_NS (200 * NSEC_PER_MSEC) /* The process may be frozen during the search. */

bool in_flight_call_sends(const struct deputy *d)
{
	struct msghdr m;

	if (call_is(&d->call.m) == SYSC_IS_SEND_MESSAGES)
		return true;
	if (call_is(&d->call.m) != SYSC_IS_SEND_MESSAGE || d->call.args[1] < d->call.base ||
	    d->call.args[1] - d->call.base > d->image_size - sizeof(m))
		return false;
	memcpy(&m, d->local + (d->call.args[1] - d->call.base), sizeof(m));
	return m.msg_controllen > 0;
}

/* A descriptor in a message is in no table. Until it is received, the message counts as its socket's output. */
static bool has_sent_unread(const struct shepherd *s, int fd)
{
	_cleanup_close_ int same = -1;
	socklen_t len = sizeof(int);
	int domain, unread;

	if (proc_fd_type(s->pid, fd) != S_IFSOCK)
		return false;
	same = proc_copy_fd(s->pid, fd);
	return getsockopt(same, SOL_SOCKET, SO_DOMAIN, &domain, &len) == 0 && domain == AF_UNIX &&
	       ioctl(same, SIOCOUTQ, &unread) == 0 && unread > 0;
}

bool in_flight_has_unread(const struct shepherd *s)
{
	_cleanup_closedir_ DIR *dir = nullptr;
	struct dirent *e;

	dir = opendir(proc_path(s->pid, "fdinfo"));
	while (dir && (e = readdir(dir))) {
		if (e->d_name[0] != '.' && has_sent_unread(s, (int)strtol(e->d_name, nullptr, 10)))
			return true;
	}
	return !dir;
}

/* Since Linux 5.6, fdinfo shows how many descriptors wait in a socket. A table that cannot be read counts too, except
 * for init's. */
static bool table_awaits_descriptors(pid_t pid, pid_t tid)
{
	_cleanup_closedir_ DIR *dir = opendir(proc_path(tid, "fdinfo"));
	char text[200];
	const struct dirent *e;
	const char *count;

	if (!dir)
		return pid != 1 && errno != ENOENT && errno != ESRCH;
	while ((e = readdir(dir))) {
		count = file_read_small(proc_path(tid, "fdinfo/%.12s", e->d_name), text, sizeof(text)) > 0
			    ? strstr(text, "\nscm_fds:")
			    : nullptr;
		if (count && strtol(count + strlen("\nscm_fds:"), nullptr, 10))
			return true;
	}
	return false;
}

bool in_flight_any_on_node(void)
{
	_cleanup_closedir_ DIR *all = opendir("/proc");
	uint64_t deadline = clock_mono_ns() + SEARCH_NS;
	const struct dirent *e;

	while (all && (e = readdir(all))) {
		_cleanup_thread_walk_ struct thread_walk w = {.pid = (pid_t)strtol(e->d_name, nullptr, 10)};

		for (pid_t tid; w.pid > 0 && (tid = thread_walk_next_table(&w));) {
			if (table_awaits_descriptors(w.pid, tid) || clock_mono_ns() > deadline)
				return true;
		}
	}
	return !all;
}

bool in_flight_may_exist(const struct shepherd *s)
{
	return in_flight_has_unread(s) && in_flight_any_on_node();
}
