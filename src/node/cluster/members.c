/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The keys of the cluster's members; see members.h. */
#include "members.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "base/file.h"
#include "base/log.h"
#include "node/core/config.h"
#include "conns.h"
#include "node/process/helpers.h"
#include "node/core/json.h"
#include "node/core/launcher.h"
#include "peers.h"
#include "node/process/processes.h"
#include "node/core/random.h"
#include "state.h"
#include "node/core/planner.h"

#define MEMBERS_MAX 2048 /* as in PEER_MEMBERS */
#define FILE_MAX (4U << 20)
#define GIVE_UP_NS (5 * NSEC_PER_SEC) /* a shepherd that has not obeyed by then is killed */

struct member {
	char name[NODE_NAME_MAX + 1];
	uint8_t key[KEYS_PUBLIC_SIZE], by[KEYS_PUBLIC_SIZE], signature[KEYS_SIGNATURE_SIZE];
	uint8_t state; /* enum member_state */
	bool is_signed;
	uint64_t time_ns; /* CLOCK_REALTIME of who has signed it */
};

struct members {
	struct member m[MEMBERS_MAX];
	unsigned n;
	bool strict; /* somebody was removed: the list decides */
	bool dirty, news; /* to be stored; to be told */
	uint64_t give_up_ns; /* 0: no helper is to be ended */
};

static struct member *find_member(const struct members *l, const uint8_t key[static KEYS_PUBLIC_SIZE])
{
	for (unsigned i = 0; l && i < l->n; i++)
		if (!memcmp(l->m[i].key, key, KEYS_PUBLIC_SIZE))
			return (struct member *)&l->m[i];
	return nullptr;
}

/* ---- signatures ---------------------------------------------------------------------------------------------- */

struct statement {
	uint8_t bytes[512];
	size_t len;
};

static void add_bytes(struct statement *s, const void *p, size_t n)
{
	memcpy(s->bytes + s->len, p, n);
	s->len += n;
}

/* What is signed holds for one cluster, and for nothing else that a node may ever sign. */
static void state_it(const struct node *n, const struct member *m, struct statement *ret)
{
	static const char what[] = KEYS_MEMBER_STATEMENT;
	uint8_t time[8];

	for (unsigned i = 0; i < sizeof(time); i++)
		time[i] = (uint8_t)(m->time_ns >> 8 * i);
	ret->len = 0;
	add_bytes(ret, what, sizeof(what));
	add_bytes(ret, keys_fingerprint(n->keys), KEYS_FINGERPRINT_SIZE);
	add_bytes(ret, m->key, sizeof(m->key));
	add_bytes(ret, &m->state, 1);
	add_bytes(ret, time, sizeof(time));
	add_bytes(ret, m->name, strlen(m->name) + 1);
}

static void sign_member(const struct node *n, struct member *m)
{
	struct statement s;

	m->time_ns = clock_real_ns();
	memcpy(m->by, keys_public(n->keys), sizeof(m->by));
	state_it(n, m, &s);
	m->is_signed = keys_sign(n->keys, s.bytes, s.len, m->signature) == 0;
	if (!m->is_signed)
		log_error("the list of members cannot be signed");
}

/* May it be believed? Whoever has signed it must be a member by what this node knows so far. */
static bool is_vouched(const struct node *n, const struct member *m, bool strict)
{
	const struct member *by = find_member(n->members, m->by);
	struct statement s;

	if (!m->is_signed || (by && by->state >= MEMBER_LEFT) || (strict && (!by || by->state != MEMBER_IN)))
		return false;
	state_it(n, m, &s);
	return keys_verify(m->by, s.bytes, s.len, m->signature);
}

/* Does it count? What only a removed node has vouched for does not. */
static bool member_counts(const struct members *l, const struct member *m)
{
	const struct member *by = m->is_signed ? find_member(l, m->by) : nullptr;

	return !l->strict ? m->state <= MEMBER_IN : m->state == MEMBER_IN && !(by && by->state == MEMBER_REMOVED);
}

/* ---- the list ------------------------------------------------------------------------------------------------- */

/* A full list gives up whom it can do without first: one that has left for longest. */
static struct member *free_slot(struct members *l)
{
	unsigned i, oldest = MEMBERS_MAX;

	if (l->n < MEMBERS_MAX)
		return &l->m[l->n++];
	for (i = 0; i < l->n; i++)
		if (l->m[i].state == MEMBER_LEFT && (oldest == MEMBERS_MAX || l->m[i].time_ns < l->m[oldest].time_ns))
			oldest = i;
	return oldest < MEMBERS_MAX ? &l->m[oldest] : nullptr;
}

static struct member *put_member(struct members *l, const struct member *m)
{
	struct member *to = find_member(l, m->key);

	to = to ? to : free_slot(l);
	if (!to) {
		log_some(LOG_WARN_, "the list of members is full");
		return nullptr;
	}
	*to = *m;
	l->strict |= m->state == MEMBER_REMOVED;
	l->dirty = l->news = true;
	return to;
}

/* Is there already what the other one would say, or more? Who was vouched for by a removed node only needs it anew. */
static bool is_known(const struct members *l, const struct member *old, enum member_state state)
{
	return old && (old->state > state || (old->state == state && (state != MEMBER_IN || member_counts(l, old))));
}

/* What a member has signed that leaves now, this node signs: else who comes later would not believe it. */
static void vouch_for_orphans(struct node *n, const struct member *gone)
{
	for (unsigned i = 0; i < n->members->n; i++) {
		struct member *m = &n->members->m[i];

		if (m->state >= MEMBER_IN && m->is_signed && !memcmp(m->by, gone->key, sizeof(m->by)))
			sign_member(n, m);
	}
}

void members_note(struct node *n, const char *name, const uint8_t key[static KEYS_PUBLIC_SIZE], enum member_state state)
{
	struct member m = {.state = (uint8_t)state, .time_ns = clock_real_ns()};
	const struct member *old = find_member(n->members, key);

	if (!n->members || is_known(n->members, old, state))
		return;
	(void)snprintf(m.name, sizeof(m.name), "%s", name);
	memcpy(m.key, key, sizeof(m.key));
	if (state != MEMBER_SEEN)
		sign_member(n, &m);
	if (put_member(n->members, &m) && state == MEMBER_LEFT)
		vouch_for_orphans(n, &m);
}

void members_join(struct node *n, const char *name, const uint8_t key[static KEYS_PUBLIC_SIZE])
{
	for (unsigned i = 0; i < n->members->n; i++) {
		struct member *m = &n->members->m[i];

		if (strcmp(m->name, name) != 0 || m->state > MEMBER_IN || !memcmp(m->key, key, KEYS_PUBLIC_SIZE))
			continue;
		m->state = MEMBER_LEFT; /* the machine was set up anew */
		sign_member(n, m);
		vouch_for_orphans(n, m);
	}
	members_note(n, name, key, MEMBER_IN);
	members_second(n);
}

int members_admit(struct node *n, const char *name, const uint8_t key[static KEYS_PUBLIC_SIZE], struct err *e)
{
	const struct member *m = find_member(n->members, key);

	if (m && member_counts(n->members, m) && !strcmp(m->name, name))
		return 0;
	if (m && m->state >= MEMBER_LEFT)
		return err_reason(e, REASON_NODE_KEY, -EKEYREJECTED,
				  "%s was removed from this cluster: godwit leave there, then godwit join with a token "
				  "from here",
				  name);
	if (n->members && n->members->strict)
		return err_reason(
		    e, REASON_NODE_KEY, members_removed(n, name) ? -EKEYREJECTED : -ENOKEY,
		    "no member has vouched for the key of %s: start a node that knows both, or godwit leave there, "
		    "then godwit join with a token from here",
		    name);
	members_note(n, name, key, MEMBER_SEEN);
	return 0;
}

bool members_known(const struct node *n, const char *name)
{
	for (unsigned i = 0; i < n->members->n; i++)
		if (!strcmp(n->members->m[i].name, name) && member_counts(n->members, &n->members->m[i]))
			return true;
	return false;
}

bool members_joined_within(const struct node *n, const char *name, uint64_t ns)
{
	for (unsigned i = 0; i < n->members->n; i++) {
		const struct member *m = &n->members->m[i];

		if (m->state == MEMBER_IN && !strcmp(m->name, name) && clock_real_ns() - m->time_ns < ns)
			return true;
	}
	return false;
}

json_t *members_names(const struct node *n)
{
	json_t *list = json_array();

	for (unsigned i = 0; i < n->members->n; i++)
		if (member_counts(n->members, &n->members->m[i]))
			(void)json_array_append_new(list, json_string(n->members->m[i].name));
	return list;
}

bool members_strict(const struct node *n)
{
	return n->members && n->members->strict;
}

bool members_removed(const struct node *n, const char *name)
{
	bool removed = false;

	if (!members_strict(n))
		return false;
	for (unsigned i = 0; i < n->members->n; i++) {
		const struct member *m = &n->members->m[i];

		if (strcmp(m->name, name) != 0)
			continue;
		if (member_counts(n->members, m))
			return false;
		removed |= m->state == MEMBER_REMOVED;
	}
	return removed;
}

/* ---- what follows ---------------------------------------------------------------------------------------------- */

static void give_up(struct node *n, struct tracked *t, void *arg)
{
	const struct wire_helper_give_up m = {.node = wire_str(t->host)};

	if (!t->host[0] || !t->shepherd || !members_removed(n, t->host))
		return;
	if (arg)
		launch_kill(n, t->shepherd->os_pid);
	else
		(void)!helper_send(t->shepherd, NODE_FRAME(n, helper_give_up, &m), -1);
	n->members->give_up_ns = clock_mono_ns() + GIVE_UP_NS;
}

void members_check_process(struct tracked *t)
{
	give_up(t->node, t, nullptr);
}

void members_check_helper(struct helper *h)
{
	const struct wire_helper_give_up m = {.node = wire_str(h->home)};
	struct node *n = h->node;

	if (h->kind == HELPER_SHEPHERD && members_removed(n, h->host))
		tracked_each(n, give_up, nullptr);
	if (h->kind != HELPER_AGENT || !members_removed(n, h->home))
		return;
	/* The launcher ends only what it has started itself, and a stuck agent obeys no order. */
	(void)!helper_send(h, NODE_FRAME(n, helper_give_up, &m), -1);
	launch_kill(n, h->os_pid);
}

/* As when a node is lost, but without waiting for it: its processes end here, and what is there of ours. */
static void cut_off_node(struct node *n, const char *name)
{
	struct policy_event ev = {.type = POLICY_EV_PEER_LEFT, .now_ns = clock_mono_ns()};
	struct peer *p = peer_find(n, name);
	struct helper *h;

	log_warn("node %s was removed from the cluster", name);
	(void)snprintf(ev.peer.name, sizeof(ev.peer.name), "%s", name);
	(void)policy_event(n, &ev, nullptr);
	if (p) {
		struct err e = {0};

		(void)err_reason(&e, REASON_NODE_KEY, -EKEYREJECTED, "%s was removed from the cluster", name);
		peer_failed(p, PEER_KEY, &e);
		peer_drop(p);
	}
	for (h = n->helpers; h; h = h->next)
		if (h->greeted && h->kind == HELPER_AGENT && !strcmp(h->home, name))
			members_check_helper(h);
	tracked_each(n, give_up, nullptr);
	n->hooks->member_removed(n, name);
	state_save_peers(n);
}

/* Closes what the list does not allow any more. */
static void enforce_list(struct node *n)
{
	struct err e = {0};
	struct conn *c;

	for (c = n->conns; c;) {
		if (c->peer && c->state == CONN_OPEN &&
		    members_admit(n, link_peer_name(c->link), link_peer_key(c->link), &e) < 0) {
			conn_fail(c, &e);
			c = n->conns; /* others may have gone with it */
			continue;
		}
		c = c->next;
	}
}

int members_remove(struct node *n, const char *name, struct err *e)
{
	struct members *l = n->members;
	struct member unknown = {.state = MEMBER_REMOVED};
	unsigned i, found = 0;

	for (i = 0; i < l->n; i++) {
		struct member *m = &l->m[i];

		if (!strcmp(m->name, name) && m->state <= MEMBER_IN) {
			m->state = MEMBER_REMOVED;
			found++;
		} else if (m->state <= MEMBER_IN) {
			m->state = MEMBER_IN;
		}
		sign_member(n, m); /* what this node believes it vouches for, whoever did before */
	}
	if (!found) { /* its key was never seen, and so nobody will vouch for it */
		(void)snprintf(unknown.name, sizeof(unknown.name), "%s", name);
		random_bytes(unknown.key, sizeof(unknown.key));
		sign_member(n, &unknown);
		if (!put_member(l, &unknown))
			return err_reason(e, REASON_INTERNAL, -ENOSPC, "the list of members is full");
	}
	l->strict = l->dirty = l->news = true;
	cut_off_node(n, name);
	enforce_list(n);
	members_second(n);
	return 0;
}

/* ---- what others say -------------------------------------------------------------------------------------------- */

/* The same for the same keys in the same states, in whatever order. */
static uint64_t hash_list(const struct members *l)
{
	uint64_t sum = 0, h;

	for (unsigned i = 0; i < l->n; i++) {
		if (l->strict && l->m[i].state == MEMBER_SEEN)
			continue;
		memcpy(&h, l->m[i].key, sizeof(h)); /* as good as random: it is a public key */
		h = (h + l->m[i].state) * 0x9e3779b97f4a7c15ULL;
		sum += h ^ h >> 32; /* so that two that have changed their states are not the same */
	}
	return sum;
}

void members_greet(struct peer *p)
{
	const struct wire_peer_members_hash m = {.hash = hash_list(p->node->members)};

	(void)!peer_send(p, NODE_FRAME(p->node, peer_members_hash, &m), nullptr);
}

void members_hash(struct peer *p, uint64_t theirs)
{
	const struct wire_peer_members_ask m = {0};

	p->members_hash = theirs;
	if (theirs != hash_list(p->node->members))
		(void)!peer_send(p, NODE_FRAME(p->node, peer_members_ask, &m), nullptr);
}

bool members_agrees(const struct peer *p)
{
	return peer_connected(p) && p->members_hash == hash_list(p->node->members);
}

void members_asked(struct peer *p)
{
	const struct members *l = p->node->members;
	struct wire_member *w = calloc(l->n + 1, sizeof(*w));
	const struct wire_peer_members m = {.members = {.items = w, .count = l->n}};

	for (unsigned i = 0; w && i < l->n; i++) {
		const struct member *one = &l->m[i];
		size_t by = one->is_signed ? sizeof(one->by) : 0, signature = by ? sizeof(one->signature) : 0;

		w[i] = (struct wire_member){.name = wire_str(one->name),
					    .key = {one->key, sizeof(one->key)},
					    .state = one->state,
					    .time_ns = one->time_ns,
					    .by = {one->by, by},
					    .signature = {one->signature, signature}};
	}
	if (w)
		(void)!peer_send(p, NODE_FRAME(p->node, peer_members, &m), nullptr);
	free(w);
}

static bool read_member(const struct wire_member *w, struct member *ret)
{
	*ret = (struct member){.state = w->state, .time_ns = w->time_ns, .is_signed = w->by.len > 0};
	wire_str_copy(ret->name, sizeof(ret->name), w->name);
	if (w->key.len != sizeof(ret->key) || w->state < MEMBER_SEEN || w->state > MEMBER_REMOVED ||
	    !config_name_ok(ret->name) ||
	    (ret->is_signed && (w->by.len != sizeof(ret->by) || w->signature.len != sizeof(ret->signature))))
		return false;
	memcpy(ret->key, w->key.data, sizeof(ret->key));
	if (ret->is_signed) {
		memcpy(ret->by, w->by.data, sizeof(ret->by));
		memcpy(ret->signature, w->signature.data, sizeof(ret->signature));
	}
	return true;
}

/* Takes what is news and may be believed. */
static bool learn_member(struct node *n, const struct member *m, bool strict)
{
	const struct member *old = find_member(n->members, m->key);

	if (is_known(n->members, old, m->state) || (m->state == MEMBER_SEEN ? strict : !is_vouched(n, m, strict)))
		return false;
	if (!put_member(n->members, m))
		return false;
	if (m->state == MEMBER_LEFT)
		vouch_for_orphans(n, m);
	return true;
}

/* This node has heard that the list decides. What it has believed before then may come from whom was removed: it keeps
 * what the list has, and whom it has taken in itself. */
static void become_strict(struct node *n, const struct wire_peer_members *m)
{
	struct members *l = n->members;
	struct wire_member w;
	unsigned i, kept = 0;

	for (i = 0; i < l->n; i++) {
		struct wire_list list = m->members;
		bool keep = l->m[i].state >= MEMBER_LEFT ||
			    (l->m[i].is_signed && !memcmp(l->m[i].by, keys_public(n->keys), KEYS_PUBLIC_SIZE));

		while (!keep && wire_member_next(&list, &w))
			keep = w.state == MEMBER_IN && w.key.len == KEYS_PUBLIC_SIZE &&
			       !memcmp(w.key.data, l->m[i].key, KEYS_PUBLIC_SIZE);
		if (keep)
			l->m[kept++] = l->m[i];
	}
	l->n = kept;
}

/* A key of that name counts no more. The node may have another one by now. */
static void note_gone(struct node *n, const struct member *m)
{
	struct peer *p = peer_find(n, m->name);

	if (!strcmp(m->name, n->name))
		return;
	if (m->state == MEMBER_REMOVED && members_removed(n, m->name))
		cut_off_node(n, m->name);
	else if (p && !p->left && !peer_connected(p) && !members_known(n, m->name))
		peer_has_left(p);
}

/* Who was vouched for by somebody that comes later in the list is taken in the next round. */
void members_told(struct peer *p, const struct wire_peer_members *m)
{
	_cleanup_(buf_release) struct buf gone = {0};
	struct node *n = p->node;
	bool strict = n->members->strict, more = true;
	struct wire_member w;
	struct member one;

	while (more) {
		struct wire_list list = m->members;

		more = false;
		while (wire_member_next(&list, &w)) {
			if (!read_member(&w, &one) || !learn_member(n, &one, strict))
				continue;
			more = true;
			if (one.state >= MEMBER_LEFT)
				(void)!buf_append(&gone, &one, sizeof(one));
		}
	}
	if (n->members->strict && !strict)
		become_strict(n, m);
	for (; gone.len; buf_consume(&gone, sizeof(one))) {
		memcpy(&one, buf_head(&gone), sizeof(one));
		note_gone(n, &one);
	}
	enforce_list(n);
}

/* ---- on disk ----------------------------------------------------------------------------------------------------- */

static void to_hex(const uint8_t *p, size_t n, char *ret)
{
	for (size_t i = 0; i < n; i++)
		(void)snprintf(ret + 2 * i, 3, "%02x", p[i]);
}

void members_key_text(const uint8_t key[static KEYS_PUBLIC_SIZE], char ret[static 2 * KEYS_PUBLIC_SIZE + 1])
{
	to_hex(key, KEYS_PUBLIC_SIZE, ret);
}

static bool from_hex(const json_t *o, const char *field, uint8_t *ret, size_t n)
{
	const char *text = json_string_value(json_object_get(o, field));
	unsigned byte;

	if (!text || strlen(text) != 2 * n)
		return false;
	for (size_t i = 0; i < n; i++) {
		if (sscanf(text + 2 * i, "%2x", &byte) != 1)
			return false;
		ret[i] = (uint8_t)byte;
	}
	return true;
}

static void path_of(const struct node *n, char *path, size_t cap)
{
	(void)snprintf(path, cap, "%s/members.json", n->cfg.state_dir);
}

static void save_members(struct node *n)
{
	char path[300], key[2 * KEYS_PUBLIC_SIZE + 1], by[sizeof(key)], signature[2 * KEYS_SIGNATURE_SIZE + 1];
	json_t *list = json_array(), *doc, *o;
	_cleanup_free_ char *text = nullptr;
	int r;

	for (unsigned i = 0; i < n->members->n; i++) {
		const struct member *m = &n->members->m[i];

		to_hex(m->key, sizeof(m->key), key);
		o = json_pack("{s:s, s:s, s:i, s:I}", "name", m->name, "key", key, "state", m->state, "time_ns",
			      (json_int_t)m->time_ns);
		if (m->is_signed) {
			to_hex(m->by, sizeof(m->by), by);
			to_hex(m->signature, sizeof(m->signature), signature);
			(void)json_object_update_new(o, json_pack("{s:s, s:s}", "by", by, "signature", signature));
		}
		(void)json_array_append_new(list, o);
	}
	doc = json_pack("{s:o}", "members", list);
	text = doc ? json_dumps(doc, JSON_INDENT(1)) : nullptr;
	json_decref(doc);
	path_of(n, path, sizeof(path));
	r = text ? file_write_atomic(path, text, strlen(text), 0600) : -ENOMEM;
	if (r < 0)
		log_some(LOG_WARN_, "%s cannot be written: %s", path, strerror(-r));
	n->members->dirty = r < 0;
}

int members_load(struct node *n, struct err *e)
{
	_cleanup_free_ char *text = nullptr;
	struct member m;
	char path[300];
	json_t *doc, *o;
	size_t i;

	n->members = n->members ? n->members : calloc(1, sizeof(*n->members));
	if (!n->members)
		return err_set(e, -ENOMEM, "out of memory");
	path_of(n, path, sizeof(path));
	doc = file_read_all(path, FILE_MAX, &text, nullptr) < 0 ? nullptr : json_loads(text, 0, nullptr);
	if (text && !doc)
		log_error("%s is damaged; until another member tells who belongs to the cluster, any certificate does",
			  path);
	json_array_foreach(json_object_get(doc, "members"), i, o)
	{
		m = (struct member){.state = (uint8_t)json_get_int(o, "state", 0),
				    .time_ns = (uint64_t)json_get_int(o, "time_ns", 0)};
		json_get_text(o, "name", m.name, sizeof(m.name));
		m.is_signed = from_hex(o, "by", m.by, sizeof(m.by)) &&
			      from_hex(o, "signature", m.signature, sizeof(m.signature));
		if (from_hex(o, "key", m.key, sizeof(m.key)) && config_name_ok(m.name))
			(void)put_member(n->members, &m);
	}
	json_decref(doc);
	members_note(n, n->name, keys_public(n->keys), MEMBER_IN);
	return 0;
}

void members_free(struct node *n)
{
	free(take_ptr(n->members));
}

void members_forget(struct node *n)
{
	char path[300];

	members_free(n);
	path_of(n, path, sizeof(path));
	(void)unlink(path);
}

void members_second(struct node *n)
{
	struct members *l = n->members;
	struct peer *p;

	if (!l)
		return;
	if (l->dirty)
		save_members(n);
	for (p = l->news ? n->peers : nullptr; p; p = p->next)
		if (peer_connected(p))
			members_greet(p);
	l->news = false;
	if (l->give_up_ns && clock_mono_ns() > l->give_up_ns) {
		l->give_up_ns = 0;
		tracked_each(n, give_up, l);
	}
}
