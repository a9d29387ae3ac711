/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What daemons ask each other. */
#ifndef GODWIT_NODE_QUESTIONS_H
#define GODWIT_NODE_QUESTIONS_H

#include <jansson.h>
#include <stdint.h>
#include "base/err.h"
#include "wire/wire.h"

struct node;
struct peer;
struct question;

/* answer: borrowed, nullptr when e->code is set */
typedef void (*answer_fn)(struct node *n, void *arg, json_t *answer, const struct err *e);

/* fn is called exactly once, later: with the answer, or when there is none within ns. nullptr with e when the node
 * cannot be asked; fn is then not called. */
struct question *question_ask(struct node *n, const char *name, const char *word, const json_t *params, uint64_t ns,
			      answer_fn fn, void *arg, struct err *e);
void question_forget(struct question *q); /* fn will not be called; nullptr is legal */

struct question_handler {
	const char *word; /* nullptr ends a table */
	json_t *(*answer)(struct node *n, const json_t *params, struct err *e); /* nullptr: e says why */
};

void question_came(struct node *n, struct peer *p, const struct wire_peer_ask *w, const struct question_handler *known);
void question_answered(struct node *n, const struct peer *p, const struct wire_peer_answer *w);
void questions_peer_lost(struct node *n, const struct peer *p, const struct err *e);
void questions_free(struct node *n);

#endif
