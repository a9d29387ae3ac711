/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Members of which nothing was heard for so long that they are listed no more. */
#ifndef GODWIT_NODE_ABSENT_H
#define GODWIT_NODE_ABSENT_H

#include <stdint.h>
#include "node/core/config.h"

struct node;

struct absent {
	struct absent *next;
	char name[NODE_NAME_MAX + 1], address[NODE_NAME_MAX + 1];
	uint16_t port;
	uint64_t try_ns; /* CLOCK_MONOTONIC */
};

void absent_note(struct node *n, const char *name, const char *address, uint16_t port);
void absent_second(struct node *n);
void absent_free(struct node *n);

#endif
