/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The tokens that this node has made for others to join with.
 * Promise: a token serves as many nodes as it was made for, until its deadline. Must not: keep one over a restart.
 */
#include "token.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "node/core/node.h"
#include "node/core/random.h"
#include "token_text.h"

#define TOKENS_MAX 64

int64_t token_now(void)
{
	return (int64_t)(clock_real_ns() / NSEC_PER_SEC);
}

void token_drop(struct node *n, struct token *t)
{
	struct token **p;

	for (p = &n->tokens; *p && *p != t; p = &(*p)->next)
		;
	if (*p)
		*p = t->next;
	explicit_bzero(t, sizeof(*t));
	free(t);
}

struct token *token_find(struct node *n, uint64_t id)
{
	struct token *t, *next, *found = NULL;

	for (t = n->tokens; t; t = next) {
		next = t->next;
		if (t->expires < token_now())
			token_drop(n, t);
		else if (t->id == id)
			found = t;
	}
	return found;
}

int token_make(struct node *n, unsigned uses, unsigned seconds, char *buf, size_t cap, int64_t *ret_expires,
	       struct err *e)
{
	struct token_text text = {.port = n->port, .id = random_id(), .expires = token_now() + seconds};
	struct token *t;
	unsigned k = 0;

	(void)token_find(n, 0);
	for (t = n->tokens; t; t = t->next)
		k++;
	if (k >= TOKENS_MAX)
		return err_reason(e, REASON_BUSY, -EBUSY, "%u tokens of this node wait to be used already", k);
	t = calloc(1, sizeof(*t));
	if (!t)
		return err_set(e, -ENOMEM, "out of memory");
	random_bytes(text.secret, sizeof(text.secret));
	(void)snprintf(text.fingerprint, sizeof(text.fingerprint), "%s", keys_fingerprint(n->keys));
	(void)snprintf(text.addresses[0], sizeof(text.addresses[0]), "%s", n->address);
	text.n_addresses = 1;
	if (token_encode(&text, buf, cap) < 0) {
		free(t);
		return err_set(e, -ENOBUFS, "the token does not fit");
	}
	*t = (struct token){.next = n->tokens, .id = text.id, .expires = text.expires, .uses = uses};
	memcpy(t->secret, text.secret, sizeof(t->secret));
	explicit_bzero(&text, sizeof(text));
	n->tokens = t;
	*ret_expires = t->expires;
	return 0;
}

int token_withdraw(struct node *n, const char *text, struct err *e)
{
	struct token_text which = {.id = 0};
	struct token *t;
	int k = 0;

	if (text && token_decode(text, &which, e) < 0)
		return e->code;
	explicit_bzero(which.secret, sizeof(which.secret));
	t = token_find(n, which.id);
	if (text && !t)
		return err_reason(
		    e, REASON_NODE_KEY, -ENOENT,
		    "%s does not know the token: it is used up, expired or withdrawn, or another node made it. "
		    "It names the node at %s",
		    n->name, which.addresses[0]);
	if (text) {
		token_drop(n, t);
		return 1;
	}
	for (; n->tokens; k++)
		token_drop(n, n->tokens);
	return k;
}

void tokens_free(struct node *n)
{
	while (n->tokens)
		token_drop(n, n->tokens);
}
