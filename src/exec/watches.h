/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A watch on a file in /mfs hears nothing of what other nodes do, and FUSE is not asked and cannot refuse it. So a
 * whole-tree view has no watches at all, and its programs poll or fail as on a kernel without them.
 * Must not: refuse any other call.
 */
#ifndef GODWIT_EXEC_WATCHES_H
#define GODWIT_EXEC_WATCHES_H

#include "../base/err.h"

/* Refuses inotify, fanotify and dnotify to this process and its descendants, by one seccomp filter, which
 * base/confinement.c allows for. Needs CAP_SYS_ADMIN. Returns 0, or -errno with e. */
[[nodiscard]] int watches_refuse(struct err *e);

#endif
