/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See renewal.h. */
#include "renewal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include "base/log.h"
#include "conns.h"
#include "members.h"
#include "node/core/json.h"
#include "node/core/key_monitor.h"

#define HEAR_NS (10 * NSEC_PER_SEC)
#define LOOK_NS (50 * NSEC_PER_MSEC)

struct renewal {
	struct request *req; /* nullptr: nobody waits */
	struct loop_watch *timer;
	uint64_t until_ns;
	uint8_t key[KEYS_PUBLIC_SIZE];
};

void renewal_free(struct node *n)
{
	if (n->renewal)
		loop_remove(n->renewal->timer);
	free(take_ptr(n->renewal));
}

static bool all_have_heard(const struct node *n)
{
	for (const struct peer *p = n->peers; p; p = p->next)
		if (peer_connected(p) && !members_agrees(p))
			return false;
	return true;
}

/* Where the list decides, a member that has not heard of the key must learn of it from a third. -ENOTCONN: none could
 * tell it. */
static int find_unaware(const struct node *n, json_t *warnings, struct err *e)
{
	json_t *names = members_strict(n) ? members_names(n) : nullptr, *one;
	char text[ERR_TEXT_MAX];
	bool is_heard = false;
	size_t i;

	json_array_foreach(names, i, one)
	{
		const char *name = json_string_value(one);
		const struct peer *p = peer_find(n, name);

		if (p && members_agrees(p)) {
			is_heard = true;
		} else if (strcmp(name, n->name) != 0) {
			(void)snprintf(
			    text, sizeof(text),
			    "%s has not heard of the new key, and turns %s away until it has met another member", name,
			    n->name);
			(void)json_array_append_new(warnings, json_text(text));
		}
	}
	json_decref(names);
	if (is_heard || !json_array_size(warnings))
		return 0;
	return err_reason(
	    e, REASON_NODE_UNREACHABLE, -ENOTCONN,
	    "no other member has heard of the new key, so all would turn this node away: start one, and try again");
}

static struct conn *of_a_peer(const struct node *n)
{
	struct conn *c;

	for (c = n->conns; c && (c->join || c->submission || c->state < CONN_TLS); c = c->next)
		;
	return c;
}

/* The others would end a connection of the old key as that of a node that was removed. */
static void connect_anew(struct node *n)
{
	struct err e = {0};
	struct conn *c;

	(void)err_reason(&e, REASON_NODE_UNREACHABLE, -ENETRESET, "this node has got a new key; try again");
	while ((c = of_a_peer(n)))
		conn_fail(c, &e);
	for (struct peer *p = n->peers; p; p = p->next)
		if (!p->left)
			peer_ping(p);
}

static int replace_key(struct node *n, json_t *warnings, struct err *e)
{
	if (find_unaware(n, warnings, e) < 0 ||
	    key_monitor_ask(n, NODE_FRAME(n, keys_renew, &(struct wire_keys_renew){0}), -1, nullptr, e) < 0) {
		members_note(n, n->name, n->renewal->key, MEMBER_LEFT);
		return e->code;
	}
	if (key_monitor_load(n, e) < 0) {
		log_error("the new key cannot be used, so the daemon ends: %s", e->text);
		loop_stop(n->loop, e->code);
		return e->code;
	}
	connect_anew(n);
	members_join(n, n->name, keys_public(n->keys));
	log_info("this node has a new key");
	return 0;
}

static void finish(struct node *n)
{
	char key[2 * KEYS_PUBLIC_SIZE + 1];
	struct request *req = n->renewal->req;
	json_t *warnings = json_array();
	struct err e = {0};
	int r = replace_key(n, warnings, &e);

	members_key_text(n->renewal->key, key);
	if (req && r < 0)
		req_refuse_err(req, &e);
	else if (req)
		req_reply(req, json_pack("{s:s, s:s, s:O}", "node", n->name, "key", key, "warnings", warnings));
	json_decref(warnings);
	renewal_free(n);
}

static void look(void *arg)
{
	struct node *n = arg;
	struct renewal *r = n->renewal;
	uint64_t now = clock_mono_ns();

	r->timer = now < r->until_ns && !all_have_heard(n) ? loop_add_timer(n->loop, now + LOOK_NS, look, n) : nullptr;
	if (!r->timer)
		finish(n);
}

static void asker_gone(struct request *req, void *arg)
{
	((struct renewal *)arg)->req = nullptr; /* it goes on */
	req_reply(req, nullptr);
}

void renewal_start(struct node *n, struct request *req)
{
	_cleanup_free_ struct renewal *r = calloc(1, sizeof(*r));
	struct key_answer answer;
	struct err e = {0};

	if (!r ||
	    key_monitor_ask(n, NODE_FRAME(n, keys_propose, &(struct wire_keys_propose){0}), -1, &answer, &e) < 0) {
		req_refuse_err(req, &e);
		return;
	}
	*r = (struct renewal){.req = req, .until_ns = clock_mono_ns() + HEAR_NS};
	memcpy(r->key, answer.content, sizeof(r->key));
	req->gone = asker_gone;
	req->gone_arg = r;
	n->renewal = take_ptr(r);
	members_note(n, n->name, n->renewal->key, MEMBER_IN);
	members_second(n);
	look(n);
}
