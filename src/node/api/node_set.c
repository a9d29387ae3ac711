/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The method NodeSet, by which an administrator of any node decides what a node gives and takes.
 * Promise: a setting is on disk before it is answered. Must not: wait for its effects; a client that wants to know asks
 * again.
 */
#include <errno.h>
#include <string.h>
#include "base/log.h"
#include "node/host/admission.h"
#include "node/core/config.h"
#include "node/host/drain.h"
#include "node/process/helpers.h"
#include "node/core/json.h"
#include "node/core/node.h"
#include "node_set.h"
#include "node/host/offers.h"
#include "node/cluster/peer_calls.h"
#include "node/cluster/peers.h"
#include "node/core/random.h"
#include "node/cluster/state.h"

#define SET_NS (5 * NSEC_PER_SEC)

static const struct action {
	const char *word;
	enum policy_admin_op op;
	unsigned drain, undrain; /* enum drain_cause */
} node_actions[] = {
    {"stay", POLICY_ADMIN_STAY, 0, 0},
    {"nostay", POLICY_ADMIN_NOSTAY, 0, 0},
    {"block", POLICY_ADMIN_BLOCK, 0, 0},
    {"unblock", POLICY_ADMIN_UNBLOCK, 0, DRAIN_ORDERED | DRAIN_SLEEP},
    {"expel", POLICY_ADMIN_EXPEL, 0, 0},
    {"drain", 0, DRAIN_ORDERED, 0},
    /* This is the older name of drain. */
    {"evacuate", 0, DRAIN_ORDERED, 0},
    {"undrain", 0, 0, DRAIN_ORDERED},
    {"sleep", 0, DRAIN_SLEEP, 0},
    {"wake", 0, 0, DRAIN_SLEEP},
    /* This reads the configuration again. */
    {"reload", 0, 0, 0},
    {"hold", 0, 0, 0},
};

/* Returns nullptr if there is no such word. */
static const struct action *node_action(const char *word)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(node_actions); i++)
		if (!strcmp(word, node_actions[i].word))
			return &node_actions[i];
	return nullptr;
}

/* Changes this node's own settings, for an administrator of the node `from`. They are on disk if the result is 0. */
static int node_set_here(struct node *n, const struct action *a, const char *from, struct err *e)
{
	enum policy_admin_op op = a->op;
	bool repeats_drain = a->drain && !(a->drain & ~n->drained);
	bool is_repeated = op == POLICY_ADMIN_EXPEL ? n->expelling : repeats_drain;
	struct err why = {0};

	/* A client that waits repeats its order, which is logged only once. */
	if (!is_repeated)
		log_info("node %s: %s, by an administrator of %s", n->name, a->word, from);
	if (!strcmp(a->word, "hold"))
		return drain_hold(n, e);
	if (!op && !a->drain && !a->undrain)
		return admission_reload(n, e);
	n->stay = op == POLICY_ADMIN_STAY || (n->stay && op != POLICY_ADMIN_NOSTAY);
	/* Expelling ends with the last guest, but the block is meant to last. */
	n->blocked = op == POLICY_ADMIN_BLOCK || op == POLICY_ADMIN_EXPEL || (n->blocked && op != POLICY_ADMIN_UNBLOCK);
	n->expelled = op == POLICY_ADMIN_EXPEL || (n->expelled && n->blocked);
	drain_set(n, a->drain, true);
	drain_set(n, a->undrain, false);
	admission_tell(n);
	if (op == POLICY_ADMIN_EXPEL || (n->drained && helpers_guests(n)))
		admission_expel(n);
	if (n->drained)
		drain_bring_home(n);
	if (!op || state_save(n, &why) == 0)
		return 0;
	return err_set(e, why.code, "it holds only until godwitd restarts, as %s", why.text);
}

/* What a node answers. */
struct answer {
	bool stay, blocked;
	unsigned expelling;
	struct drain_left left;
};

static void answer_fill(struct node *n, struct answer *a)
{
	*a = (struct answer){.stay = n->kept, .blocked = n->closed};
	if (!n->drained) {
		a->expelling = n->expelling ? helpers_guests(n) + offers_count(n) : 0;
		if (n->expelling)
			drain_look_at_guests(n, &a->left);
		a->left.unreachable = 0; /* A client that expels waits for those guests, too. */
		return;
	}
	drain_look(n, &a->left);
	a->expelling = a->left.n;
}

static json_t *answer_json(const struct answer *a)
{
	return json_pack("{s:b, s:b, s:i, s:i, s:i, s:o}", "stay", a->stay, "blocked", a->blocked, "expelling",
			 (int)a->expelling, "unreachable", (int)a->left.unreachable, "no_place", (int)a->left.no_place,
			 "left", json_text(a->left.text));
}

void node_set_answered(struct node *n, struct peer *p, const struct wire_peer_node_set_result *w)
{
	struct request *req = peer_calls_answered(n, p, w->id);
	struct answer a = {.stay = w->stay, .blocked = w->blocked, .expelling = w->expelling};
	char sentence[ERR_TEXT_MAX];

	if (!req)
		return;
	wire_str_copy(sentence, sizeof(sentence), w->sentence);
	wire_str_copy(a.left.text, sizeof(a.left.text), w->sentence);
	if (!w->error && w->reason == REASON_NODE_FULL)
		a.left.no_place = a.expelling;
	if (w->error)
		req_refuse(req, reason_exists(w->reason) ? w->reason : REASON_INTERNAL, "%s: %s", p->name, sentence);
	else
		req_reply(req, answer_json(&a));
}

/* Nodes of a cluster trust each other. The other daemon has checked that an administrator asked. */
void node_set_ordered(struct node *n, struct peer *p, const struct wire_peer_node_set *w)
{
	struct wire_peer_node_set_result r = {.id = w->id};
	const struct action *action;
	struct err e = {0};
	struct answer a;
	char word[17];

	wire_str_copy(word, sizeof(word), w->action);
	action = node_action(word);
	if (!action)
		(void)err_reason(&e, REASON_NODE_VERSION, -EINVAL, "it does not know this setting");
	else
		(void)node_set_here(n, action, p->name, &e);
	answer_fill(n, &a);
	r.error = e.code;
	r.reason = !e.code && drain_lacks_memory(&a.left) ? REASON_NODE_FULL : e.reason;
	r.sentence = wire_str(e.code ? e.text : a.left.text);
	r.stay = a.stay;
	r.blocked = a.blocked;
	r.expelling = a.expelling;
	(void)!peer_send(p, NODE_FRAME(n, peer_node_set_result, &r), nullptr);
}

static void node_set_there(struct request *req, const char *node, const char *action)
{
	struct node *n = req->data;
	struct wire_peer_node_set w = {.id = random_id(), .action = wire_str(action)};
	struct peer *p = peer_calls_peer(req, node);

	if (p)
		peer_calls_send(req, p, NODE_FRAME(n, peer_node_set, &w), w.id, SET_NS,
				"has not answered in time; whether it was done is not known");
}

void method_node_set(struct request *req)
{
	struct node *n = req->data;
	const char *node = n->name, *word = nullptr;
	const struct action *action;
	struct err e = {0};
	struct answer a;

	if (req_string(req, "node", false, NODE_NAME_MAX, &node) < 0 || req_string(req, "action", true, 16, &word) < 0)
		return;
	action = node_action(word);
	if (!action) {
		req_invalid(req, "action");
		return;
	}
	if (*node && strcmp(node, n->name) != 0) {
		node_set_there(req, node, word);
		return;
	}
	if (node_set_here(n, action, n->name, &e) < 0) {
		req_refuse_err(req, &e);
		return;
	}
	answer_fill(n, &a);
	req_reply(req, answer_json(&a));
}
