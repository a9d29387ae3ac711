/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The tokens that this node has made for others to join with.
 * Promise: a token serves as many nodes as it was made for, until its deadline. Must not: keep one over a restart.
 */
#ifndef GODWIT_KEYS_TOKENS_H
#define GODWIT_KEYS_TOKENS_H

#include <stdint.h>
#include "base/err.h"
#include "link/token_text.h"

#define TOKENS_MAX 64

struct tokens {
	struct token {
		uint64_t id;
		uint8_t secret[LINK_PSK_SIZE];
		int64_t expires;
		unsigned uses; /* that are left */
	} all[TOKENS_MAX];
};

/* Gives the text, which has its expiry, an id and a secret. nullptr with e. */
struct token *token_make(struct tokens *tokens, struct token_text *text, unsigned uses, struct err *e);
struct token *token_find(struct tokens *tokens, uint64_t id); /* nullptr: none that still serves */
void token_drop(struct token *t);
int tokens_drop(struct tokens *tokens); /* how many still served */

#endif
