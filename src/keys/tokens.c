/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See tokens.h. */
#include "tokens.h"

#include <errno.h>
#include <string.h>
#include "wire/reasons.h"

static bool serves(const struct token *t)
{
	return t->uses && t->expires >= token_now();
}

struct token *token_make(struct tokens *tokens, struct token_text *text, unsigned uses, struct err *e)
{
	if (keys_random(&text->id, sizeof(text->id), e) < 0 || keys_random(text->secret, sizeof(text->secret), e) < 0)
		return nullptr;
	for (struct token *t = tokens->all; t < tokens->all + TOKENS_MAX; t++) {
		if (serves(t))
			continue;
		*t = (struct token){.id = text->id, .expires = text->expires, .uses = uses};
		memcpy(t->secret, text->secret, sizeof(t->secret));
		return t;
	}
	(void)err_reason(e, REASON_BUSY, -EBUSY, "%u tokens of this node wait to be used already", TOKENS_MAX);
	return nullptr;
}

struct token *token_find(struct tokens *tokens, uint64_t id)
{
	for (struct token *t = tokens->all; t < tokens->all + TOKENS_MAX; t++)
		if (t->id == id && serves(t))
			return t;
	return nullptr;
}

void token_drop(struct token *t)
{
	explicit_bzero(t, sizeof(*t));
}

int tokens_drop(struct tokens *tokens)
{
	int n = 0;

	for (struct token *t = tokens->all; t < tokens->all + TOKENS_MAX; t++) {
		n += serves(t);
		token_drop(t);
	}
	return n;
}
