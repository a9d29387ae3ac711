/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Links that go on by another connection. */
#ifndef GODWIT_NODE_RELINK_H
#define GODWIT_NODE_RELINK_H

#include <stddef.h>
#include <stdint.h>
#include "base/err.h"

struct helper;
struct node;
struct relink_links;

void relink_ordered(struct relink_links *l, uint64_t link_id); /* the shepherd is ordered to open that one */
void relink_answered(struct relink_links *l, bool used); /* used: its process has gone by it */

struct relink *relink_new(void); /* nullptr: out of memory */
/* A connection for that link has come; *fd is taken over where that is set to -1. False: nobody can want it. */
bool relink_came(struct node *n, int *fd, uint64_t link_id);
/* HELPER_AGAIN has come. */
[[nodiscard]] int relink_ask(struct helper *h, const uint8_t *body, size_t len);
void relink_second(struct node *n);

#endif
