/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One view of the whole cluster, for whoever asks this node: what it knows itself, and what the other daemons say of
 * their processes.
 * Promise: an answer within two seconds, however many nodes there are and whatever they do; what is missing is named;
 * all clients of one user cost the others one question a second. Must not: show somebody more than each node shows to
 * him.
 *
 * A round asks all nodes at once and waits for them for WAIT_NS. One that has missed it is asked again, but not waited
 * for until it has answered; what it said last stands in for it, and after QUIET_NS the view says so.
 *
 * Before a round, the daemon finds out whether computing processes at home are confined, up to eight a second. It waits
 * up to 0.7 s for that, too.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include "summary.h"
#include "overview.h"
#include "node/core/config.h"
#include "node/process/helpers.h"
#include "node/core/json.h"
#include "lifecycle.h"
#include "dry_runs.h"
#include "node/core/node.h"
#include "node/cluster/peers.h"
#include "node/process/processes.h"
#include "node/cluster/questions.h"
#include "node/core/users.h"
#include "rows.h"

#define WAIT_NS (700 * NSEC_PER_MSEC)
#define ANSWER_NS (5 * NSEC_PER_SEC) /* until a question is given up, and asked again */
#define FRESH_NS (900 * NSEC_PER_MSEC) /* a view serves everybody who asks for so long */
#define FRESH_COST 50 /* or so many times what it took to make, so that it costs at most 2 % of a processor */
#define QUIET_NS (5 * NSEC_PER_SEC) /* busy nodes are slow to answer */
#define KEEP_NS (60 * NSEC_PER_SEC) /* a view that nobody has asked for is forgotten */
#define LOST_US (600LL * 1000 * 1000) /* so long a loss stands above what came later */
#define LOST_MAX 100 /* losses that a node tells */
#define LATELY_US (10LL * 1000 * 1000) /* moves are counted for so long */
#define WAITING_MAX 1024 /* clients of one user at once */
#define BYTES_MAX (3U << 20) /* of an answer: more would cut off its reader */

struct told { /* by another node */
	struct told *next;
	struct view *view;
	char name[NODE_NAME_MAX + 1];
	struct question *question; /* nullptr: it has answered, or cannot be asked */
	json_t *processes; /* as it said last; nullptr: never */
	json_t *event; /* of its own processes, the newest that is worth a sentence; null or nullptr: none */
	json_t *lately; /* as recent_events() of that node has said; nullptr: it has not */
	uint64_t answered_ns;
	bool waited; /* this round waits for it */
	bool late; /* it has missed the last round */
	bool known; /* it still is a node of the cluster */
	struct err err; /* why it has not answered; code 0: it has */
};

struct view { /* of one user */
	struct view *next;
	struct node *node;
	struct seer seer;
	struct told *nodes;
	struct request *waiting[WAITING_MAX];
	unsigned n_waiting;
	unsigned open; /* nodes that this round waits for */
	struct loop_watch *round; /* its end; nullptr: there is none */
	json_t *reply; /* the last one; nullptr: none */
	uint64_t fresh_ns; /* it serves until then */
	uint64_t used_ns;
};

/* ---- what this node tells ---------------------------------------------------------------------------------------- */

struct gathering {
	const struct seer *seer;
	json_t *list;
};

/* Of others' processes the arguments are nobody's business. */
static void add_process_row(const struct gathering *g, json_t *row, bool own)
{
	if (!own && g->seer->uid != 0)
		(void)json_object_set(row, "command", json_object_get(row, "comm"));
	(void)json_object_set_new(row, "own", json_boolean(own));
	(void)json_array_append_new(g->list, row);
}

static void add_tracked(struct node *n, struct tracked *t, void *arg)
{
	struct gathering *g = arg;
	bool own = t->ruid == g->seer->uid;

	if ((own || g->seer->all) && (t->family || t->shepherd || t->move || t->moves || t->treat != TREAT_AUTO) &&
	    !tracked_ended_unseen(t))
		add_process_row(g, row_of_process(n, t), own);
}

static json_t *own_processes(struct node *n, const struct seer *seer)
{
	struct gathering g = {.seer = seer, .list = json_array()};
	const struct helper *h;

	tracked_each(n, add_tracked, &g);
	for (h = n->helpers; h; h = h->next) {
		bool own = !strcmp(h->user, seer->user);

		if (h->greeted && h->kind == HELPER_AGENT && h->arrived_ns && (own || seer->all))
			add_process_row(&g, row_of_guest(n, h), own);
	}
	return g.list;
}

/* Is it worth a sentence? */
static bool is_worth(const json_t *event)
{
	static const char *const worth[] = {"moved", "home", "lost"};
	char what[16] = "";

	json_get_text(event, "event", what, sizeof(what));
	for (size_t i = 0; i < ARRAY_SIZE(worth); i++)
		if (!strcmp(what, worth[i]))
			return true;
	return json_get_int(event, "signal", 0) || json_get_int(event, "exit", 0);
}

/* The newest event counts, but a loss for LOST_US more than what came after it. 0: there is none. */
static int64_t weight_of(const json_t *event)
{
	const char *what = json_string_value(json_object_get(event, "event"));

	return json_get_int(event, "time_us", 0) + (what && !strcmp(what, "lost") ? LOST_US : 0);
}

/* That event of the user's own processes of this node; null: there is none. */
static json_t *last_event(const struct node *n, const struct seer *seer)
{
	const struct history *h = lifecycle_history(n);
	json_t *best = json_null();

	for (size_t i = h ? history_count(h) : 0; i-- > 0;) {
		const struct history_line *line = history_at(h, i);
		json_t *event;

		if (weight_of(best) > (int64_t)line->time_us + LOST_US)
			break;
		if (line->uid != seer->uid || (json_is_object(best) && !strstr(line->text, "\"lost\"")))
			continue;
		event = json_loadb(line->text, line->len, 0, nullptr);
		if (is_worth(event) && weight_of(event) > weight_of(best) && !lifecycle_was_retried(n, event)) {
			json_decref(best);
			best = event;
		} else {
			json_decref(event);
		}
	}
	return best;
}

/* Of the user's own processes of this node: {lost: the events of LOST_US, moved: how many moved in LATELY_US}. */
static json_t *recent_events(const struct node *n, const struct seer *seer)
{
	const struct history *h = lifecycle_history(n);
	int64_t now_us = (int64_t)(clock_real_ns() / NSEC_PER_USEC);
	json_t *lost = json_array(), *moved = json_object(), *all;

	for (size_t i = h ? history_count(h) : 0; i-- > 0;) {
		const struct history_line *line = history_at(h, i);
		int64_t ago_us = now_us - (int64_t)line->time_us;
		char what[16] = "", pid[24];
		json_t *event;

		if (ago_us > LOST_US)
			break;
		if (line->uid != seer->uid ||
		    !(strstr(line->text, "\"lost\"") || (ago_us <= LATELY_US && strstr(line->text, "\"from\""))))
			continue;
		event = json_loadb(line->text, line->len, 0, nullptr);
		json_get_text(event, "event", what, sizeof(what));
		(void)snprintf(pid, sizeof(pid), "%d", line->pid);
		if (ago_us <= LATELY_US && (!strcmp(what, "moved") || !strcmp(what, "home")))
			(void)json_object_set_new(moved, pid, json_true());
		if (!strcmp(what, "lost") && json_array_size(lost) < LOST_MAX && !lifecycle_was_retried(n, event)) {
			(void)json_object_set_new(event, "home", json_string(n->name));
			(void)json_array_append(lost, event);
		}
		json_decref(event);
	}
	all = json_pack("{s:o, s:I}", "lost", lost, "moved", (json_int_t)json_object_size(moved));
	json_decref(moved);
	return all;
}

/* The same name with another number is somebody else, as for godwit exec. */
json_t *overview_told(struct node *n, const json_t *params, struct err *e)
{
	struct seer seer = {.uid = (uid_t)json_get_int(params, "uid", -1),
			    .all = json_is_true(json_object_get(params, "all"))};
	struct user user;
	json_t *list;
	size_t left_out;
	int r;

	json_get_text(params, "user", seer.user, sizeof(seer.user));
	r = user_by_name(seer.user, &user, e);
	if (r == -EAGAIN)
		return nullptr;
	if (r < 0 || user.uid != seer.uid)
		seer.uid = (uid_t)-1;
	list = own_processes(n, &seer);
	(void)dry_runs_start(n, seer.uid, seer.all); /* for the next round */
	left_out = json_shorten(list, BYTES_MAX);
	return json_pack("{s:s, s:I, s:o, s:o, s:o}", "node", n->name, "left_out", (json_int_t)left_out, "event",
			 last_event(n, &seer), "lately", recent_events(n, &seer), "processes", list);
}

/* ---- what others have told --------------------------------------------------------------------------------------- */

static void told_free(struct told *t)
{
	question_forget(t->question);
	json_decref(t->processes);
	json_decref(t->event);
	json_decref(t->lately);
	free(t);
}

static struct told *told_get(struct view *v, const char *name)
{
	struct told *t;

	for (t = v->nodes; t && strcmp(t->name, name) != 0; t = t->next)
		;
	if (t)
		return t;
	t = calloc(1, sizeof(*t));
	if (!t)
		return nullptr;
	*t = (struct told){.next = v->nodes, .view = v};
	(void)snprintf(t->name, sizeof(t->name), "%s", name);
	v->nodes = t;
	return t;
}

/* Since when nothing has come from the node, in seconds; 0 while that says nothing. */
static unsigned silent_s(const struct told *t)
{
	const struct node *n = t->view->node;
	const struct peer *p = peer_find(n, t->name);
	uint64_t now = clock_mono_ns(), heard = t->answered_ns;
	struct policy_node_view v;

	if (!t->err.code || (t->err.reason != REASON_TIMEOUT && t->err.reason != REASON_NODE_UNREACHABLE))
		return 0;
	if (p && p->heard_ns > heard)
		heard = p->heard_ns;
	if (policy_node_find(n->policy, t->name, &v) && v.node->seq && v.said_ns > (int64_t)heard)
		heard = (uint64_t)v.said_ns;
	return heard && now - heard >= QUIET_NS ? (unsigned)((now - heard) / NSEC_PER_SEC) : 0;
}

/* ---- the reply --------------------------------------------------------------------------------------------------- */

static void key_of(const json_t *row, char *buf, size_t cap)
{
	const char *home = json_string_value(json_object_get(row, "home"));

	(void)snprintf(buf, cap, "%s/%lld", home ? home : "", (long long)json_get_int(row, "pid", 0));
}

/* As its host tells it. */
static bool is_guest(const json_t *row)
{
	return json_get_int(row, "uid", 0) < 0;
}

/* Of a process that is away its home knows all but what only its host can measure. */
static void measured_there(json_t *row, const json_t *guests)
{
	static const char *const fields[] = {"waits", "waits_home"};
	const json_t *guest;
	char key[100];

	key_of(row, key, sizeof(key));
	guest = json_object_get(guests, key);
	for (size_t i = 0; guest && i < ARRAY_SIZE(fields); i++)
		(void)json_object_set(row, fields[i], json_object_get(guest, fields[i]));
}

/* Calls fn for the list of each node, this one first. */
static void each_list(struct view *v, json_t *own, void (*fn)(json_t *list, const struct told *t, void *arg), void *arg)
{
	fn(own, nullptr, arg);
	for (struct told *t = v->nodes; t; t = t->next)
		if (t->processes)
			fn(t->processes, t, arg);
}

struct merge {
	const struct view *view;
	json_t *guests, *homes, *all;
};

/* Its home says now what there is of its processes: what a host has said of them, perhaps long ago, counts no more. */
static bool home_answers(const struct view *v, const json_t *row)
{
	const char *home = json_string_value(json_object_get(row, "home"));
	const struct told *t;

	if (!home || !strcmp(home, v->node->name))
		return home;
	for (t = v->nodes; t && strcmp(t->name, home) != 0; t = t->next)
		;
	return t && t->processes && !t->err.code;
}

static void merge_guests(json_t *list, const struct told *t, void *arg)
{
	struct merge *m = arg;
	char key[100];
	json_t *row;
	size_t i;

	json_array_foreach(list, i, row)
	{
		key_of(row, key, sizeof(key));
		(void)json_object_set(is_guest(row) ? m->guests : m->homes, key, row);
	}
}

static void merge_rows(json_t *list, const struct told *t, void *arg)
{
	struct merge *m = arg;
	char key[100];
	json_t *row;
	size_t i;

	json_array_foreach(list, i, row)
	{
		key_of(row, key, sizeof(key));
		if (is_guest(row) && (json_object_get(m->homes, key) || home_answers(m->view, row)))
			continue;
		if (!is_guest(row))
			measured_there(row, m->guests);
		(void)json_object_set_new(row, "silent", json_boolean(t && silent_s(t)));
		(void)json_array_append(m->all, row);
	}
}

/* A process is on a silent node also when its home answers. */
static void mark_silent(const struct view *v, json_t *processes)
{
	const struct told *t;
	json_t *row;
	size_t i;

	for (t = v->nodes; t; t = t->next) {
		if (!silent_s(t))
			continue;
		json_array_foreach(processes, i, row)
		{
			const char *node = json_string_value(json_object_get(row, "node"));

			if (node && !strcmp(node, t->name))
				(void)json_object_set_new(row, "silent", json_true());
		}
	}
}

static json_t *missing_json(const struct view *v, json_t *nodes)
{
	json_t *list = json_array(), *node;
	const struct told *t;
	size_t i;

	for (t = v->nodes; t; t = t->next) {
		unsigned silent = silent_s(t);
		const char *name;

		json_array_foreach(nodes, i, node)
		{
			name = json_string_value(json_object_get(node, "name"));
			if (name && !strcmp(name, t->name))
				(void)json_object_set_new(node, "silent_s", json_integer(silent));
		}
		/* For a moment, what it said last stands for it. */
		if (!t->known || !t->err.code || (t->processes && !silent && t->err.reason == REASON_TIMEOUT))
			continue;
		(void)json_array_append_new(list, json_pack("{s:s, s:s, s:o, s:i}", "node", t->name, "reason",
							    reason_word(t->err.reason), "sentence",
							    json_text(t->err.text), "silent_s", (int)silent));
	}
	return list;
}

/* That of all nodes. */
static json_t *newest_event(const struct view *v)
{
	json_t *event = last_event(v->node, &v->seer);

	for (const struct told *t = v->nodes; t; t = t->next) {
		if (weight_of(t->event) <= weight_of(event))
			continue;
		json_decref(event);
		event = json_incref(t->event);
	}
	return event;
}

/* Adds "lost" and "moved" of all nodes. What one has said before it fell silent grows old, and is left out. */
static void add_lately(const struct view *v, json_t *reply)
{
	json_t *own = recent_events(v->node, &v->seer), *lost = json_object_get(own, "lost");
	json_int_t moved = json_get_int(own, "moved", 0);

	for (const struct told *t = v->nodes; t; t = t->next) {
		json_int_t theirs = json_get_int(t->lately, "moved", 0);

		if (t->err.code)
			continue;
		if (json_array_size(lost) < LOST_MAX)
			(void)json_array_extend(lost, json_object_get(t->lately, "lost"));
		moved += theirs > 0 && theirs < INT32_MAX ? theirs : 0;
	}
	(void)json_object_set(reply, "lost", lost);
	(void)json_object_set_new(reply, "moved", json_integer(moved));
	json_decref(own);
}

static void make_reply(struct view *v)
{
	struct node *n = v->node;
	clock_t began = clock(); /* of the processor: that others are busy makes no view last longer */
	uint64_t cost_ns;
	json_t *own = own_processes(n, &v->seer), *nodes = rows_of_nodes(n), *missing = missing_json(v, nodes);
	struct merge m = {.view = v, .guests = json_object(), .homes = json_object(), .all = json_array()};
	size_t left_out;

	each_list(v, own, merge_guests, &m);
	each_list(v, own, merge_rows, &m);
	mark_silent(v, m.all);
	json_decref(v->reply);
	v->reply = json_pack("{s:s, s:s, s:o, s:s, s:I, s:f, s:o, s:O, s:O, s:O}", "self", n->name, "cluster",
			     n->keys ? keys_fingerprint(n->keys) : "", "user", json_text(v->seer.user), "version",
			     GODWIT_VERSION, "time", (json_int_t)(clock_real_ns() / NSEC_PER_SEC), "moves_from",
			     policy_moves_from(n->policy) / 1000.0, "event", newest_event(v), "nodes", nodes, "missing",
			     missing, "processes", m.all);
	add_lately(v, v->reply);
	(void)json_object_set_new(v->reply, "answers", summary_make(v->reply));
	left_out = json_shorten(m.all, BYTES_MAX);
	(void)json_object_set_new(v->reply, "left_out", json_integer((json_int_t)left_out));
	json_decref(own);
	json_decref(nodes);
	json_decref(missing);
	json_decref(m.guests);
	json_decref(m.homes);
	json_decref(m.all);
	cost_ns = (uint64_t)(clock() - began) * (NSEC_PER_SEC / CLOCKS_PER_SEC);
	v->fresh_ns = clock_mono_ns() + (cost_ns * FRESH_COST > FRESH_NS ? cost_ns * FRESH_COST : FRESH_NS);
}

static void answer_all(struct view *v)
{
	while (v->n_waiting) {
		struct request *req = v->waiting[--v->n_waiting];

		req->gone = nullptr;
		req_reply(req, v->reply ? json_incref(v->reply) : nullptr);
	}
}

/* ---- a round ----------------------------------------------------------------------------------------------------- */

static void round_end(struct view *v)
{
	for (struct told *t = v->nodes; t; t = t->next) {
		t->late |= t->waited;
		t->waited = false;
		if (t->question && t->late)
			(void)err_reason(&t->err, REASON_TIMEOUT, -ETIMEDOUT, "%s has not answered in time", t->name);
	}
	v->open = 0;
	loop_remove(take_ptr(v->round));
	make_reply(v);
	answer_all(v);
}

static void round_over(void *arg)
{
	struct view *v = arg;

	v->round = nullptr;
	round_end(v);
}

static void told_answer(struct node *n, void *arg, json_t *answer, const struct err *e)
{
	struct told *t = arg;
	struct view *v = t->view;
	json_t *list = json_object_get(answer, "processes");

	t->question = nullptr;
	t->err = *e;
	if (!e->code && !json_is_array(list))
		(void)err_reason(&t->err, REASON_PROTOCOL, -EPROTO, "%s has sent an answer that cannot be read",
				 t->name);
	if (!t->err.code) {
		json_decref(t->processes);
		t->processes = json_incref(list);
		json_decref(t->event);
		t->event = json_incref(json_object_get(answer, "event"));
		json_decref(t->lately);
		t->lately = json_incref(json_object_get(answer, "lately"));
		t->answered_ns = clock_mono_ns();
		t->late = false;
	}
	if (!t->waited)
		return;
	t->waited = false;
	if (--v->open == 0 && v->round)
		round_end(v);
}

static void ask_one(struct view *v, const char *name)
{
	struct told *t = told_get(v, name);
	json_t *params;
	struct err e = {0};

	if (!t)
		return;
	t->known = true;
	if (!t->question) {
		params = json_pack("{s:s, s:I, s:b}", "user", v->seer.user, "uid", (json_int_t)v->seer.uid, "all",
				   v->seer.all);
		t->question = question_ask(v->node, name, "processes", params, ANSWER_NS, told_answer, t, &e);
		json_decref(params);
		if (!t->question)
			t->err = e;
	}
	t->waited = t->question && !t->late;
	v->open += t->waited;
}

static void round_begin(struct view *v)
{
	struct node *n = v->node;
	struct policy_node_view known;
	struct told *t, **p;
	const struct peer *peer;
	unsigned cursor = 0;

	for (t = v->nodes; t; t = t->next)
		t->known = false;
	while (policy_node_next(n->policy, &cursor, &known))
		if (known.health != POLICY_SELF && !known.left)
			ask_one(v, known.node->name);
	for (peer = n->peers; peer; peer = peer->next)
		if (!peer->left && !policy_node_find(n->policy, peer->name, &known))
			ask_one(v, peer->name);
	for (p = &v->nodes; *p;) { /* what has left the cluster */
		t = *p;
		if (t->known) {
			p = &t->next;
			continue;
		}
		*p = t->next;
		told_free(t);
	}
	v->round = v->open ? loop_add_timer(n->loop, clock_mono_ns() + WAIT_NS, round_over, v) : nullptr;
	if (!v->round)
		round_end(v);
}

/* ---- views ------------------------------------------------------------------------------------------------------- */

static void view_free(struct view *v)
{
	struct view **p;

	for (p = &v->node->views; *p != v; p = &(*p)->next)
		;
	*p = v->next;
	loop_remove(v->round);
	answer_all(v);
	while (v->nodes) {
		struct told *t = v->nodes;

		v->nodes = t->next;
		told_free(t);
	}
	json_decref(v->reply);
	free(v);
}

static struct view *view_get(struct node *n, uid_t uid, bool all)
{
	struct view *v;

	for (v = n->views; v && (v->seer.uid != uid || v->seer.all != all); v = v->next)
		;
	if (!v) {
		v = calloc(1, sizeof(*v));
		if (!v)
			return nullptr;
		*v = (struct view){.next = n->views, .node = n, .seer = {.uid = uid, .all = all}};
		n->views = v;
	}
	(void)snprintf(v->seer.user, sizeof(v->seer.user), "%s", user_to_show(uid).name);
	v->used_ns = clock_mono_ns();
	return v;
}

static void client_gone(struct request *req, void *arg)
{
	struct view *v = arg;

	for (unsigned i = 0; i < v->n_waiting; i++) {
		if (v->waiting[i] == req) {
			v->waiting[i] = v->waiting[--v->n_waiting];
			break;
		}
	}
	req_reply(req, nullptr);
}

void method_cluster(struct request *req)
{
	struct node *n = req->data;
	struct err e = {0};
	bool all = false;
	struct user user;
	struct view *v;

	if (req_bool(req, "all", false, &all) < 0 || user_puts_off(req, method_cluster))
		return;
	if (user_by_uid(req->uid, &user, &e) == -EAGAIN) { /* other nodes know a user by the name */
		req_refuse_err(req, &e);
		return;
	}
	if (dry_runs_start(n, req->uid, all) && request_put_off(req, method_cluster))
		return;
	v = view_get(n, req->uid, all);
	if (!v || v->n_waiting == ARRAY_SIZE(v->waiting)) {
		req_refuse(req, REASON_BUSY, "too many ask for the view of the cluster");
		return;
	}
	req->gone = client_gone;
	req->gone_arg = v;
	v->waiting[v->n_waiting++] = req;
	if (v->round)
		return;
	if (v->reply && v->used_ns < v->fresh_ns)
		answer_all(v);
	else
		round_begin(v);
}

void overview_second(struct node *n)
{
	struct view *v = n->views;

	while (v) {
		struct view *next = v->next;

		if (!v->round && clock_mono_ns() > v->used_ns + KEEP_NS)
			view_free(v);
		v = next;
	}
}

void overview_free(struct node *n)
{
	while (n->views)
		view_free(n->views);
}
