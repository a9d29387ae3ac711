/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Publishes the setting [node] compress in LINK_COMPRESS_FILE. The programs that open links outlive daemons, and some
 * have no connection to one. */
#ifndef GODWIT_NODE_COMPRESS_H
#define GODWIT_NODE_COMPRESS_H

#include "base/err.h"

struct node;

/* Creates the file, so the daemon must still be root. */
[[nodiscard]] int compress_open(struct node *n, struct err *e);
void compress_tell(const struct node *n);

#endif
