/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The targets of other nodes' symbolic links. This node's kernel follows them, so an absolute one, or one with too many
 * "..", would lead to a local file.
 * Promise: a link leads to the file that it leads to on its own node. Must not: change a target in the verbatim view.
 */
#ifndef GODWIT_FILES_LINKS_H
#define GODWIT_FILES_LINKS_H

#include "inodes.h"

/* Sets link->target from the data of an answer with its entry. dir is where the tree is mounted. Returns 0 or ENOMEM.
 */
[[nodiscard]] int link_set_target(struct inode *link, const char *dir, struct wire_bytes data);
/* Returns what a new link in parent has to store, so that it leads to target. The result may point into target. */
const char *link_stored_target(const struct inode *parent, const char *dir, const char *target);

#endif
