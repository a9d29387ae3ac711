/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Shepherds and agents whose link has failed find each other again: src/link/again.c. Two agents meet in the same way
 * for a short cut: src/guest/loan/short_cuts.c. Promise: who asks is told where the other node is as of now, and gets
 * the connections that come for its link, also one that came a moment earlier. Must not: keep the connection of a link
 * that nobody here can have.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>
#include "base/log.h"
#include "node/core/config.h"
#include "node/process/helpers.h"
#include "node/core/node.h"
#include "relink.h"
#include "node/cluster/peers.h"
#include "roster.h"

#define HELD_NS (6 * NSEC_PER_SEC) /* who connects gives up after five */
#define HEARD_NS (3 * NSEC_PER_SEC) /* less than the refusals take by which a helper gives up */
#define HELD_MORE 32 /* than there are helpers, each of which may stand still while its other end connects */

struct relink_held {
	int fd;
	uint64_t link_id, until_ns;
};

struct relink {
	struct relink_held *held; /* the oldest comes first */
	size_t n;
};

struct relink *relink_new(void)
{
	return calloc(1, sizeof(struct relink));
}

static void held_end(struct relink *r, size_t i)
{
	(void)close(r->held[i].fd);
	memmove(r->held + i, r->held + i + 1, (--r->n - i) * sizeof(*r->held));
	if (!r->n)
		free(take_ptr(r->held));
}

/* r->n: there is none. */
static size_t find_held(const struct relink *r, uint64_t link_id)
{
	size_t i = 0;

	while (i < r->n && r->held[i].link_id != link_id)
		i++;
	return i;
}

/* Nobody has asked for it yet: the other end was the first to notice. */
static void hold_connection(struct node *n, int fd, uint64_t link_id)
{
	struct relink *r = n->relink;
	size_t most = HELD_MORE + roster_size(n), i = find_held(r, link_id);
	struct relink_held *v;

	if (i < r->n || r->n >= most)
		held_end(r, i < r->n ? i : 0);
	v = reallocarray(r->held, r->n + 1, sizeof(*v));
	if (!v) {
		(void)close(fd);
		return;
	}
	r->held = v;
	v[r->n++] = (struct relink_held){.fd = fd, .link_id = link_id, .until_ns = clock_mono_ns() + HELD_NS};
}

void relink_second(struct node *n)
{
	uint64_t now = clock_mono_ns();

	while (n->relink->n && now > n->relink->held[0].until_ns)
		held_end(n->relink, 0);
}

void relink_ordered(struct relink_links *l, uint64_t link_id)
{
	if (l->ordered) /* nobody knows what became of that */
		l->known = false;
	l->ordered = link_id;
}

void relink_answered(struct relink_links *l, bool used)
{
	if (used) {
		l->previous = l->present;
		l->present = l->ordered;
	}
	l->ordered = 0;
}

static bool may_have(const struct helper *h, uint64_t link_id)
{
	const struct relink_links *l = &h->links;

	if (h->kind == HELPER_AGENT)
		return h->link_id == link_id;
	return h->state == HELPER_AWAY &&
	       (!l->known || link_id == l->ordered || link_id == l->present || link_id == l->previous);
}

/* Who is refused gives up. So a guest ends whose home has started again and knows nothing of it. */
static bool may_be_here(const struct node *n, uint64_t link_id)
{
	const struct helper *h;

	for (h = n->helpers; h; h = h->next)
		if (h->greeted && may_have(h, link_id))
			return true;
	return roster_misses_any(n);
}

static int pass_connection(struct helper *h, int fd)
{
	struct wire_helper_link m = {.link_id = h->link_id};

	return helper_send(h, NODE_FRAME(h->node, helper_link, &m), fd);
}

bool relink_came(struct node *n, int *fd, uint64_t link_id)
{
	struct helper *h;

	for (h = n->helpers; h; h = h->next)
		if (h->waits && link_id && h->link_id == link_id)
			return pass_connection(h, *fd) == 0;
	if (!may_be_here(n, link_id))
		return false;
	hold_connection(n, take_fd(fd), link_id);
	return true;
}

/* Helpers ask each second, so the answer to this ping counts for the next question. */
static bool is_heard(struct peer *p)
{
	uint64_t now = clock_mono_ns();
	bool heard = (peer_connected(p) && now < p->heard_ns + HEARD_NS) ||
		     (p->turned_away_ns && now < p->turned_away_ns + HEARD_NS);

	if (!p->left && now > MAX(p->heard_ns, p->ping_ns) + HEARD_NS / 4)
		peer_ping(p);
	return heard;
}

int relink_ask(struct helper *h, const uint8_t *body, size_t len)
{
	struct node *n = h->node;
	struct wire_helper_where where = {0};
	struct wire_helper_again m;
	struct peer *p;
	char name[NODE_NAME_MAX + 1];
	size_t i;

	if (wire_helper_again_decode(&m, body, len) < 0)
		return -EPROTO;
	loop_remove(take_ptr(h->deadline));
	h->waits = true;
	h->link_id = m.link_id;
	(void)!wire_str_copy(name, sizeof(name), m.node);
	p = peer_find(n, name);
	if (p) {
		where.address = wire_str(p->address);
		where.port = p->port;
		where.heard = is_heard(p);
	} else if (m.short_cut && strcmp(name, n->name) == 0) {
		where.address = wire_str(n->address);
		where.port = n->port;
	}
	if (helper_send(h, NODE_FRAME(n, helper_where, &where), -1) < 0)
		return 0; /* it has found the other end meanwhile, or asks again */
	i = find_held(n->relink, m.link_id);
	if (i < n->relink->n) {
		(void)!pass_connection(h, n->relink->held[i].fd);
		held_end(n->relink, i);
	}
	return 0;
}
