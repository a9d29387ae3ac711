/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemons of other nodes: their records, their greetings, and whether they can be reached.
 * Promise: what a peer sends ends at worst its own connection. The parts that waited for a peer are told when it fails.
 * Must not: call a hook or the planner from within peer_send().
 *
 * Each side may open one connection, so two nodes may have two between them. Messages go out on our own, or else on the
 * peer's.
 */
#include "node/core/config.h"
#include "conns.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include "absent.h"
#include "address.h"
#include "gossip.h"
#include "base/log.h"
#include "lookup.h"
#include "members.h"
#include "peers.h"
#include "node/core/random.h"
#include "reach.h"
#include "node/core/planner.h"

#define PEERS_MAX 4096
#define WAITING_MAX (1U << 20) /* So many bytes of messages may wait for a connection. */
#define PING_EVERY_NS (5 * NSEC_PER_SEC)
#define RTT_EVERY_NS (60 * NSEC_PER_SEC) /* A peer that keeps sending is pinged only to measure the round trip. */
#define SILENT_NS (12 * NSEC_PER_SEC)
#define MOVED_NS (3 * NSEC_PER_SEC)
#define BACKOFF_NS (NSEC_PER_SEC / 2)
#define BACKOFF_MAX_NS (30 * NSEC_PER_SEC)
#define LOOKUP_FROM 3 /* After so many failures, the peer's name is resolved, too. */
/* The lookup starts so long before the backoff ends, or gossip might use each attempt for the old address. */
#define LOOKUP_AHEAD_NS (2 * NSEC_PER_SEC)

static const char *const trouble_words[] = {"up", "unreachable", "version", "key"};

static_assert(ARRAY_SIZE(trouble_words) == PEER_TROUBLE__MAX, "each trouble has a word");

const char *peer_trouble_word(enum peer_trouble t)
{
	return trouble_words[t];
}

int conn_other_version(const struct node *n, const char *name, unsigned theirs, struct err *e)
{
	const char *older = theirs < WIRE_PROTOCOL ? name : n->name, *newer = theirs < WIRE_PROTOCOL ? n->name : name;

	return err_reason(e, REASON_NODE_VERSION, -EPROTONOSUPPORT,
			  "%s speaks version %u of the protocol and %s version %u, so they exchange nothing. Upgrade "
			  "%s, for example by \"godwit enrol %s\" on %s",
			  name, theirs, n->name, WIRE_PROTOCOL, older, older, newer);
}

int conn_other_key(const char *name, struct err *e)
{
	return err_reason(
	    e, REASON_NODE_KEY, -EKEYREJECTED,
	    "%s does not belong to this cluster: godwit leave there, then godwit join with a token from here", name);
}

/* Notes why a peer cannot be used, and tells all parts that waited for it. */
void peer_failed(struct peer *p, enum peer_trouble trouble, const struct err *e)
{
	struct node *n = p->node;
	struct policy_event ev = {.type = POLICY_EV_PEER_FAILED, .now_ns = clock_mono_ns()};
	uint64_t wait = BACKOFF_NS << (p->failures < 6 ? p->failures : 6);
	struct err told = *e;

	if (p->trouble != trouble)
		log_info("node %s: %s", p->name, e->text);
	p->trouble = trouble;
	p->error = e->code;
	p->failures++;
	p->not_before_ns = clock_mono_ns() + (wait < BACKOFF_MAX_NS ? wait : BACKOFF_MAX_NS);
	(void)snprintf(p->sentence, sizeof(p->sentence), "%s", e->text);
	buf_release(&p->waiting);
	(void)snprintf(ev.peer.name, sizeof(ev.peer.name), "%s", p->name);
	if (trouble == PEER_UNREACHABLE)
		(void)err_prefix(&told, "%s cannot be reached", p->name);
	n->hooks->peer_lost(p, &told);
	(void)policy_event(n, &ev, nullptr);
}

static int append_frame(struct buf *out, const struct buf *frame, struct err *e)
{
	int r = buf_append(out, buf_head(frame), frame->len);

	return r < 0 ? err_set(e, r, "too much waits to be sent") : 0;
}

/* ---- peers ------------------------------------------------------------------------------------------------------ */

struct peer *peer_find(const struct node *n, const char *name)
{
	struct peer *p;

	for (p = n->peers; p && strcmp(p->name, name) != 0; p = p->next)
		;
	return p;
}

struct peer *peer_get(struct node *n, const char *name, const char *address, uint16_t port)
{
	struct peer *p = peer_find(n, name);

	if (!config_name_ok(name) || !strcmp(name, n->name))
		return nullptr;
	if (!p && n->n_peers < PEERS_MAX) {
		p = calloc(1, sizeof(*p));
		if (!p)
			return nullptr;
		*p = (struct peer){.next = n->peers, .node = n};
		(void)snprintf(p->name, sizeof(p->name), "%s", name);
		buf_init(&p->waiting, WAITING_MAX);
		n->peers = p;
		n->n_peers++;
	}
	if (p && *address && port && (strcmp(p->address, address) != 0 || p->port != port)) {
		if (p->port)
			n->hooks->address_changed(n);
		(void)snprintf(p->address, sizeof(p->address), "%s", address);
		p->port = port;
		p->not_before_ns = 0; /* Failures at the old address say nothing about the new one. */
		p->moved_ns = clock_mono_ns();
		reach_anew(p);
	}
	return p;
}

void peer_drop(struct peer *p)
{
	struct node *n = p->node;
	struct peer **q;

	for (q = &n->peers; *q != p; q = &(*q)->next)
		assert(*q);
	*q = p->next;
	n->n_peers--;
	if (p->out)
		conn_free(p->out);
	if (p->in)
		conn_free(p->in);
	if (p->reach.probe)
		conn_free(p->reach.probe);
	buf_release(&p->waiting);
	free(p);
}

static struct conn *open_conn(const struct peer *p)
{
	if (p->out && p->out->state == CONN_OPEN)
		return p->out;
	return p->in && p->in->state == CONN_OPEN ? p->in : nullptr;
}

static unsigned reason_of_trouble(enum peer_trouble trouble)
{
	if (trouble == PEER_VERSION)
		return REASON_NODE_VERSION;
	return trouble == PEER_KEY ? REASON_NODE_KEY : REASON_NODE_UNREACHABLE;
}

bool peer_connected(const struct peer *p)
{
	return open_conn(p);
}

static int dial_peer(struct peer *p, const char *address, struct err *e)
{
	assert(!p->out);
	p->out = conn_dial(p->node, address, p->port, e);
	if (!p->out)
		return e->code;
	p->out->peer = p;
	return 0;
}

int peer_send(struct peer *p, const struct buf *frame, struct err *e)
{
	struct conn *c = open_conn(p);
	struct err unused;

	e = e ? e : &unused;
	if (!frame)
		return err_reason(e, REASON_INTERNAL, -EMSGSIZE, "a message to %s does not fit", p->name);
	if (c) {
		/* A broken connection is found by its event, so that nothing is reported from within here. */
		if (append_frame(link_out(c->link), frame, e) < 0)
			return e->code;
		(void)!conn_flush(c, nullptr);
		return 0;
	}
	if (!p->out && clock_mono_ns() < p->not_before_ns)
		return err_reason(e, reason_of_trouble(p->trouble), -EHOSTUNREACH, "%s cannot be reached: %s", p->name,
				  p->sentence);
	if (append_frame(&p->waiting, frame, e) < 0)
		return e->code;
	if (p->out)
		return 0;
	if (dial_peer(p, p->address, e) == 0)
		return 0;
	buf_clear(&p->waiting);
	p->trouble = PEER_UNREACHABLE;
	p->error = e->code;
	(void)snprintf(p->sentence, sizeof(p->sentence), "%s", e->text);
	e->reason = REASON_NODE_UNREACHABLE;
	return e->code;
}

void peer_ping(struct peer *p)
{
	struct wire_peer_ping m = {.id = random_id(), .time_ns = clock_real_ns()};

	p->not_before_ns = 0;
	p->ping_ns = clock_mono_ns();
	p->ping_id = m.id;
	(void)!peer_send(p, NODE_FRAME(p->node, peer_ping, &m), nullptr);
}

/* ---- messages --------------------------------------------------------------------------------------------------- */

static int on_turned_away(struct conn *c, const struct wire_peer_hello *m, struct err *e)
{
	const char *name = link_peer_name(c->link);

	if (c->peer && !strcmp(c->peer->name, name))
		c->peer->turned_away_ns = clock_mono_ns();
	if (wire_str_equal(m->cluster, CONN_UNVOUCHED))
		return err_reason(e, REASON_NODE_KEY, -EKEYREJECTED,
				  "%s has not heard that this node has joined: start a node that knows both, or godwit "
				  "leave here, then godwit join with a token from there",
				  name);
	return err_reason(
	    e, REASON_NODE_KEY, -EKEYREJECTED,
	    "%s says that this node was removed from the cluster: godwit leave here, then godwit join with a new token",
	    name);
}

/* A greeting binds the connection to a peer. */
static int on_hello(struct conn *c, const struct wire_peer_hello *m, struct err *e)
{
	struct node *n = c->node;
	struct wire_list list = m->self;
	struct wire_node_entry self;
	char name[NODE_NAME_MAX + 1], address[NODE_NAME_MAX + 1];
	struct err moved = {0};
	bool elsewhere;
	struct peer *p;

	if (m->protocol != WIRE_PROTOCOL)
		return conn_other_version(n, link_peer_name(c->link), m->protocol, e);
	if (wire_str_equal(m->cluster, CONN_REMOVED) || wire_str_equal(m->cluster, CONN_UNVOUCHED))
		return on_turned_away(c, m, e);
	if (!wire_str_equal(m->cluster, keys_fingerprint(n->keys)))
		return conn_other_key(link_peer_name(c->link), e);
	if (!wire_node_entry_next(&list, &self) || !wire_str_equal(self.name, link_peer_name(c->link)))
		return err_reason(e, REASON_PROTOCOL, -EPROTO, "%s gives another name than its certificate",
				  link_peer_name(c->link));
	wire_str_copy(name, sizeof(name), self.name);
	wire_str_copy(address, sizeof(address), self.address);
	if (!strcmp(name, n->name))
		return err_reason(e, REASON_NODE_UNREACHABLE, -EADDRINUSE,
				  "%s, which is this node itself, answers there", name);
	if (c->peer && strcmp(c->peer->name, name) != 0)
		return err_reason(e, REASON_PROTOCOL, -EADDRINUSE, "%s answers where %s should", name, c->peer->name);
	p = c->peer ? c->peer : peer_find(n, name);
	elsewhere = p && strcmp(p->address, address) != 0;
	p = peer_get(n, name, address, self.port);
	if (!p)
		return err_reason(e, REASON_PROTOCOL, -EPROTO, "%s is no name for another node", name);
	(void)err_reason(&moved, REASON_NODE_UNREACHABLE, -ENETRESET, "%s has got another address; try again", name);
	while (elsewhere && !c->peer && (p->out || p->in))
		conn_fail(p->out ? p->out : p->in, &moved); /* The connection leads to the old address. */
	if (!c->peer && p->in)
		conn_free(p->in); /* The peer has opened a newer connection. */
	if (!c->peer)
		p->in = c;
	if (!peer_connected(p))
		reach_anew(p); /* The peer has been away, and may have changed. */
	c->peer = p;
	c->state = CONN_OPEN;
	loop_remove(take_ptr(c->deadline));
	p->heard_ns = clock_mono_ns();
	p->ping_id = 0;
	p->left = false;
	if (p->trouble != PEER_FINE)
		log_info("node %s is reached again", p->name);
	p->trouble = PEER_FINE;
	p->failures = 0;
	p->sentence[0] = '\0';
	wire_str_copy(p->version, sizeof(p->version), self.version);
	if (p->waiting.len > 0 && append_frame(link_out(c->link), &p->waiting, e) < 0)
		return e->code;
	buf_release(&p->waiting);
	if (!c->came)
		reach_found(p, nullptr);
	conn_has_met(c, nullptr);
	members_greet(p);
	policy_entry(n, &self, p->name);
	return 0;
}

uint64_t peer_trip_ns(const struct peer *p)
{
	const struct conn *c = open_conn(p);

	return c ? link_trip_ns(c->link) : 0;
}

void peer_pinged(struct peer *p, const struct wire_peer_ping *m)
{
	struct wire_peer_pong a = {.id = m->id, .time_ns = clock_real_ns()};

	(void)!peer_send(p, NODE_FRAME(p->node, peer_pong, &a), nullptr);
}

void peer_ponged(struct peer *p, const struct wire_peer_pong *m)
{
	uint64_t now = clock_mono_ns();

	if (!m->id || m->id != p->ping_id)
		return;
	p->ping_id = 0;
	p->pong_ns = now;
	p->rtt_ns = now - p->ping_ns;
	p->skew_ns = (int64_t)(m->time_ns + p->rtt_ns / 2 - clock_real_ns());
}

void peer_has_left(struct peer *p)
{
	struct policy_event ev = {.type = POLICY_EV_PEER_LEFT, .now_ns = clock_mono_ns()};

	log_info("node %s leaves the cluster", p->name);
	p->left = true;
	p->node->hooks->peer_left(p->node);
	(void)snprintf(ev.peer.name, sizeof(ev.peer.name), "%s", p->name);
	(void)policy_event(p->node, &ev, nullptr);
}

int peers_frame(struct conn *c, const struct wire_header *h, const uint8_t *body, struct err *e)
{
	struct node *n = c->node;
	struct peer *p = c->peer;

	if (h->type == WIRE_PEER_HELLO && c->state != CONN_OPEN) {
		struct wire_peer_hello m;

		if (wire_peer_hello_decode(&m, body, h->length) < 0)
			return err_reason(e, REASON_PROTOCOL, -EPROTO, "a damaged greeting came");
		return on_hello(c, &m, e);
	}
	if (c->state != CONN_OPEN)
		return err_reason(e, REASON_PROTOCOL, -EPROTO, "%s came before the greeting", wire_type_name(h->type));
	p->heard_ns = clock_mono_ns();
	return n->hooks->peer_message(p, link_peer_key(c->link), h, body, e);
}

void peers_close(struct node *n)
{
	loop_remove(take_ptr(n->listen_watch));
	if (n->listen_fd >= 0)
		(void)close(take_fd(&n->listen_fd));
	while (n->conns)
		conn_free(n->conns);
	while (n->peers)
		peer_drop(n->peers);
	absent_free(n);
}

/* Ends a peer's connections because it has fallen silent. */
static void drop_silent(struct node *n, const char *name)
{
	struct err e = {0};
	struct peer *p;

	(void)err_reason(&e, REASON_NODE_UNREACHABLE, -ETIMEDOUT, "%s has fallen silent", name);
	while ((p = peer_find(n, name)) && (p->out || p->in))
		conn_fail(p->in ? p->in : p->out, &e);
}

/* Returns the failed peer whose backoff has been over for longest. Gossip would pick it only by chance, which may take
 * minutes, although its fault may have been fixed. */
static struct peer *to_try(const struct node *n, uint64_t now)
{
	struct peer *p, *best = nullptr;

	for (p = n->peers; p; p = p->next) {
		bool has_failed = p->trouble != PEER_FINE && !p->out && !p->in;
		bool is_due = !p->left && p->port && now >= p->not_before_ns;

		if (has_failed && is_due && (!best || p->not_before_ns < best->not_before_ns))
			best = p;
	}
	return best;
}

/* Before every second attempt, the peer's name is resolved, since its address may have changed. */
static bool ask_name(struct peer *p, uint64_t now)
{
	if (p->failures < LOOKUP_FROM || p->failures % 2 == 0 || address_is_loopback(p->address) ||
	    !lookup_start(p->node, p->name))
		return false;
	p->not_before_ns = now + BACKOFF_MAX_NS; /* The answer comes earlier. */
	return true;
}

static void try_at(struct peer *p, const char *address)
{
	struct err e = {0};

	if (dial_peer(p, address, &e) < 0)
		peer_failed(p, PEER_UNREACHABLE, &e);
}

/* If this node has got a peer's address, the two may have swapped addresses. */
static const char *likely_address(const struct peer *p)
{
	const struct node *n = p->node;
	bool leads_here = p->port == n->port && !strcmp(p->address, n->address) && p->error == -EADDRINUSE;

	return *n->old_address && leads_here ? n->old_address : p->address;
}

/* Only one peer is tried each second, so that attempts to reach many silent nodes leave slots for incoming
 * connections. */
static void try_again(struct node *n, uint64_t now)
{
	char name[ADDRESS_MAX], found[ADDRESS_MAX];
	struct peer *p;

	if (!n->keys)
		return;
	if (lookup_ended(n, name, found)) {
		p = peer_find(n, name);
		if (p && !p->out && !p->in)
			try_at(p, *found && !address_is_loopback(found) ? found : likely_address(p));
		return;
	}
	p = to_try(n, now + LOOKUP_AHEAD_NS);
	if (p && !ask_name(p, now) && now >= p->not_before_ns)
		try_at(p, likely_address(p));
}

/* Returns a connection from an address that this machine has lost, on which nothing arrives any more. */
static struct conn *from_lost_address(const struct node *n)
{
	char own[ADDRESS_MAX];
	struct conn *c;

	for (c = n->conns; c; c = c->next)
		if (c->peer && c->state == CONN_OPEN && address_bound(link_fd(c->link), own) == 0 &&
		    address_kind(own) != ADDRESS_OWN)
			return c;
	return nullptr;
}

void peers_new_address(struct node *n)
{
	struct err e = {0};
	struct conn *c;
	struct peer *p;

	(void)err_reason(&e, REASON_NODE_UNREACHABLE, -ENETRESET, "this node has got another address");
	n->hooks->address_changed(n);
	while ((c = from_lost_address(n)))
		conn_fail(c, &e);
	for (p = n->peers; p; p = p->next) {
		reach_anew(p);
		if (!p->left && !peer_connected(p))
			peer_ping(p);
	}
}

/* After a peer has changed its address, an open connection may lead to the old one, so the timeout is shorter. */
static bool is_silent(const struct peer *p, uint64_t now)
{
	return now > p->heard_ns + SILENT_NS || (p->moved_ns > p->heard_ns && now > p->moved_ns + MOVED_NS);
}

static bool is_to_be_pinged(const struct peer *p, uint64_t now)
{
	bool is_quiet = now > p->heard_ns + PING_EVERY_NS || p->moved_ns > p->heard_ns;
	bool lacks_round_trip = !p->rtt_ns || now > p->ping_ns + RTT_EVERY_NS;

	return !p->ping_id && (is_quiet || lacks_round_trip);
}

void peers_step(struct node *n)
{
	uint64_t now = clock_mono_ns();
	char name[NODE_NAME_MAX + 1];
	struct peer *p, *next;

	for (p = n->peers; p; p = next) {
		next = p->next;
		if (p->left && !p->out && !p->in) {
			peer_drop(p);
		} else if (peer_connected(p) && is_to_be_pinged(p, now)) {
			peer_ping(p);
		} else if (peer_connected(p) && is_silent(p, now)) {
			memcpy(name, p->name, sizeof(name));
			drop_silent(n, name);
			return; /* Callbacks may have dropped any peer. The others have their turn in a second. */
		}
	}
	try_again(n, now);
	reach_second(n);
}
