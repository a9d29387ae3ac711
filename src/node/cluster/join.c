/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Joining: both ends of a connection of kind J.
 * A courier stands between them and the network (keys/carry.h), so JOIN_GRANT lacks the cluster's key here.
 * Promise: a joiner stores nothing that does not have the
 * fingerprint of its token.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include "address.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/sock.h"
#include "node/core/config.h"
#include "conns.h"
#include "gossip.h"
#include "join.h"
#include "node/core/json.h"
#include "members.h"
#include "peers.h"
#include "reach.h"
#include "state.h"
#include "link/joining.h"
#include "link/token_text.h"
#include "node/core/key_monitor.h"
#include "node/core/planner.h"

/* What a node that has joined finds out of so many others, for so long at most. */
#define LOOK_MAX 32
#define LOOK_NS (4 * NSEC_PER_SEC)
#define DEAD_NS (NSEC_PER_SEC / 2)
#define LOOK_EVERY_NS (20 * NSEC_PER_MSEC)
#define ARRIVAL_NS (3 * NSEC_PER_SEC) /* from a joiner's key to its greeting; a silent node is dead only later */

struct join { /* one connection of kind J, or our own attempt */
	struct node *node;
	bool member;
	uint64_t ticket; /* of the courier */
	bool granted; /* member: to the node `name` */
	/* joiner */
	struct request *req;
	struct token_text token;
	unsigned address; /* that is tried now */
	struct conn *conn;
	uint64_t dialled_ns;
	char name[NODE_NAME_MAX + 1], own_address[ADDRESS_MAX]; /* "": that by which the cluster is reached */
	struct address_wish wish;
	uint16_t port;
	/* once it is a member */
	json_t *nodes; /* names of the others */
	struct loop_watch *timer;
	uint64_t since_ns;
};

/* ---- the member ---------------------------------------------------------------------------------------------- */

/* Gives the connection to a courier, and goes on by the socket of that. */
static int begin_carried(struct conn *c, const struct buf *request, struct err *e)
{
	struct key_answer answer;
	int64_t r = key_monitor_ask(c->node, request, c->fd, &answer, e);

	if (r < 0)
		return (int)r;
	c->join->ticket = (uint64_t)r;
	r = conn_replace_socket(c, answer.fd, e);
	if (r == 0)
		r = link_new_joining(&c->link, c->fd, c->join->member, c->id, nullptr, e);
	if (r < 0)
		return (int)r;
	c->fd = -1;
	c->state = CONN_TLS;
	return conn_prolong(c, JOINING_NS, e); /* the courier ends sooner if the token is not proved */
}

/* An unknown token is answered like a wrong one: by silence and the end. */
int join_accept(struct conn *c, struct err *e)
{
	c->join = calloc(1, sizeof(*c->join));
	if (!c->join)
		return err_set(e, -ENOMEM, "out of memory");
	*c->join = (struct join){.node = c->node, .member = true, .conn = c};
	return begin_carried(c, NODE_FRAME(c->node, keys_accept, &(struct wire_keys_accept){c->id}), e);
}

static int refuse_join(struct conn *c, unsigned reason, const char *sentence, struct err *e)
{
	struct wire_join_refuse m = {.reason = reason, .sentence = wire_str(sentence)};
	int r = wire_join_refuse_encode(&m, link_out(c->link));

	log_some(LOG_INFO_, "a node may not join: %s", sentence);
	return r < 0 ? err_set(e, r, "no answer can be sent") : 0;
}

static int grant_join(struct conn *c, struct err *e)
{
	struct node *n = c->node;
	const struct keys_pair *ca = keys_cluster(n->keys);
	const struct policy_node *window[POLICY_WINDOW_MAX];
	unsigned i, k = policy_freshest(n, window, POLICY_WINDOW_MAX);
	_cleanup_free_ struct wire_node_entry *entries = calloc(k ? k : 1, sizeof(*entries));
	struct wire_join_grant m = {.ca_cert = wire_str(ca->cert), .nodes = {.items = entries, .count = k}};
	int r;

	if (!entries)
		return err_set(e, -ENOMEM, "out of memory");
	for (i = 0; i < k; i++)
		policy_to_wire(window[i], &entries[i]);
	r = wire_join_grant_encode(&m, link_out(c->link));
	return r < 0 ? err_set(e, r, "no answer can be sent") : 0;
}

static bool has_left(const struct node *n, const char *name)
{
	const struct peer *p = peer_find(n, name);

	return p && p->left;
}

/* It has been let in, and has not greeted yet. */
static bool is_arriving(const struct node *n, const char *name)
{
	for (const struct conn *c = n->conns; c; c = c->next)
		if (c->join && c->join->granted && !strcmp(c->join->name, name))
			return true;
	return members_joined_within(n, name, ARRIVAL_NS);
}

/* Is the name that of a living node? One that has died may come back with new keys. */
static bool name_taken(const struct node *n, const char *name)
{
	const struct peer *p = peer_find(n, name);
	struct policy_node_view v;

	if (!strcmp(name, n->name) || (p && peer_connected(p)))
		return true;
	if (policy_node_find(n->policy, name, &v) && v.health != POLICY_DEAD && !has_left(n, name))
		return true;
	return is_arriving(n, name);
}

static int on_request(struct conn *c, const struct wire_join_request *m, struct err *e)
{
	struct node *n = c->node;
	struct err why = {0};
	struct wire_list list = m->self;
	struct wire_node_entry self;
	char name[NODE_NAME_MAX + 1], text[ERR_TEXT_MAX];

	if (m->protocol != WIRE_PROTOCOL) {
		(void)snprintf(text, sizeof(text), "the cluster speaks protocol %d, this node %u", WIRE_PROTOCOL,
			       m->protocol);
		return refuse_join(c, REASON_NODE_VERSION, text, e);
	}
	if (!wire_node_entry_next(&list, &self))
		return err_reason(e, REASON_PROTOCOL, -EPROTO, "a node without a name wants to join");
	wire_str_copy(name, sizeof(name), self.name);
	if (!config_name_ok(name))
		return refuse_join(c, REASON_PROTOCOL, "this is no name for a node", e);
	if (name_taken(n, name)) {
		(void)snprintf(text, sizeof(text),
			       "the cluster has a node named %s already; join with another name, by --name", name);
		return refuse_join(c, REASON_BUSY, text, e);
	}
	if (key_monitor_ask(n, NODE_FRAME(n, keys_grant, &(struct wire_keys_grant){c->join->ticket}), -1, nullptr,
			    &why) < 0)
		return refuse_join(c, why.reason, why.text, e);
	if (fault_point(FAULT_JOIN_GRANT_SEND) < 0)
		return err_reason(e, REASON_FAULT, -EIO, "fault point join-grant-send");
	log_info("node %s joins", name);
	if (policy_node_find(n->policy, name, &(struct policy_node_view){0}) && !has_left(n, name))
		log_warn("it takes the place of a node %s that does not answer, which is removed", name);
	memcpy(c->join->name, name, sizeof(name));
	c->join->granted = true;
	return grant_join(c, e);
}

/* From now on this key may show itself as that node. */
static int on_key(struct conn *c, const struct wire_join_key *m, struct err *e)
{
	if (!c->join->granted || m->key.len != KEYS_PUBLIC_SIZE)
		return err_reason(e, REASON_PROTOCOL, -EPROTO, "a key came that was not asked for");
	members_join(c->node, c->join->name, m->key.data);
	return 0;
}

/* ---- the joiner ---------------------------------------------------------------------------------------------- */

static void joiner_free(struct join *j)
{
	j->node->joining = nullptr;
	loop_remove(j->timer);
	json_decref(j->nodes);
	explicit_bzero(j->token.secret, sizeof(j->token.secret));
	free(j);
}

static void joiner_end(struct join *j, const struct err *e)
{
	struct request *req = take_ptr(j->req);

	joiner_free(j);
	if (!req)
		return;
	req->gone = nullptr;
	req_refuse_err(req, e);
}

/* Opens the connection to the next address. */
static int joiner_dial(struct join *j, struct err *e)
{
	j->conn = conn_dial(j->node, j->token.addresses[j->address], j->token.port, e);
	if (!j->conn)
		return e->code;
	j->dialled_ns = clock_mono_ns();
	j->conn->join = j;
	j->conn->id = j->token.id;
	return 0;
}

int join_begin(struct conn *c, struct err *e)
{
	struct join *j = c->join;
	const struct wire_keys_dial m = {.id = c->id, .secret = {j->token.secret, sizeof(j->token.secret)}};

	if (!*j->own_address && (address_towards(c->fd, j->own_address) < 0 || address_is_loopback(j->own_address)))
		address_find(j->own_address); /* over a tunnel, or on one machine */
	return begin_carried(c, NODE_FRAME(c->node, keys_dial, &m), e);
}

int join_greet(struct conn *c, struct err *e)
{
	struct join *j = c->join;
	struct wire_node_entry self;
	struct wire_join_request m = {.protocol = WIRE_PROTOCOL, .self = {.items = &self, .count = 1}};
	int r;

	if (j->member)
		return 0;
	policy_to_wire(policy_self(j->node->policy), &self);
	self.name = wire_str(j->name);
	self.address = wire_str(j->own_address);
	self.port = j->port;
	r = wire_join_request_encode(&m, link_out(c->link));
	return r < 0 ? err_set(e, r, "no request can be sent") : 0;
}

static void time_text(char buf[static 32], int64_t seconds)
{
	time_t t = (time_t)seconds;
	struct tm tm;

	if (!localtime_r(&t, &tm) || !strftime(buf, 32, "%Y-%m-%d %H:%M", &tm))
		(void)snprintf(buf, 32, "?");
}

/* Whether a token has expired is for the node to say that made it: our clock may be wrong. */
static void token_unknown(const struct join *j, struct err *e)
{
	char until[32], now[32];

	time_text(until, j->token.expires);
	time_text(now, token_now());
	(void)err_reason(e, REASON_NODE_KEY, -EKEYREJECTED,
			 "%s does not know the token: it has been used, has expired, or its daemon was restarted "
			 "since, or it was withdrawn. "
			 "It served until %s, and the clock of this machine says %s",
			 j->token.addresses[j->address], until, now);
}

/* The connection of an attempt has ended without an answer: the next address, or the end. */
void join_conn_failed(struct conn *c, const struct err *e)
{
	struct join *j = take_ptr(c->join);
	bool secret = c->state >= CONN_TLS;
	struct err why = {0};

	if (j->member) {
		free(j);
		return;
	}
	j->conn = nullptr;
	if (j->nodes) /* it has served */
		return;
	while (!secret && ++j->address < j->token.n_addresses)
		if (joiner_dial(j, &why) == 0)
			return;
	if (e->reason == REASON_NODE_VERSION)
		why = *e;
	else if (secret && (e->code == -ETIMEDOUT || clock_mono_ns() > j->dialled_ns + CONN_HANDSHAKE_NS))
		/* Who does not know a token ends the connection at once. */
		(void)err_reason(&why, REASON_NODE_UNREACHABLE, -ETIMEDOUT,
				 "%s has not answered in time; it may be busy: try again with a new token",
				 j->token.addresses[j->address]);
	else if (secret)
		token_unknown(j, &why);
	else
		(void)err_reason(&why, REASON_NODE_UNREACHABLE, e->code,
				 "%s port %u, which the token names, cannot be reached: %s. If that node has another "
				 "address, run godwit node address ADDRESS there, and make a new token",
				 j->token.addresses[0], j->token.port, e->text);
	joiner_end(j, &why);
}

void join_conn_freed(struct conn *c)
{
	struct join *j = take_ptr(c->join);

	if (j->member)
		free(j);
	else
		j->conn = nullptr;
}

/* Makes this node a member with what was granted. */
static int become_member(struct join *j, const struct wire_join_grant *m, struct err *e)
{
	struct node *n = j->node;
	const struct wire_keys_join join = {.ticket = j->ticket, .name = wire_str(j->name), .ca_cert = m->ca_cert};
	_cleanup_free_ char *cert = strndup((const char *)m->ca_cert.data, m->ca_cert.len);
	char fingerprint[KEYS_FINGERPRINT_SIZE];
	int r = cert ? keys_fingerprint_of(cert, fingerprint, e) : err_set(e, -ENOMEM, "out of memory");

	if (r == 0 && strcmp(fingerprint, j->token.fingerprint) != 0)
		r = err_reason(e, REASON_NODE_KEY, -EKEYREJECTED,
			       "the key of the cluster is not the one that the token names; do not trust %s",
			       j->token.addresses[j->address]);
	if (r == 0 && fault_point(FAULT_JOIN_GRANTED) < 0)
		r = err_reason(e, REASON_FAULT, -EIO, "fault point join-granted");
	if (r == 0)
		r = (int)key_monitor_ask(n, NODE_FRAME(n, keys_join, &join), -1, nullptr, e);
	if (r < 0)
		return r;
	(void)snprintf(n->name, sizeof(n->name), "%s", j->name);
	(void)snprintf(n->address, sizeof(n->address), "%s", j->own_address);
	memcpy(n->given, j->wish.given, sizeof(n->given));
	n->given_far = j->wish.far;
	n->port = j->port;
	return n->hooks->cluster_joined(n, e);
}

static void joiner_tell(struct join *j)
{
	struct request *req = take_ptr(j->req);
	struct node *n = j->node;
	json_t *warnings = address_warnings(n, &j->wish);

	reach_warn(n, warnings);
	if (req) {
		req->gone = nullptr;
		req_reply(req, json_pack("{s:s, s:s, s:i, s:s, s:O, s:O}", "name", n->name, "address", n->address,
					 "port", n->port, "fingerprint", keys_fingerprint(n->keys), "nodes", j->nodes,
					 "warnings", warnings));
	}
	json_decref(warnings);
	joiner_free(j);
}

/* It is a member; what will not work is found out before its administrator is told. */
static void joiner_look(void *arg)
{
	struct join *j = arg;
	struct node *n = j->node;
	uint64_t now = clock_mono_ns();
	bool settled = true;
	struct peer *p;

	j->timer = nullptr;
	for (p = n->peers; p; p = p->next) {
		if (peer_connected(p) && p->reach.asked_ns < j->since_ns)
			reach_ask(p);
		else if (!peer_connected(p) && now > j->since_ns + DEAD_NS)
			continue; /* one that has ended */
		settled &= reach_settled(p, j->since_ns);
	}
	if (!settled && now < j->since_ns + LOOK_NS)
		j->timer = loop_add_timer(n->loop, now + LOOK_EVERY_NS, joiner_look, j);
	if (!j->timer)
		joiner_tell(j);
}

/* The member has closed the connection when it has noted our key; until then it might turn us away. */
static void joiner_greet(void *arg)
{
	struct join *j = arg;
	struct node *n = j->node;

	j->timer = j->conn ? loop_add_timer(n->loop, clock_mono_ns() + NSEC_PER_MSEC, joiner_greet, j) : nullptr;
	if (j->timer)
		return;
	if (j->conn)
		conn_free(j->conn);
	j->since_ns = clock_mono_ns();
	for (struct peer *p = n->peers; p; p = p->next)
		peer_ping(p);
	joiner_look(j);
}

static int on_grant(struct conn *c, const struct wire_join_grant *m, struct err *e)
{
	struct join *j = take_ptr(c->join);
	struct node *n = j->node;
	struct wire_list list = m->nodes;
	struct wire_join_key key;
	struct wire_node_entry one;
	char name[NODE_NAME_MAX + 1], address[NODE_NAME_MAX + 1];
	struct err why = {0};
	bool tells_key;

	j->conn = nullptr;
	if (become_member(j, m, &why) < 0) {
		joiner_end(j, &why);
		return err_set(e, -EPIPE, "done");
	}
	log_info("joined the cluster %.16s as %s", keys_fingerprint(n->keys), n->name);
	key.key = (struct wire_bytes){keys_public(n->keys), KEYS_PUBLIC_SIZE};
	tells_key = wire_join_key_encode(&key, link_out(c->link)) == 0;
	j->nodes = json_array();
	while (wire_node_entry_next(&list, &one)) {
		wire_str_copy(name, sizeof(name), one.name);
		wire_str_copy(address, sizeof(address), one.address);
		(void)json_array_append_new(j->nodes, json_string(name));
		policy_entry(n, &one, nullptr);
		if (json_array_size(j->nodes) <= LOOK_MAX)
			(void)peer_get(n, name, address, one.port);
	}
	state_save_peers(n);
	j->timer = tells_key ? loop_add_timer(n->loop, clock_mono_ns(), joiner_greet, j) : nullptr;
	if (!j->timer) {
		joiner_greet(j);
		return err_set(e, -EPIPE, "done"); /* the connection has served */
	}
	j->conn = c;
	c->join = j;
	return 0;
}

static int on_refuse(struct conn *c, const struct wire_join_refuse *m, struct err *e)
{
	struct join *j = take_ptr(c->join);
	struct err why = {0};

	(void)err_reason(&why, m->reason ? m->reason : REASON_INTERNAL, -ECONNREFUSED, "refused");
	wire_str_copy(why.text, sizeof(why.text), m->sentence);
	joiner_end(j, &why);
	return err_set(e, -EPIPE, "done");
}

int join_frame(struct conn *c, const struct wire_header *h, const uint8_t *body, struct err *e)
{
	union {
		struct wire_join_request request;
		struct wire_join_grant grant;
		struct wire_join_refuse refuse;
		struct wire_join_key key;
	} m;

	if (c->join->nodes)
		return err_set(e, -EPIPE, "done");
	if (c->join->member && h->type == WIRE_JOIN_REQUEST &&
	    wire_join_request_decode(&m.request, body, h->length) == 0)
		return on_request(c, &m.request, e);
	if (c->join->member && h->type == WIRE_JOIN_KEY && wire_join_key_decode(&m.key, body, h->length) == 0)
		return on_key(c, &m.key, e);
	if (!c->join->member && h->type == WIRE_JOIN_GRANT && wire_join_grant_decode(&m.grant, body, h->length) == 0)
		return on_grant(c, &m.grant, e);
	if (!c->join->member && h->type == WIRE_JOIN_REFUSE && wire_join_refuse_decode(&m.refuse, body, h->length) == 0)
		return on_refuse(c, &m.refuse, e);
	return err_reason(e, REASON_PROTOCOL, -EPROTO, "%s is not expected while joining", wire_type_name(h->type));
}

static void joiner_gone(struct request *req, void *arg)
{
	((struct join *)arg)->req = nullptr; /* it joins all the same; Nodes tells */
	req_reply(req, nullptr);
}

/* A join that fails later has used up the token. */
static int try_port(const struct join *j, struct err *e)
{
	_cleanup_close_ int fd = sock_listen_tcp(j->node->cfg.listen, j->port, e);

	return fd < 0 ? fd : 0;
}

void join_start(struct node *n, struct request *req, const char *token, const char *name,
		const struct address_wish *wish, uint16_t port)
{
	const char *configured = address_configured(n);
	struct err e = {0};
	struct join *j;

	if (n->joining) {
		req_refuse(req, REASON_BUSY, "this node is joining already");
		return;
	}
	j = calloc(1, sizeof(*j));
	if (!j || token_decode(token, &j->token, &e) < 0) {
		req_refuse_err(req, &e);
		free(j);
		return;
	}
	j->node = n;
	j->req = req;
	(void)snprintf(j->name, sizeof(j->name), "%s", *name ? name : n->name);
	j->wish = *wish;
	(void)snprintf(j->own_address, sizeof(j->own_address), "%s",
		       *wish->given || !configured ? wish->given : configured);
	j->port = port ? port : n->port;
	req->gone = joiner_gone;
	req->gone_arg = j;
	n->joining = j;
	if (try_port(j, &e) < 0) {
		joiner_end(j, &e);
	} else if (joiner_dial(j, &e) < 0) {
		e.reason = REASON_NODE_UNREACHABLE;
		joiner_end(j, &e);
	}
}

void join_free(struct node *n)
{
	if (!n->joining)
		return;
	if (n->joining->conn)
		n->joining->conn->join = nullptr;
	joiner_free(n->joining);
}
