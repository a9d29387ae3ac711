/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Who can open connections to whom; see reach.h. */
#include "reach.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include "base/log.h"
#include "conns.h"
#include "node/process/helpers.h"
#include "node/core/json.h"
#include "peers.h"
#include "node/process/processes.h"

#define AGAIN_NS (60 * NSEC_PER_SEC) /* after a success; a move that fails has it tried at once */
#define FAILED_NS (2 * NSEC_PER_SEC) /* after a failure, then twice as long each time */
#define FAILED_MAX_NS (30 * NSEC_PER_SEC)
#define DAY_NS (24 * 3600 * NSEC_PER_SEC)
#define FRESH_NS (5 * NSEC_PER_SEC) /* a guest that computes is heard of more often */

/* ---- attempts ------------------------------------------------------------------------------------------------ */

void reach_probe(struct peer *p)
{
	struct err e = {0};

	if (p->reach.probe)
		return;
	p->reach.probe = conn_dial(p->node, p->address, p->port, &e);
	if (p->reach.probe)
		p->reach.probe->peer = p;
	else
		reach_found(p, &e);
}

void reach_ask(struct peer *p)
{
	const struct wire_peer_reach_ask m = {0};

	reach_probe(p);
	p->reach.asked_ns = clock_mono_ns();
	(void)!peer_send(p, NODE_FRAME(p->node, peer_reach_ask, &m), nullptr);
}

/* Each attempt is told, so that the other node knows what it is for this one. */
void reach_found(struct peer *p, const struct err *e)
{
	struct reach *r = &p->reach;
	bool cut = reach_cut(p);
	const struct wire_peer_reach m = {.error = e ? e->code : 0,
					  .address = wire_str(p->address),
					  .port = p->port,
					  .sentence = wire_str(e ? e->text : "")};

	if (!peer_connected(p))
		return; /* a node that is off is not one that can only send */
	r->looked_ns = clock_mono_ns();
	(void)snprintf(r->why, sizeof(r->why), "%s", e ? e->text : "");
	r->error = e ? e->code : 0;
	r->failed = e ? r->failed + 1 : 0;
	if (!cut && reach_cut(p))
		log_info("node %s can only send: no connection can be opened to %s port %u: %s", p->name, p->address,
			 p->port, e->text);
	else if (cut && !e)
		log_info("node %s can be reached again", p->name);
	(void)!peer_send(p, NODE_FRAME(p->node, peer_reach, &m), nullptr);
}

void reach_told(struct peer *p, const struct wire_peer_reach *m)
{
	p->reach.told_ns = clock_mono_ns();
	p->reach.told_error = m->error;
	wire_str_copy(p->reach.told_why, sizeof(p->reach.told_why), m->sentence);
}

void reach_anew(struct peer *p)
{
	if (p->reach.probe)
		conn_free(p->reach.probe);
	p->reach = (struct reach){.probe = nullptr};
}

/* One in a second: what matters is that each node is asked for some time. */
void reach_second(struct node *n)
{
	uint64_t now = clock_mono_ns(), pause;
	struct peer *p, *next = nullptr;
	const struct reach *r;

	for (p = n->peers; p; p = p->next) {
		r = &p->reach;
		pause = !r->failed ? AGAIN_NS : r->failed < 5 ? FAILED_NS << (r->failed - 1) : FAILED_MAX_NS;
		if (peer_connected(p) && !p->left && !r->probe && (!r->looked_ns || now > r->looked_ns + pause) &&
		    (!next || r->looked_ns < next->reach.looked_ns))
			next = p;
	}
	if (next)
		reach_probe(next);
}

/* ---- what is known -------------------------------------------------------------------------------------------- */

bool reach_cut(const struct peer *p)
{
	bool late = p->reach.error == -ETIMEDOUT || p->reach.error == -EMSGSIZE; /* once, it may be bad luck */

	return p->reach.failed > late && peer_connected(p);
}

bool reach_none(const struct peer *p)
{
	return reach_cut(p) || (p->trouble == PEER_UNREACHABLE && !peer_connected(p));
}

bool reach_settled(const struct peer *p, uint64_t since_ns)
{
	if (!peer_connected(p))
		return p->trouble != PEER_FINE;
	return p->reach.looked_ns > since_ns && p->reach.told_ns > since_ns;
}

const char *reach_what_is_left(const struct peer *p)
{
	return p->reach.told_error ? "gets no programs, and can send none here"
				   : "can send programs here, but gets none";
}

void reach_text(const struct peer *p, char *buf, size_t cap)
{
	*buf = '\0';
	if (reach_cut(p))
		(void)snprintf(buf, cap, "%s cannot reach %s at %s port %u (%s): it %s", p->node->name, p->name,
			       p->address, p->port, p->reach.why, reach_what_is_left(p));
}

int reach_refuse(struct peer *p, struct err *e)
{
	reach_probe(p); /* it may have been mended */
	return err_reason(
	    e, REASON_NODE_UNREACHABLE, -EHOSTUNREACH, "%s %s: no connection can be opened to %s port %u (%s)", p->name,
	    p->reach.told_error ? reach_what_is_left(p) : "can only send programs", p->address, p->port, p->reach.why);
}

void reach_own_text(const struct node *n, char *buf, size_t cap)
{
	const struct peer *p, *one = nullptr;
	unsigned refused = 0;

	*buf = '\0';
	for (p = n->peers; p; p = p->next) {
		if (!peer_connected(p) || !p->reach.told_ns)
			continue;
		if (!p->reach.told_error)
			return;
		one = p;
		refused++;
	}
	if (one)
		(void)snprintf(buf, cap, "%s%s cannot reach %s at %s port %u (%s): it can send programs, but gets none",
			       one->name, refused > 1 ? " and all others" : "", n->name, n->address, n->port,
			       one->reach.told_why);
}

/* Who refuses a connection, or has ended one, is there, unless that is another node. */
static bool machine_there(const struct peer *p)
{
	return p->error != -ETIMEDOUT && p->error != -EHOSTUNREACH && p->error != -ENETUNREACH &&
	       p->error != -EHOSTDOWN && p->error != -EADDRINUSE;
}

bool reach_is_no_outage(const struct peer *p)
{
	if (peer_connected(p))
		return reach_cut(p) && clock_mono_ns() < p->heard_ns + FRESH_NS;
	return p->trouble != PEER_FINE && (p->trouble != PEER_UNREACHABLE || machine_there(p));
}

static bool link_is_silent(const struct tracked *t)
{
	return t->shepherd && t->shepherd->silent_since_ns;
}

/* When the host of a process that is away was last heard of; 0: never. */
static uint64_t heard_ns(const struct peer *p, const struct tracked *t)
{
	if (link_is_silent(t))
		return t->shepherd->silent_since_ns;
	return t->shepherd && t->shepherd->figures_ns > p->heard_ns ? t->shepherd->figures_ns : p->heard_ns;
}

static bool is_safe(const struct tracked *t)
{
	return t->shepherd && t->shepherd->safety.safe;
}

static uint64_t patience_ns(const struct peer *p, const struct tracked *t)
{
	uint64_t ns = t->shepherd ? t->shepherd->patience * NSEC_PER_SEC : LINK_PATIENCE_NS;

	return is_safe(t) ? rollback_wait_ns(ns, t->shepherd->safety.taken_ns, heard_ns(p, t)) : ns;
}

time_t reach_kept_until(const struct node *n, const struct tracked *t)
{
	const struct peer *p = peer_find(n, t->host);
	uint64_t end_ns = heard_ns(p, t) + patience_ns(p, t);

	return (time_t)((clock_real_ns() + end_ns - clock_mono_ns()) / NSEC_PER_SEC);
}

static void word_silence(const struct node *n, const struct tracked *t, const struct peer *p, char *buf, size_t cap)
{
	uint64_t heard = heard_ns(p, t), now = clock_mono_ns(), patience = patience_ns(p, t);
	unsigned long long seconds = (now - heard) / NSEC_PER_SEC;
	const char *but = p->heard_ns > heard + FRESH_NS && now < p->heard_ns + FRESH_NS
			      ? " on the process's own connection, although its godwitd does"
			      : "";
	time_t end = reach_kept_until(n, t);
	char until[20] = "?";
	struct tm tm;

	if (now > heard + patience) { /* an order to move has begun the wait anew */
		(void)snprintf(buf, cap, "%s has not answered for %llu s%s; the process will %s unless it answers soon",
			       p->name, seconds, but, is_safe(t) ? "go back to its checkpoint" : "be lost");
		return;
	}
	if (localtime_r(&end, &tm))
		(void)strftime(until, sizeof(until), patience < DAY_NS ? "%H:%M:%S" : "%Y-%m-%d %H:%M", &tm);
	(void)snprintf(buf, cap, "%s has not answered for %llu s%s; the process waits until %s and %s", p->name,
		       seconds, but, until, is_safe(t) ? "then goes back to its checkpoint" : "is then lost");
}

enum reach_host reach_host(const struct node *n, const struct tracked *t, char *buf, size_t cap)
{
	const struct peer *p = t->host[0] ? peer_find(n, t->host) : nullptr;
	uint64_t heard;

	*buf = '\0';
	if (!p || (p->trouble != PEER_UNREACHABLE && !link_is_silent(t)))
		return HOST_ANSWERS;
	heard = heard_ns(p, t);
	if (!link_is_silent(t) && (!heard || machine_there(p) || clock_mono_ns() < heard + FRESH_NS)) {
		(void)snprintf(buf, cap, "the godwitd of %s does not answer (%s); the process goes on there", p->name,
			       p->sentence);
		return HOST_NO_DAEMON;
	}
	word_silence(n, t, p, buf, cap);
	return HOST_SILENT;
}

void reach_json(const struct node *n, const struct peer *p, json_t *to)
{
	char text[ERR_TEXT_MAX];
	const struct peer *q;
	bool known = p ? p->reach.looked_ns : false;

	for (q = p ? nullptr : n->peers; q; q = q->next)
		known |= q->reach.told_ns && peer_connected(q);
	if (p)
		reach_text(p, text, sizeof(text));
	else
		reach_own_text(n, text, sizeof(text));
	if (known)
		(void)json_object_set_new(to, "reachable", json_boolean(!*text));
	if (*text)
		(void)json_object_set_new(to, "why", json_text(text));
}

void reach_warn(const struct node *n, json_t *warnings)
{
	char text[ERR_TEXT_MAX];
	const struct peer *p;

	reach_own_text(n, text, sizeof(text));
	if (*text)
		(void)json_array_append_new(warnings, json_text(text));
	for (p = n->peers; p; p = p->next) {
		reach_text(p, text, sizeof(text));
		if (*text)
			(void)json_array_append_new(warnings, json_text(text));
	}
}
