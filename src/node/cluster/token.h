/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The tokens that this node has made for others to join with. */
#ifndef GODWIT_NODE_TOKEN_H
#define GODWIT_NODE_TOKEN_H

#include <stddef.h>
#include <stdint.h>
#include "base/err.h"
#include "link/link.h"

struct node;

struct token { /* one that this node has made */
	struct token *next;
	uint64_t id;
	uint8_t secret[LINK_PSK_SIZE];
	int64_t expires;
	unsigned uses; /* that are left */
};

/* It serves so many nodes, for so many seconds. */
int token_make(struct node *n, unsigned uses, unsigned seconds, char *buf, size_t cap, int64_t *ret_expires,
	       struct err *e) _must_check_;
/* Forgets the expired ones; gives the one of that id, NULL: none. */
struct token *token_find(struct node *n, uint64_t id);
void token_drop(struct node *n, struct token *t);
/* Drops the token of that text; NULL: all. How many, or -errno with e. */
int token_withdraw(struct node *n, const char *text, struct err *e) _must_check_;
void tokens_free(struct node *n);
int64_t token_now(void); /* seconds since 1970, as tokens expire */

#endif
