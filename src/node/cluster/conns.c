/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Connections on the cluster's port, on which peers, joining nodes and shepherds arrive, and those that we open.
 * Promise: before TLS nothing is read but sixteen bytes; a connection that is not in order within three seconds is
 * closed; at most HALF_OPEN_MAX that have come wait for that, and no address keeps the others out; what comes ends at
 * worst its own connection. Must not: know what a message means.
 */
#include "conns.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>
#include "address.h"
#include "base/file.h"
#include "base/log.h"
#include "base/sock.h"
#include "lookup.h"
#include "members.h"
#include "peers.h"
#include "reach.h"
#include "node/core/planner.h"

#define HALF_OPEN_MAX 64

static void conn_event(void *arg, int fd, uint32_t events);
static void conn_late(void *arg);

/* ---- connections ------------------------------------------------------------------------------------------------ */

static bool is_probe(const struct conn *c)
{
	return c->peer && c->peer->reach.probe == c;
}

static void conn_detach(struct conn *c)
{
	if (c->peer && c->peer->out == c)
		c->peer->out = nullptr;
	if (c->peer && c->peer->in == c)
		c->peer->in = nullptr;
	if (is_probe(c))
		c->peer->reach.probe = nullptr;
	c->peer = nullptr;
}

void conn_free(struct conn *c)
{
	struct err gone = {0};
	struct conn **p;

	for (p = &c->node->conns; *p != c; p = &(*p)->next)
		;
	*p = c->next;
	conn_detach(c);
	if (c->join)
		join_conn_freed(c);
	if (c->submission)
		client_conn_freed(c);
	(void)err_set(&gone, -ECANCELED, "the daemon ends, or its node leaves the cluster");
	conn_has_met(c, &gone);
	lookup_cancel(c->lookup);
	loop_remove(c->watch);
	loop_remove(c->deadline);
	link_free(c->link);
	if (c->fd >= 0)
		(void)close(c->fd);
	free(c);
}

static struct conn *conn_add(struct node *n, enum conn_state state)
{
	struct conn *c = calloc(1, sizeof(*c));

	if (!c)
		return nullptr;
	*c = (struct conn){.next = n->conns, .node = n, .fd = -1, .state = state};
	n->conns = c;
	return c;
}

/* Takes the socket over, also when it fails. */
static int conn_watch(struct conn *c, int fd, uint32_t events, struct err *e)
{
	c->fd = fd;
	c->watch = loop_add_fd(c->node->loop, fd, events, conn_event, c);
	c->deadline = loop_add_timer(c->node->loop, clock_mono_ns() + CONN_HANDSHAKE_NS, conn_late, c);
	return c->watch && c->deadline ? 0 : err_set(e, -ENOMEM, "out of memory");
}

struct conn *conn_new(struct node *n, int fd, enum conn_state state, uint32_t events)
{
	struct conn *c = conn_add(n, state);

	if (!c)
		(void)close(fd);
	else if (conn_watch(c, fd, events, nullptr) < 0)
		conn_free(take_ptr(c));
	return c;
}

int conn_replace_socket(struct conn *c, int fd, struct err *e)
{
	loop_remove(take_ptr(c->watch));
	(void)close(c->fd);
	c->fd = fd;
	c->watch = loop_add_fd(c->node->loop, fd, EPOLLIN, conn_event, c);
	return c->watch ? 0 : err_set(e, -EMFILE, "the daemon has too many open files");
}

static void name_found(void *arg, int fd, const struct err *e)
{
	struct conn *c = arg;
	struct err why = *e;

	c->lookup = nullptr;
	c->state = CONN_DIAL;
	if (fd < 0 || conn_watch(c, fd, EPOLLOUT, &why) < 0)
		conn_fail(c, &why);
}

static int begin_dial(struct conn *c, const char *address, uint16_t port, struct err *e)
{
	int fd;

	if (c->state == CONN_NAME) {
		c->lookup = lookup_connect(c->node, address, port, name_found, c);
		return c->lookup ? 0 : err_set(e, -ENOMEM, "out of memory");
	}
	fd = sock_start_tcp(address, port, e);
	return fd < 0 ? fd : conn_watch(c, fd, EPOLLOUT, e);
}

struct conn *conn_dial(struct node *n, const char *address, uint16_t port, struct err *e)
{
	struct conn *c = conn_add(n, address_is_name(address) ? CONN_NAME : CONN_DIAL);

	if (!c)
		(void)err_set(e, -ENOMEM, "out of memory");
	else if (begin_dial(c, address, port, e) < 0)
		conn_free(take_ptr(c));
	return c;
}

static enum peer_trouble trouble_of(const struct err *e)
{
	return e->reason == REASON_NODE_VERSION                           ? PEER_VERSION
	       : e->reason == REASON_NODE_KEY || e->code == -EKEYREJECTED ? PEER_KEY
									  : PEER_UNREACHABLE;
}

/* Ends a connection. The peer has failed when no other one is left: an attempt to reach it that was begun before it has
 * reached us, and comes to nothing, is no news. */
void conn_fail(struct conn *c, const struct err *e)
{
	struct peer *p = c->peer;
	bool tried = p && !c->came && c->state != CONN_OPEN;
	struct err why = *e, too_large = {0};

	if (is_probe(c) && c->state == CONN_TLS && link_is_stuck(c->link)) {
		(void)err_set(&too_large, -EMSGSIZE,
			      "a large packet was lost again and again: the MTU may be too high");
		e = &too_large;
	}
	if (c->join)
		join_conn_failed(c, e);
	conn_has_met(c, e);
	conn_free(c);
	if (tried && trouble_of(e) == PEER_UNREACHABLE)
		reach_found(p, e);
	if (!p || peer_connected(p))
		return;
	if (!why.reason && why.code == -EKEYREJECTED)
		(void)conn_other_key(p->name, &why);
	else if (!why.reason)
		why.reason = REASON_NODE_UNREACHABLE;
	peer_failed(p, trouble_of(&why), &why);
}

static void conn_late(void *arg)
{
	struct conn *c = arg;
	struct err e = {0};

	c->deadline = nullptr;
	(void)err_set(&e, -ETIMEDOUT, "%s does not answer", c->peer ? c->peer->name : "the other end");
	conn_fail(c, &e);
}

int conn_prolong(struct conn *c, uint64_t ns, struct err *e)
{
	loop_remove(c->deadline);
	c->deadline = loop_add_timer(c->node->loop, clock_mono_ns() + ns, conn_late, c);
	return c->deadline ? 0 : err_set(e, -ENOMEM, "out of memory");
}

/* Sends what waits and sets the events; -errno: the connection is to be ended. */
int conn_flush(struct conn *c, struct err *e)
{
	int r = link_flush(c->link, e);

	if (r < 0 && r != -EAGAIN)
		return r;
	return loop_set_events(c->watch, link_events(c->link)) < 0 ? err_set(e, -ENOMEM, "out of memory") : 0;
}

/* ---- meeting ---------------------------------------------------------------------------------------------------- */

void conn_has_met(struct conn *c, const struct err *e)
{
	struct request *req = take_ptr(c->met);

	if (!req)
		return;
	req->gone = nullptr;
	if (e)
		req_refuse(req, e->reason ? e->reason : REASON_NODE_UNREACHABLE, "%s", e->text);
	else
		req_reply(req, json_pack("{s:s, s:s, s:i}", "node", c->peer->name, "address", c->peer->address, "port",
					 c->peer->port));
}

static void meet_gone(struct request *req, void *arg)
{
	((struct conn *)arg)->met = nullptr; /* they meet all the same */
	req_reply(req, nullptr);
}

void conn_meet(struct node *n, struct request *req, const char *address, uint16_t port)
{
	struct err e = {0};
	struct conn *c = conn_dial(n, address, port, &e);

	if (!c) {
		req_refuse(req, REASON_NODE_UNREACHABLE, "%s", e.text);
		return;
	}
	c->met = req;
	req->gone = meet_gone;
	req->gone_arg = c;
}

/* ---- handshakes ------------------------------------------------------------------------------------------------- */

static int send_hello(struct conn *c, struct err *e)
{
	struct node *n = c->node;
	const struct policy_node *window[1];
	struct wire_node_entry self;
	struct wire_peer_hello m = {.protocol = WIRE_PROTOCOL,
				    .cluster = wire_str(keys_fingerprint(n->keys)),
				    .self = {.items = &self, .count = 1}};
	int r;

	if (policy_freshest(n, window, 1) != 1) /* itself; so that it is news there, also when only the address is */
		return err_set(e, -EIO, "no greeting can be sent");
	policy_to_wire(window[0], &self);
	r = wire_peer_hello_encode(&m, link_out(c->link));
	return r < 0 ? err_set(e, r, "no greeting can be sent") : 0;
}

/* TCP is connected: the preamble goes out in clear, sixteen bytes that a fresh socket always takes. */
int conn_begin_client(struct conn *c, uint8_t kind, uint64_t id, struct err *e)
{
	struct wire_preamble p = {.version = WIRE_PROTOCOL, .kind = kind, .id = id};
	uint8_t bytes[WIRE_PREAMBLE_SIZE];
	int error = 0;
	socklen_t len = sizeof(error);

	if (getsockopt(c->fd, SOL_SOCKET, SO_ERROR, &error, &len) < 0 || error)
		return err_set(e, error ? -error : -EIO, "no connection: %s", strerror(error ? error : EIO));
	wire_preamble_encode(&p, bytes);
	if (send(c->fd, bytes, sizeof(bytes), MSG_NOSIGNAL) != sizeof(bytes))
		return err_set(e, -ECONNRESET, "the connection broke at once");
	return 0;
}

/* Then TCP goes on with smaller packets where large ones are lost, but later than a handshake may take: tcp(7). */
static bool tcp_finds_mtu(void)
{
	char text[8];

	return file_read_small("/proc/sys/net/ipv4/tcp_mtu_probing", text, sizeof(text)) > 0 && text[0] != '0';
}

/* Takes the fd of c into a TLS connection of a peer. */
static int begin_tls(struct conn *c, bool server, struct err *e)
{
	int r = link_new_cert(&c->link, c->fd, server, keys_identity(c->node->keys), e);

	if (r < 0)
		return r;
	c->fd = -1; /* the link's now */
	link_set_accept(c->link, WIRE_FROM_PEER);
	if (is_probe(c) && !tcp_finds_mtu())
		link_greet_at_length(c->link);
	c->state = CONN_TLS;
	return 0;
}

/* A node of another version is told which one this is; it says no more than a stranger finds out by trying. */
static void answer_version(const struct conn *c)
{
	const struct wire_preamble p = {.version = WIRE_PROTOCOL, .kind = WIRE_KIND_PEER};
	uint8_t bytes[WIRE_PREAMBLE_SIZE], rest[512];

	wire_preamble_encode(&p, bytes);
	(void)!send(c->fd, bytes, sizeof(bytes), MSG_NOSIGNAL | MSG_DONTWAIT);
	(void)shutdown(c->fd, SHUT_WR);
	(void)!recv(c->fd, rest, sizeof(rest), MSG_DONTWAIT); /* left unread, it would be answered with a reset */
}

/* The connection that we opened has failed before TLS stood: because the other end answered so? */
static int answered_version(const struct conn *c, struct err *e)
{
	struct wire_preamble p;
	uint8_t bytes[WIRE_PREAMBLE_SIZE];

	if (c->n_preamble || recv(link_fd(c->link), bytes, sizeof(bytes), MSG_PEEK | MSG_DONTWAIT) != sizeof(bytes) ||
	    wire_preamble_decode(bytes, &p) != -EPROTONOSUPPORT)
		return 0;
	return conn_other_version(c->node, c->peer ? c->peer->name : "the other node", p.version, e);
}

/* The sixteen bytes of a connection that came in. */
static int read_preamble(struct conn *c, struct err *e)
{
	struct wire_preamble p;
	ssize_t k = recv(c->fd, c->preamble + c->n_preamble, sizeof(c->preamble) - c->n_preamble, MSG_DONTWAIT);
	int r;

	if (k <= 0)
		return k < 0 && (errno == EAGAIN || errno == EINTR)
			   ? -EAGAIN
			   : err_set(e, -ECONNRESET, "the connection ended before it began");
	c->n_preamble += (size_t)k;
	if (c->n_preamble < sizeof(c->preamble))
		return -EAGAIN;
	r = wire_preamble_decode(c->preamble, &p);
	if (r == -EPROTONOSUPPORT)
		answer_version(c);
	if (r < 0)
		return err_reason(e, r == -EPROTONOSUPPORT ? REASON_NODE_VERSION : REASON_PROTOCOL, r,
				  "the other end speaks another protocol");
	c->kind = p.kind;
	c->id = p.id;
	return 0;
}

/* Everything that the link has. A message may end any connection, this one too: that is seen by its being off the list.
 */
static int conn_frames(struct conn *c, struct err *e)
{
	struct node *n = c->node;
	struct wire_header h;
	const uint8_t *body;
	int r;

	for (;;) {
		r = link_recv(c->link, &h, &body, e);
		if (r <= 0)
			return r;
		if (c->state == CONN_REFUSED)
			continue;
		r = c->join         ? join_frame(c, &h, body, e)
		    : c->submission ? client_frame(c, &h, body, e)
				    : peers_frame(c, &h, body, e);
		if (!conn_alive(n, c))
			return 0;
		if (r < 0)
			return r;
	}
}

bool conn_alive(const struct node *n, const struct conn *c)
{
	const struct conn *k;

	for (k = n->conns; k && k != c; k = k->next)
		;
	return k;
}

/* ---- events of a connection ------------------------------------------------------------------------------------- */

/* A connection that came in is what its preamble says. */
static int route_by_preamble(struct conn *c, struct err *e)
{
	struct node *n = c->node;
	int fd;

	if (c->kind == WIRE_KIND_PEER)
		return begin_tls(c, true, e);
	if (c->kind == WIRE_KIND_JOIN)
		return join_accept(c, e);
	if (c->kind == WIRE_KIND_CLIENT)
		return client_accept(c, e);
	fd = take_fd(&c->fd);
	loop_remove(take_ptr(c->watch));
	n->hooks->link_connected(n, fd, c->id);
	conn_free(c);
	return 0;
}

/* One step before TLS. -EAGAIN: wait; 0: TLS has begun, or the connection is somebody else's. */
static int conn_clear(struct conn *c, struct err *e)
{
	int r;

	if (c->state == CONN_DIAL) {
		r = conn_begin_client(c, c->join ? WIRE_KIND_JOIN : WIRE_KIND_PEER, c->id, e);
		if (r == 0)
			r = c->join ? join_begin(c, e) : begin_tls(c, false, e);
		return r;
	}
	r = read_preamble(c, e);
	return r < 0 ? r : route_by_preamble(c, e);
}

/* A connection that was only to be opened is. */
static int finish_probe(struct conn *c, struct err *e)
{
	struct peer *p = c->peer;

	if (strcmp(link_peer_name(c->link), p->name) != 0)
		return err_reason(e, REASON_NODE_UNREACHABLE, -EADDRINUSE, "%s answers there", link_peer_name(c->link));
	conn_free(c);
	reach_found(p, nullptr);
	return 0;
}

/* The other end has a certificate of the cluster. Whose key counts no longer is told so, and given the time to hear it.
 */
static int admit_peer(struct conn *c, struct err *e)
{
	int r = members_admit(c->node, link_peer_name(c->link), link_peer_key(c->link), e);
	const struct wire_peer_hello m = {.protocol = WIRE_PROTOCOL,
					  .cluster = wire_str(r == -ENOKEY ? CONN_UNVOUCHED : CONN_REMOVED)};

	if (r == 0)
		return 0;
	if (!c->came || wire_peer_hello_encode(&m, link_out(c->link)) < 0)
		return e->code;
	log_some(LOG_WARN_, "%s", e->text);
	c->state = CONN_REFUSED;
	return 0;
}

static int conn_step(struct conn *c, struct err *e)
{
	struct node *n = c->node;
	int r = 0;

	if (c->state == CONN_DIAL || c->state == CONN_PREAMBLE) {
		r = conn_clear(c, e);
		if (r < 0 || !conn_alive(n, c))
			return r == -EAGAIN ? 0 : r;
	}
	if (c->state == CONN_TLS) {
		r = link_handshake(c->link, e);
		if (r == -EAGAIN)
			return loop_set_events(c->watch, link_events(c->link));
		if (r < 0)
			return answered_version(c, e) < 0 ? e->code : r;
		if (is_probe(c))
			return finish_probe(c, e);
		c->state = CONN_HELLO;
		r = c->join ? join_greet(c, e) : c->submission ? 0 : admit_peer(c, e);
		if (r == 0 && !c->join && !c->submission && c->state != CONN_REFUSED)
			r = send_hello(c, e);
		if (r < 0)
			return r;
	}
	r = conn_flush(c, e);
	if (r == 0)
		r = conn_frames(c, e);
	if (r < 0 || !conn_alive(n, c))
		return r;
	return conn_flush(c, e);
}

static void conn_event(void *arg, int fd, uint32_t events)
{
	struct conn *c = arg;
	struct node *n = c->node;
	struct err e = {0};
	int r = conn_step(c, &e);

	if (r < 0 && conn_alive(n, c)) {
		if (!e.code)
			(void)err_set(&e, r, "%s", strerror(-r));
		if (c->peer || c->state > CONN_TLS)
			log_debug("connection with %s ends: %s", c->peer ? c->peer->name : "somebody", e.text);
		conn_fail(c, &e);
	}
}

/* ---- the port --------------------------------------------------------------------------------------------------- */

/* Who has one IPv6 address has all of its network. */
static void note_source(const struct sockaddr_storage *sa, uint8_t from[static 16])
{
	const struct in6_addr *six = &((const struct sockaddr_in6 *)sa)->sin6_addr;

	memset(from, 0, 16);
	if (sa->ss_family == AF_INET)
		memcpy(from + 12, &((const struct sockaddr_in *)sa)->sin_addr, 4);
	else if (sa->ss_family == AF_INET6)
		memcpy(from, six, IN6_IS_ADDR_V4MAPPED(six) ? 16 : 8);
}

static unsigned count_from(struct conn *const waiting[static HALF_OPEN_MAX], const uint8_t from[static 16])
{
	unsigned k = 0;

	for (unsigned i = 0; i < HALF_OPEN_MAX; i++)
		k += !memcmp(waiting[i]->from, from, 16);
	return k;
}

/* Whoever is in earnest says who he is as soon as he is connected. */
static bool is_silent(const struct conn *c)
{
	char byte;

	return c->state == CONN_PREAMBLE && !c->n_preamble && recv(c->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) < 0;
}

/* When all places are taken, the address that has the most gives its oldest one to who has fewer; to its own next one
 * the oldest that has said nothing. */
static bool make_place(struct node *n, const uint8_t from[static 16])
{
	struct conn *c, *waiting[HALF_OPEN_MAX], *spare = nullptr;
	unsigned k = 0, most;
	struct err e = {0};

	for (c = n->conns; c && k < HALF_OPEN_MAX; c = c->next) { /* the newest is first */
		if (c->came && c->state != CONN_OPEN)
			waiting[k++] = c;
	}
	if (k < HALF_OPEN_MAX)
		return true;
	most = count_from(waiting, from);
	for (unsigned i = 0; i < HALF_OPEN_MAX; i++) {
		k = count_from(waiting, waiting[i]->from);
		if (k > most || (spare && k == most)) {
			most = k;
			spare = waiting[i];
		}
	}
	for (unsigned i = 1; !spare && i <= HALF_OPEN_MAX; i++) {
		c = waiting[HALF_OPEN_MAX - i];
		if (!memcmp(c->from, from, 16) && is_silent(c))
			spare = c;
	}
	if (!spare)
		return false;
	(void)err_set(&e, -ECONNABORTED, "it has made place for another one");
	conn_fail(spare, &e);
	return true;
}

static void port_accept(void *arg, int fd, uint32_t events)
{
	struct node *n = arg;
	struct sockaddr_storage sa = {0};
	socklen_t len = sizeof(sa);
	int s = accept4(fd, (struct sockaddr *)&sa, &len, SOCK_CLOEXEC | SOCK_NONBLOCK);
	uint8_t from[16];
	struct conn *c;

	if (s < 0)
		return;
	note_source(&sa, from);
	if (!make_place(n, from)) {
		(void)close(s);
		return;
	}
	c = conn_new(n, s, CONN_PREAMBLE, EPOLLIN);
	if (!c)
		return;
	c->came = true;
	memcpy(c->from, from, sizeof(from));
}

int peers_listen(struct node *n, struct err *e)
{
	n->listen_fd = sock_listen_tcp(n->cfg.listen, n->port, e);
	if (n->listen_fd < 0)
		return n->listen_fd;
	n->listen_watch = loop_add_fd(n->loop, n->listen_fd, EPOLLIN, port_accept, n);
	if (n->listen_watch)
		return 0;
	(void)close(take_fd(&n->listen_fd));
	return err_set(e, -ENOMEM, "out of memory");
}
