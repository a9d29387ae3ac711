/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which file of /proc a process has open, and what the kernel says there now; see procfs_live.h. */
#include "procfs_live.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "../base/file.h"

/* One of its threads may have been named by its id, as if it were a process. */
struct view view_seen_by(const char *link, pid_t pid)
{
	struct view v = view_of(*link && strstr(link + 1, "/proc/") ? proc_path_inside(pid, link) : link);
	char path[60];

	if (v.kind != VIEW_RIGHT && v.pid != pid) {
		(void)snprintf(path, sizeof(path), "/proc/%d/task/%" PRId64, pid, v.pid);
		if (access(path, F_OK) < 0)
			v.kind = v.kind == VIEW_STAT     ? VIEW_THEIR_STAT
				 : v.kind == VIEW_STATUS ? VIEW_THEIR_STATUS
							 : VIEW_RIGHT;
	}
	return v;
}

int view_text(const struct view *v, enum view_kind kind, char **ret)
{
	char path[80];

	if (v->tid)
		(void)snprintf(path, sizeof(path), "/proc/%" PRId64 "/task/%" PRId64 "/%s", v->pid, v->tid,
			       view_name(kind));
	else
		(void)snprintf(path, sizeof(path), "/proc/%" PRId64 "/%s", v->pid, view_name(kind));
	return file_read_all(path, VIEW_TEXT_MAX, ret, nullptr);
}

int view_read(const struct view *v, bool traced, struct buf *out)
{
	bool figures = v->kind == VIEW_STAT || v->kind == VIEW_STATM || v->kind == VIEW_STATUS;
	_cleanup_free_ char *text = nullptr, *status = nullptr;
	int r = view_text(v, v->kind, &text);

	if (r == 0 && figures)
		r = view_text(v, VIEW_STATUS, &status);
	if (r < 0)
		return r;
	return figures ? view_running(v->kind, text, status, traced, out) : buf_append(out, text, strlen(text));
}

int view_of_descriptor(pid_t pid, int fd, struct view *ret)
{
	char link[PATH_MAX];
	ssize_t n;
	const char *path = proc_path(pid, "fd/%d", fd);

	n = readlink(path, link, sizeof(link) - 1);
	if (n < 0 && errno != ENAMETOOLONG) /* nothing in /proc has so long a path */
		return errno == ENOENT ? -EBADF : -errno;
	link[n < 0 ? 0 : n] = '\0';
	*ret = view_seen_by(link, pid);
	return 0;
}
