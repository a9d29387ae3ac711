/* SPDX-License-Identifier: GPL-2.0-or-later */
/* [node] compress, for all programs that open links. They outlive daemons, and some have no connection to one; hence a
 * file, LINK_COMPRESS_FILE. */
#ifndef GODWIT_NODE_COMPRESS_H
#define GODWIT_NODE_COMPRESS_H

#include "base/err.h"

struct node;

[[nodiscard]] int compress_open(struct node *n, struct err *e); /* while there is the right to make a file */
void compress_tell(const struct node *n);

#endif
