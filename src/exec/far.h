/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A directory that only the caller's node has, for a command on this one: the files of that node (docs/files.md) stand
 * at their own paths, for this command alone.
 * Promise: nothing of this node changes, and no other process sees anything of it. Must not: need more rights than the
 * user has.
 */
#ifndef GODWIT_EXEC_FAR_H
#define GODWIT_EXEC_FAR_H

#include <limits.h>
#include "../base/err.h"
#include "place.h"

/* For the caller: the directory above dir that has to be the caller's own, so that nothing which a command finds beside
 * its directory is another node's. -ENAMETOOLONG */
int far_top(const char *dir, char top[static PATH_MAX]) _must_check_;
/* Puts top of that node in the place of this one's, for this process and what it starts, and makes `want`, below it,
 * the working directory. For good. -errno with e (reason DIRECTORY); also when the caller sees another directory of
 * that name than others on his node, as in a container. */
int far_enter(const char *top, const struct place *want, const char *node, struct err *e) _must_check_;
/* Where the files of that node are shown here. -ENOENT: nowhere */
int far_root(const char *node, char root[static PATH_MAX]) _must_check_;
/* After far_enter(): returns when the caller's node has closed the files that were closed here. */
void far_await_closes(void);

#endif
