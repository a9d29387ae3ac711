/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Nodes that were removed from the cluster, for users' programs that have a link to one and do not speak to godwitd.
 * Promise: a link that was opened after a node has joined again is not affected. Must not: shorten the file.
 */
#ifndef GODWIT_LINK_REMOVED_H
#define GODWIT_LINK_REMOVED_H

#include <stdint.h>

/* In godwitd's run directory: a line with its name for each removal, and an empty one when any node has got another
 * address. So a link that is older than the last line may lead nowhere. */
#define REMOVED_FILE "removed"

uint64_t removed_mark(const char *run_dir); /* before the daemon is asked for a link */
bool removed_since(const char *run_dir, const char *node, uint64_t mark);

#endif
