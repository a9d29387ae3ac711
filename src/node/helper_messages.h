/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The socket of shepherds and agents, and the messages that come from them. */
#ifndef GODWIT_NODE_HELPER_MESSAGES_H
#define GODWIT_NODE_HELPER_MESSAGES_H

#include "base/err.h"

struct node;

/* Starts to accept helpers on n->helper_fd. */
[[nodiscard]] int helpers_open(struct node *n, struct err *e);
void helpers_close(struct node *n);

#endif
