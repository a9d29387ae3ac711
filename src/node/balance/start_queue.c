/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * When `godwit run` may execute its program. Each home has its own queue, and the waiting processes are all its state.
 * Promise: users take turns, and each one's jobs begin in their order. A job overtakes only where it takes nothing from
 * the first one that waits. Must not: make anybody wait who has room, and is as well off here.
 *
 * A job first waits for room: move/vacancies.c. Then, while max_moves leave already, who would be better off elsewhere
 * waits for its turn, a minute at most: if it ran meanwhile it would take the CPU time that those need to get away.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "base/say.h"
#include "node/core/json.h"
#include "node/move/moves.h"
#include "node/core/node.h"
#include "node/cluster/peers.h"
#include "placement.h"
#include "node/process/processes.h"
#include "start_queue.h"
#include "node/move/vacancies.h"

#define EVERY_NS (20 * NSEC_PER_MSEC) /* between two looks, */
#define RARELY_NS (250 * NSEC_PER_MSEC)
#define LOOKS 16 /* or this part of the time since the last job began */
#define WATCH_NS (3 * NSEC_PER_SEC) /* for which a new job's size is followed, even if nobody waits */
#define ANSWER_NS (2 * NSEC_PER_SEC) /* then it asks again, and need not trust a silent daemon for long */
#define NOTICE_FIRST_NS NSEC_PER_SEC /* one that waits for room hears of us then, */
#define NOTICE_NS (20 * NSEC_PER_SEC) /* and so often */
#define TURN_MAX_NS (60 * NSEC_PER_SEC)

struct turn {
	struct request *req;
	struct tracked *t; /* outlives us, see start_queue_forget() */
	enum start_patience patience;
	uint64_t due_ns; /* of the next word to its client */
	char wish[NODE_NAME_MAX + 1];
	/* As of the last look: */
	unsigned reason, ahead, own_ahead;
	uint64_t served_ns; /* when a job of its user began last */
};

struct start_queue {
	struct turn **v; /* in no order between two looks */
	size_t n, cap;
	struct loop_watch *timer;
	uint64_t look_ns, begun_ns; /* when the timer is due; when a job began last */
	struct {
		uid_t uid;
		uint64_t ns;
	} served[256]; /* users whose jobs began last */
};

struct start_queue *start_queue_new(void)
{
	return calloc(1, sizeof(struct start_queue));
}

/* ---- the order --------------------------------------------------------------------------------------------------- */

static void note_served(struct start_queue *all, uid_t uid)
{
	size_t at = 0;

	for (size_t i = 0; i < ARRAY_SIZE(all->served) && all->served[at].uid != uid; i++)
		if (all->served[i].uid == uid || all->served[i].ns < all->served[at].ns)
			at = i;
	all->served[at].uid = uid;
	all->served[at].ns = all->begun_ns = clock_mono_ns();
}

static uint64_t served_ns(const struct start_queue *all, uid_t uid)
{
	for (size_t i = 0; i < ARRAY_SIZE(all->served); i++)
		if (all->served[i].uid == uid)
			return all->served[i].ns;
	return 0;
}

static int compare(uint64_t a, uint64_t b)
{
	return (a > b) - (a < b);
}

static int by_user(const void *a, const void *b)
{
	const struct tracked *x = (*(struct turn *const *)a)->t, *y = (*(struct turn *const *)b)->t;

	return x->ruid != y->ruid ? compare(x->ruid, y->ruid) : compare(x->turn_ns, y->turn_ns);
}

/* Each user's first job, then each one's second; who was served last comes last. */
static int by_turn(const void *a, const void *b)
{
	const struct turn *x = *(struct turn *const *)a, *y = *(struct turn *const *)b;

	if (x->own_ahead != y->own_ahead)
		return compare(x->own_ahead, y->own_ahead);
	return x->served_ns != y->served_ns ? compare(x->served_ns, y->served_ns)
					    : compare(x->t->turn_ns, y->t->turn_ns);
}

static void put_in_order(struct start_queue *all)
{
	qsort(all->v, all->n, sizeof(*all->v), by_user);
	for (size_t i = 0; i < all->n; i++) {
		struct turn *q = all->v[i], *before = i && all->v[i - 1]->t->ruid == q->t->ruid ? all->v[i - 1] : NULL;

		q->own_ahead = before ? before->own_ahead + 1 : 0;
		q->served_ns = before ? before->served_ns : served_ns(all, q->t->ruid);
	}
	qsort(all->v, all->n, sizeof(*all->v), by_turn);
}

/* ---- answers ----------------------------------------------------------------------------------------------------- */

unsigned start_queue_why(const struct tracked *t, char *buf, size_t cap)
{
	const struct turn *q = t->turn;
	struct need need;
	int n;

	if (!q || !q->reason)
		return REASON_NONE;
	need = claim_need(t);
	if (q->reason == REASON_WAITS_MEMORY && need.likely < need.bytes)
		n = snprintf(
		    buf, cap,
		    "its size is not known: it waits until %s are free, or the jobs before it have shown theirs",
		    say_bytes(need.bytes).s);
	else if (q->reason == REASON_WAITS_MEMORY && need.bytes)
		n = snprintf(buf, cap, "it waits until a node has %s%s for it%s",
			     need.kind == NEED_ASKED ? "" : "about ", say_bytes(need.bytes).s,
			     need.kind == NEED_LEARNT    ? ", as it took before"
			     : need.kind == NEED_GUESSED ? ", as similar jobs took"
							 : "");
	else if (q->reason == REASON_WAITS_CPU && t->claim.asked_milli > 1000)
		n = snprintf(buf, cap, "it waits until a node has %s free processors",
			     say_milli(t->claim.asked_milli).s);
	else
		n = snprintf(buf, cap, "%s", reason_sentence(q->reason));
	if (q->ahead && n > 0 && (size_t)n < cap)
		(void)snprintf(buf + n, cap - (size_t)n, "; %s job%s ahead of it", say_count(q->ahead).s,
			       q->ahead > 1 ? "s are" : " is");
	return q->reason;
}

/* What is known already is said at once: the program may be short, or have no terminal. The move is tried all the same.
 */
static json_t *turn_warning(const struct node *n, const struct turn *q)
{
	const struct peer *p = q->wish[0] ? peer_find(n, q->wish) : NULL;

	return p && reach_none(p) ? json_sprintf("%s cannot be reached (see godwit nodes)", p->name) : NULL;
}

static json_t *turn_reply(const struct turn *q, bool again)
{
	const struct tracked *t = q->t;
	char why[ERR_TEXT_MAX] = "";
	bool waits = again && q->patience == START_WITH_ROOM && start_queue_why(t, why, sizeof(why));

	return json_pack("{s:i, s:s, s:b, s:I, s:o*, s:s*, s:o*}", "pid", t->pid, "node",
			 q->wish[0] ? q->wish : t->node->name, "again", again, "mark", (json_int_t)family_mark_of(t),
			 "warning", turn_warning(t->node, q), "waits", waits ? why : NULL, "own_ahead",
			 waits ? json_integer(q->own_ahead) : NULL);
}

/* Frees it; whoever has it in the list takes it off. Returns its request, which is yet to be answered. */
static struct request *turn_free(struct turn *q)
{
	struct request *req = q->req;

	req->gone = NULL;
	q->t->turn = NULL;
	free(q);
	return req;
}

static void turn_put_off(struct turn *q)
{
	json_t *reply = turn_reply(q, true);

	req_reply(turn_free(q), reply);
}

static void turn_begin(struct turn *q)
{
	struct tracked *t = q->t;
	json_t *reply;

	if (t->claim.must_leave && !strcmp(q->wish, "best"))
		memcpy(q->wish, t->claim.to, sizeof(q->wish));
	else
		t->claim.must_leave = false;
	reply = turn_reply(q, false);
	t->turn_ns = 0;
	if (t->claim.state == CLAIM_WAITS)
		claims_begin(t);
	note_served(t->node->queue, t->ruid);
	placement_begin(t, q->wish, json_object_get(reply, "warning"));
	req_reply(turn_free(q), reply);
}

static void take_off_list(struct start_queue *all, const struct turn *q)
{
	for (size_t i = 0; i < all->n; i++)
		if (all->v[i] == q)
			all->v[i] = all->v[--all->n];
}

/* ---- a look at all ----------------------------------------------------------------------------------------------- */

struct look {
	struct node *n;
	unsigned begun; /* that are about to leave */
	bool full, crowded; /* no more can leave now; and one that began would rather */
	bool surveyed, reserved;
};

static void count_begun(struct node *n, struct tracked *t, void *arg)
{
	*(unsigned *)arg += placement_is_due(t);
}

static void judge_exits(struct look *l)
{
	l->full = moves_leaving(l->n) + l->begun >= policy_params(l->n->policy)->max_moves;
	l->crowded = l->full && policy_better_elsewhere(l->n->policy, (l->begun + 1) * 1000, 1000, NODE_BEGUN_BYTES);
}

static bool waits_for_exit(const struct look *l, const struct turn *q)
{
	uint64_t since = q->patience == START_WITH_ROOM ? MAX(q->t->turn_ns, l->n->queue->begun_ns) : q->t->turn_ns;

	return q->patience != START_NOW && q->wish[0] && clock_mono_ns() < since + TURN_MAX_NS &&
	       (strcmp(q->wish, "best") ? l->full : l->crowded);
}

/* REASON_NONE: it may begin. */
static unsigned obstacle(struct look *l, const struct turn *q)
{
	unsigned reason;

	if (waits_for_exit(l, q))
		return REASON_WAITS_TURN;
	if (q->patience != START_WITH_ROOM)
		return REASON_NONE;
	if (!l->surveyed) /* for want of memory */
		return REASON_WAITS_MEMORY;
	reason = vacancies_take(q->t);
	if (reason && !l->reserved)
		l->reserved = vacancies_reserve(q->t);
	return reason;
}

/* True: it has been answered, and is freed. */
static bool attend(struct look *l, struct turn *q)
{
	struct err e = {0};

	if (q->patience == START_WITH_ROOM && l->surveyed && vacancies_refuse(q->t, &e) < 0) {
		claims_drop(q->t);
		req_refuse_err(turn_free(q), &e);
		return true;
	}
	q->reason = obstacle(l, q);
	if (!q->reason) {
		l->begun += q->wish[0] != '\0';
		turn_begin(q);
		judge_exits(l);
		return true;
	}
	if (clock_mono_ns() < q->due_ns)
		return false;
	if (q->patience != START_WITH_ROOM || !q->req->more) {
		turn_put_off(q);
		return true;
	}
	q->due_ns = clock_mono_ns() + NOTICE_NS;
	req_continue(q->req, turn_reply(q, true));
	return false;
}

static void attend_all(struct node *n)
{
	struct start_queue *all = n->queue;
	struct look l = {.n = n, .surveyed = vacancies_survey(n) == 0};
	size_t kept = 0;

	tracked_each(n, count_begun, &l.begun);
	judge_exits(&l);
	put_in_order(all);
	for (size_t i = 0; i < all->n; i++) {
		all->v[i]->ahead = (unsigned)kept;
		if (!attend(&l, all->v[i]))
			all->v[kept++] = all->v[i];
	}
	all->n = kept;
}

static void on_look(void *arg);

static void look_within(struct node *n, uint64_t ns)
{
	struct start_queue *all = n->queue;

	if (all->timer && all->look_ns <= clock_mono_ns() + ns)
		return;
	loop_remove(all->timer);
	all->look_ns = clock_mono_ns() + ns;
	all->timer = loop_add_timer(n->loop, all->look_ns, on_look, n); /* without one, each second has a look */
}

static void on_look(void *arg)
{
	struct node *n = arg;
	struct start_queue *all = n->queue;
	uint64_t calm;

	loop_remove(take_ptr(all->timer));
	claims_look(n);
	vacancies_unreserve(n);
	if (all->n)
		attend_all(n);
	calm = clock_mono_ns() - all->begun_ns;
	if (all->n || clock_mono_ns() < n->claims->begun_ns + WATCH_NS)
		look_within(n, MIN(MAX(calm / LOOKS, EVERY_NS), RARELY_NS));
}

void start_queue_second(struct node *n)
{
	if (!n->queue->timer && (n->queue->n || n->claims->begun_ns))
		on_look(n);
}

/* ---- coming and going -------------------------------------------------------------------------------------------- */

static void client_gone(struct request *req, void *arg)
{
	struct turn *q = arg;

	take_off_list(q->t->node->queue, q);
	q->wish[0] = '\0';
	claims_drop(q->t);
	turn_begin(q);
}

static bool make_place(struct start_queue *all)
{
	struct turn **v = all->n < all->cap ? all->v : reallocarray(all->v, all->cap * 2 + 16, sizeof(*v));

	if (v && all->n == all->cap)
		all->cap = all->cap * 2 + 16;
	all->v = v ? v : all->v;
	return v;
}

void start_queue_ask(struct request *req, struct tracked *t, const char *wish, enum start_patience patience,
		     uint64_t since_ns)
{
	struct node *n = t->node;
	struct turn *q = make_place(n->queue) ? calloc(1, sizeof(*q)) : NULL;
	uint64_t now = clock_mono_ns();

	if (!q) {
		req_refuse(req, REASON_INTERNAL, "out of memory");
		return;
	}
	start_queue_forget(t);
	placement_forget(t);
	*q = (struct turn){.req = req, .t = t, .patience = patience};
	q->due_ns = now + (patience == START_WITH_ROOM && req->more ? NOTICE_FIRST_NS : ANSWER_NS);
	(void)snprintf(q->wish, sizeof(q->wish), "%s", wish);
	if (!t->turn_ns)
		t->turn_ns = since_ns ? MIN(since_ns, now) : now;
	t->turn = n->queue->v[n->queue->n++] = q;
	req->gone = client_gone;
	req->gone_arg = q;
	if (n->queue->n == 1)
		on_look(n);
	else /* a look for each of a burst would take time by the square of its size */
		look_within(n, EVERY_NS);
}

void start_queue_forget(struct tracked *t)
{
	if (!t->turn)
		return;
	take_off_list(t->node->queue, t->turn);
	turn_put_off(t->turn);
}

void start_queue_free(struct node *n)
{
	struct start_queue *all = n->queue;

	loop_remove(take_ptr(all->timer));
	while (all->n) {
		struct turn *q = all->v[--all->n];

		q->wish[0] = '\0';
		(q->patience == START_WITH_ROOM ? turn_put_off : turn_begin)(q);
	}
	free(take_ptr(all->v));
	all->cap = 0;
}
