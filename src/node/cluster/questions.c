/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Questions of daemons to each other: a word, a JSON object, and another one as the answer.
 * Promise: each question is answered once: by that daemon, its loss, or the deadline; a daemon that does not know such
 * questions is never sent one, and one that does not know this word says so. Must not: know what is asked.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "base/log.h"
#include "node/core/config.h"
#include "node/core/json.h"
#include "node/core/node.h"
#include "peers.h"
#include "questions.h"
#include "node/core/random.h"

#define ANSWER_MAX (4U << 20) /* bytes, as PEER_ANSWER has it */

struct question {
	struct question *next;
	struct node *node;
	struct loop_watch *deadline;
	uint64_t id;
	answer_fn fn;
	void *arg;
	char peer[NODE_NAME_MAX + 1];
};

void question_forget(struct question *q)
{
	struct question **p;

	if (!q)
		return;
	for (p = &q->node->questions; *p != q; p = &(*p)->next)
		;
	*p = q->next;
	loop_remove(q->deadline);
	free(q);
}

static void end_question(struct question *q, json_t *answer, const struct err *e)
{
	struct node *n = q->node;
	answer_fn fn = q->fn;
	void *arg = q->arg;

	question_forget(q);
	fn(n, arg, answer, e);
}

static void on_timeout(void *arg)
{
	struct question *q = arg;
	struct err e = {0};

	q->deadline = nullptr;
	(void)err_reason(&e, REASON_TIMEOUT, -ETIMEDOUT, "%s has not answered in time", q->peer);
	end_question(q, nullptr, &e);
}

/* The node, if it can be asked. */
static struct peer *peer_to_ask(struct node *n, const char *name, struct err *e)
{
	struct policy_node_view v;
	bool heard = policy_node_find(n->policy, name, &v);
	struct peer *p = heard ? peer_get(n, name, v.node->address, v.node->port) : peer_find(n, name);

	if (!p || (heard && v.left)) {
		(void)err_reason(e, REASON_NO_SUCH_NODE, -ENOENT, "no node named %s is known", name);
	} else if (p->trouble == PEER_VERSION || p->trouble == PEER_KEY) {
		(void)err_reason(e, p->trouble == PEER_VERSION ? REASON_NODE_VERSION : REASON_NODE_KEY, -EPROTO, "%s",
				 p->sentence);
	} else if (!heard || !v.node->seq) {
		(void)err_reason(e, REASON_NODE_UNREACHABLE, -EHOSTUNREACH, "%s has not been heard of yet", name);
	} else {
		return p;
	}
	return nullptr;
}

struct question *question_ask(struct node *n, const char *name, const char *word, const json_t *params, uint64_t ns,
			      answer_fn fn, void *arg, struct err *e)
{
	_cleanup_free_ char *text = json_dumps(params, JSON_COMPACT);
	struct wire_peer_ask m = {.id = random_id(), .question = wire_str(word)};
	struct peer *p = peer_to_ask(n, name, e);
	struct question *q = p && text ? calloc(1, sizeof(*q)) : nullptr;

	if (!p)
		return nullptr;
	if (!q) {
		(void)err_set(e, -ENOMEM, "out of memory");
		return nullptr;
	}
	m.params = (struct wire_bytes){(const uint8_t *)text, strlen(text)};
	*q = (struct question){.next = n->questions, .node = n, .id = m.id, .fn = fn, .arg = arg};
	memcpy(q->peer, p->name, sizeof(q->peer));
	n->questions = q;
	q->deadline = loop_add_timer(n->loop, clock_mono_ns() + ns, on_timeout, q);
	if (q->deadline && peer_send(p, NODE_FRAME(n, peer_ask, &m), e) == 0)
		return q;
	if (!q->deadline)
		(void)err_set(e, -ENOMEM, "out of memory");
	question_forget(q);
	return nullptr;
}

void question_came(struct node *n, struct peer *p, const struct wire_peer_ask *w, const struct question_handler *known)
{
	json_t *params = json_loadb((const char *)w->params.data, w->params.len, JSON_REJECT_DUPLICATES, nullptr),
	       *answer;
	struct wire_peer_answer m = {.id = w->id};
	_cleanup_free_ char *text = nullptr;
	struct err e = {0};
	char word[33];

	wire_str_copy(word, sizeof(word), w->question);
	while (known->word && strcmp(known->word, word) != 0)
		known++;
	answer = known->word && json_is_object(params) ? known->answer(n, params, &e) : nullptr;
	text = answer ? json_dumps(answer, JSON_COMPACT) : nullptr;
	json_decref(answer);
	json_decref(params);
	if (!known->word)
		(void)err_reason(&e, REASON_NODE_VERSION, -EOPNOTSUPP, "%s does not know this question: upgrade it",
				 n->name);
	else if ((!text && !e.code) || (text && strlen(text) > ANSWER_MAX))
		(void)err_reason(&e, REASON_INTERNAL, -EMSGSIZE, "%s cannot answer: too much is to be told", n->name);
	m.error = e.code;
	m.reason = e.reason;
	m.sentence = wire_str(e.text);
	if (!e.code)
		m.answer = (struct wire_bytes){(const uint8_t *)text, strlen(text)};
	(void)!peer_send(p, NODE_FRAME(n, peer_answer, &m), nullptr);
}

void question_answered(struct node *n, const struct peer *p, const struct wire_peer_answer *w)
{
	struct err e = {0};
	struct question *q;
	json_t *answer;

	for (q = n->questions; q && (q->id != w->id || strcmp(q->peer, p->name) != 0); q = q->next)
		;
	if (!q)
		return; /* it came too late */
	answer = w->error ? nullptr : json_loadb((const char *)w->answer.data, w->answer.len, 0, nullptr);
	if (w->error) {
		(void)err_reason(&e, reason_exists(w->reason) ? w->reason : REASON_INTERNAL, wire_errno(w->error), "%s",
				 p->name);
		wire_str_copy(e.text, sizeof(e.text), w->sentence);
	} else if (!json_is_object(answer)) {
		(void)err_reason(&e, REASON_PROTOCOL, -EPROTO, "%s has sent an answer that cannot be read", p->name);
	}
	end_question(q, e.code ? nullptr : answer, &e);
	json_decref(answer);
}

void questions_peer_lost(struct node *n, const struct peer *p, const struct err *e)
{
	struct question *q = n->questions;

	while (q) {
		struct question *next = q->next;

		if (!strcmp(q->peer, p->name)) {
			end_question(q, nullptr, e);
			next = n->questions; /* who was told may have forgotten others */
		}
		q = next;
	}
}

void questions_free(struct node *n)
{
	while (n->questions)
		question_forget(n->questions);
}
