/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The link to the agent whose guest has the other end of a channel. It lasts as long as the loan. Each agent asks its
 * own daemon: one for the connection that will come, the other for the address to which it is to connect.
 * Promise: if the link cannot be made, the bytes go on by way of home. If it breaks, the channel goes back. Must not:
 * wait for the other agent, or take anything from it but bytes for this channel.
 *
 *   ASKS --> DIALS, some times over --> OPEN        or FAILED, from any of them
 *     `----> SHAKES -------------------^
 */
#include "channel.h"
#include "guest/core/link.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/sock.h"
#include "link/dial.h"

#define OPEN_NS (3 * NSEC_PER_SEC)
#define TRIES 6 /* the other agent may not have asked for the connection yet */
#define PAUSE_NS (2 * NSEC_PER_MSEC) /* doubles with each */
#define AGENTS_NS (20 * NSEC_PER_USEC) /* that bytes take besides the network */

struct short_cut {
	struct agent *a;
	struct channel *c;
	enum { CUT_ASKS, CUT_DIALS, CUT_SHAKES, CUT_OPEN, CUT_FAILED } state;
	bool dials;
	unsigned tries;
	char node[LINK_NAME_MAX + 1], address[LINK_NAME_MAX + 1];
	uint16_t port;
	uint64_t link_id, deadline_ns;
	uint8_t psk[LINK_PSK_SIZE];
	int daemon;
	struct dial *dial;
	struct link *link;
	struct loop_watch *watch, *timer;
	uint32_t events; /* of that watch */
	struct wire_channel_bytes next; /* what waits for bytes from home, or for room; it lies in the link */
};

static void close_all(struct short_cut *x)
{
	loop_remove(take_ptr(x->watch));
	loop_remove(take_ptr(x->timer));
	dial_forget(take_ptr(x->dial));
	link_free(take_ptr(x->link));
	(void)close(take_fd(&x->daemon));
	x->next.content.len = 0;
	x->state = CUT_FAILED;
}

static void give_up(struct short_cut *x, const char *why)
{
	log_some(LOG_INFO_, "guest %d talks to a guest on %s by way of its home: %s", x->a->guest.home_pid, x->node,
		 why);
	close_all(x);
}

void short_cut_end(struct agent *a, struct channel *c)
{
	if (!c->cut)
		return;
	close_all(c->cut);
	explicit_bzero(c->cut->psk, sizeof(c->cut->psk));
	free(take_ptr(c->cut));
	a->loans->channels->cuts--;
}

void short_cut_forget(struct channel *c)
{
	if (!c->cut)
		return;
	dial_abandon(c->cut->dial);
	link_forget(c->cut->link);
	cleanup_closep(&c->cut->daemon);
	explicit_bzero(c->cut, sizeof(*c->cut));
}

static void set_timer(struct short_cut *x, uint64_t ns, loop_timer_fn fn)
{
	loop_remove(x->timer);
	x->timer = loop_add_timer(x->a->loop, ns, fn, x);
	if (!x->timer)
		agent_end(x->a, 1, "out of memory");
}

/* ---- bytes ----------------------------------------------------------------------------------------------------- */

static void on_broken(void *arg)
{
	struct short_cut *x = arg;
	struct agent *a = x->a;

	x->timer = nullptr;
	if (channel_give_back(a, &x->c->loan) < 0)
		agent_end(a, 1, "out of memory");
	(void)agent_send(a);
}

/* Our caller may still use the channel. */
static void note_broken(struct short_cut *x)
{
	close_all(x);
	set_timer(x, 0, on_broken);
}

static void mind_events(struct short_cut *x)
{
	uint32_t events = link_events(x->link) & (x->next.content.len ? ~(uint32_t)EPOLLIN : ~0U);

	if (events != x->events && loop_set_events(x->watch, x->events = events) < 0)
		note_broken(x);
}

bool short_cut_is_open(const struct channel *c)
{
	return c->cut && c->cut->state == CUT_OPEN;
}

bool short_cut_send(struct channel *c, const struct wire_channel_bytes *m)
{
	struct short_cut *x = c->cut;
	int r;

	if (!short_cut_is_open(c) || wire_channel_bytes_encode(m, link_out(x->link)) < 0)
		return false;
	r = link_flush(x->link, nullptr);
	if (r < 0 && r != -EAGAIN)
		note_broken(x);
	else
		mind_events(x);
	return true;
}

/* False: some have to wait. */
static bool place_next(struct short_cut *x)
{
	size_t n = channel_add(x->a, x->c, &x->next, link_trip_ns(x->link) / 2 + AGENTS_NS);

	epoch_note(x->a->epoch, EPOCH_EFFECT); /* a reply that is on its way may be older */
	(void)!loans_event(x->a, LOANS_HEARD);
	x->next.at += n;
	x->next.content = (struct wire_bytes){x->next.content.data + n, x->next.content.len - (uint32_t)n};
	return !x->next.content.len;
}

static void receive(struct short_cut *x, bool readable)
{
	struct wire_header h;
	const uint8_t *body;
	int r = 1;

	while (r > 0 && (!x->next.content.len || place_next(x)) && (readable || link_pending(x->link))) {
		r = link_recv(x->link, &h, &body, nullptr);
		if (r > 0 && (h.type != WIRE_CHANNEL_BYTES || !channel_reads(x->c) ||
			      wire_channel_bytes_decode(&x->next, body, h.length) < 0))
			r = -EPROTO;
		readable = false;
	}
	if (r < 0)
		note_broken(x);
	else
		mind_events(x);
}

void short_cut_go_on(struct channel *c)
{
	if (c->cut && c->cut->next.content.len)
		receive(c->cut, false);
}

static void on_link(void *arg, int fd, uint32_t events)
{
	struct short_cut *x = arg;
	int r = events & EPOLLOUT ? link_flush(x->link, nullptr) : 0;

	if ((r < 0 && r != -EAGAIN) || (events & (EPOLLERR | EPOLLHUP)))
		note_broken(x);
	else
		receive(x, true);
}

/* ---- opening it ------------------------------------------------------------------------------------------------ */

static void open_link(struct short_cut *x)
{
	loop_remove(take_ptr(x->timer));
	loop_remove(x->watch);
	x->watch = loop_add_fd(x->a->loop, link_fd(x->link), x->events = EPOLLIN, on_link, x);
	if (!x->watch)
		agent_end(x->a, 1, "out of memory");
	x->state = CUT_OPEN;
	link_set_accept(x->link, WIRE_FROM_AGENT);
	link_be_impatient(x->link, true);
	if (writes_put(x->a) < 0 || channel_tell(x->a, x->c, 0, 0) < 0)
		agent_end(x->a, 1, "out of memory");
	(void)agent_send(x->a);
	receive(x, true);
}

static void on_late(void *arg)
{
	struct short_cut *x = arg;

	x->timer = nullptr;
	give_up(x, "the two hosts do not reach each other");
}

static void dial_other(void *arg);

static void on_dialled(void *arg, struct link *l, const struct err *e)
{
	struct short_cut *x = arg;

	x->dial = nullptr;
	x->link = l;
	if (l)
		open_link(x);
	else if (++x->tries < TRIES && clock_mono_ns() < x->deadline_ns)
		set_timer(x, clock_mono_ns() + (PAUSE_NS << x->tries), dial_other);
	else
		give_up(x, e->text);
}

static void dial_other(void *arg)
{
	struct short_cut *x = arg;
	const struct dial_to to = {x->node,        x->address,   x->port, x->link_id, {x->psk, sizeof(x->psk)},
				   x->deadline_ns, x->a->run_dir};
	struct err e = {0};

	x->timer = nullptr;
	x->state = CUT_DIALS;
	x->dial = dial_new(x->a->loop, &to, on_dialled, x, &e);
	if (!x->dial)
		give_up(x, e.text);
}

static void on_handshake(void *arg, int fd, uint32_t events)
{
	struct short_cut *x = arg;
	struct err e = {0};
	int r = link_handshake(x->link, &e);

	if (r == 0)
		open_link(x);
	else if (r != -EAGAIN || loop_set_events(x->watch, link_events(x->link)) < 0)
		give_up(x, e.text);
}

static void accept_other(struct short_cut *x, int *fd)
{
	struct err e = {.text = "out of memory"};
	char identity[20];

	(void)snprintf(identity, sizeof(identity), "%016" PRIx64, x->link_id);
	x->state = CUT_SHAKES;
	if (link_new_psk(&x->link, *fd, true, identity, x->psk, sizeof(x->psk), &e) == 0) {
		link_offer_compression(x->link, x->a->run_dir);
		x->watch = loop_add_fd(x->a->loop, take_fd(fd), EPOLLIN, on_handshake, x);
	}
	if (!x->watch)
		give_up(x, e.text);
}

static void on_daemon(void *arg, int fd, uint32_t events)
{
	struct short_cut *x = arg;
	_cleanup_close_ int passed = -1;
	struct wire_helper_where m = {0};
	struct wire_header h;
	uint8_t bytes[256];
	ssize_t n = sock_recv_fd(fd, bytes, sizeof(bytes), &passed);
	bool whole = n >= WIRE_HEADER_SIZE && wire_header_decode(bytes, &h) == 0 && h.length == n - WIRE_HEADER_SIZE;

	if (n == -EAGAIN || (whole && h.type != (x->dials ? WIRE_HELPER_WHERE : WIRE_HELPER_LINK)))
		return;
	loop_remove(take_ptr(x->watch));
	(void)close(take_fd(&x->daemon));
	if (whole && !x->dials && passed >= 0) {
		accept_other(x, &passed);
	} else if (whole && wire_helper_where_decode(&m, bytes + WIRE_HEADER_SIZE, h.length) == 0 && m.address.len) {
		(void)!wire_str_copy(x->address, sizeof(x->address), m.address);
		x->port = m.port;
		loop_remove(x->timer);
		dial_other(x);
	} else {
		give_up(x, "godwitd does not know that node");
	}
}

/* Both may be on this node, so who connects asks for no connection. */
static bool ask_daemon(struct short_cut *x)
{
	const struct wire_helper_again m = {
	    .link_id = x->dials ? 0 : x->link_id, .node = wire_str(x->node), .short_cut = true};
	_cleanup_(buf_release) struct buf b = {0};
	char path[200];

	(void)snprintf(path, sizeof(path), "%s/helper.sock", x->a->run_dir);
	x->daemon = sock_connect_unix(path, SOCK_SEQPACKET | SOCK_NONBLOCK, nullptr);
	if (x->daemon < 0 || wire_helper_again_encode(&m, &b) < 0 ||
	    sock_send_fd(x->daemon, buf_head(&b), b.len, -1) < 0)
		return false;
	x->watch = loop_add_fd(x->a->loop, x->daemon, EPOLLIN, on_daemon, x);
	return x->watch;
}

int short_cut_offered(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_channel_short_cut m;
	int r = wire_channel_short_cut_decode(&m, body, n);
	struct channel *c = r < 0 ? nullptr : channel_by_id(a, m.loan);
	struct short_cut *x;

	if (!c)
		return r;
	if (c->cut || m.psk.len != sizeof(x->psk))
		return -EPROTO;
	x = c->cut = malloc(sizeof(*x));
	if (!x)
		return 0;
	*x = (struct short_cut){a, c, .dials = m.dials, .link_id = m.link_id, .deadline_ns = clock_mono_ns() + OPEN_NS};
	memcpy(x->psk, m.psk.data, sizeof(x->psk));
	(void)!wire_str_copy(x->node, sizeof(x->node), m.node);
	a->loans->channels->cuts++;
	c->out.follows = true;
	if (ask_daemon(x))
		set_timer(x, x->deadline_ns, on_late);
	else
		give_up(x, "godwitd is not running");
	return 0;
}
