/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The files of procfs.h, as a living process at home has them. Must not: stop or change the process. */
#ifndef GODWIT_IMAGE_PROCFS_LIVE_H
#define GODWIT_IMAGE_PROCFS_LIVE_H

#include <sys/types.h>

#include "procfs.h"

/* view_of(), with regard to whether the file is one of that process. */
struct view view_seen_by(const char *link, pid_t pid);
/* What descriptor fd of the process is, if it is a file of /proc that tells of the process itself; else VIEW_RIGHT. tid
 * is 0 or one of its threads. -EACCES when nobody may look, -EBADF when there is no such descriptor. */
[[nodiscard]] int view_of_descriptor(pid_t pid, int fd, struct view *ret);

/* What the kernel says there in a file of that kind; *ret is the caller's. -errno */
[[nodiscard]] int view_text(const struct view *v, enum view_kind kind, char **ret);
/* Appends the text of that file of a process at home that stands still, as it would read it itself. */
[[nodiscard]] int view_read(const struct view *v, bool traced, struct buf *out);

#endif
