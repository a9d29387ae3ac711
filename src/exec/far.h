/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Paths for a command that uses files of its caller's node; view.h mounts them. */
#ifndef GODWIT_EXEC_FAR_H
#define GODWIT_EXEC_FAR_H

#include <limits.h>
#include "../base/cleanup.h"

/* For the caller: the directory above dir that has to be the caller's own, so that nothing which a command finds beside
 * its directory is another node's. -ENAMETOOLONG */
[[nodiscard]] int far_top(const char *dir, char top[static PATH_MAX]);
/* Where the files of that node are shown here. -ENOENT: nowhere. Its access(2) acts as view_renew(). */
[[nodiscard]] int far_root(const char *node, char root[static PATH_MAX]);

#endif
