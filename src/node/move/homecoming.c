/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The one judge of whether Godwit may bring a process home by its own decision. Hosts, a drain of this node and
 * shepherds all come here.
 * Promise: what is let in fits together, into the machine, the node's control group and the job's. What does not fit is
 * offered to every other node that has room, and else is frozen on disk. Must not: stop a move by hand, or a process
 * that needs home for a call or a signal.
 *
 * Only what the kernel enforces counts: neither `[node] memory` nor what is kept from guests is worth a lost process.
 */
#include "homecoming.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "base/file.h"
#include "base/log.h"
#include "node/host/guest_memory.h"
#include "helpers.h"
#include "node/report/lifecycle.h"
#include "move.h"
#include "node/core/node.h"
#include "node/process/processes.h"
#include "node/process/tty_notice.h"

#define SPARE_PERCENT 1 /* of the node's memory stays free, for page tables and for the move itself */
#define SPARE_LEAST (16ULL << 20)
#define SPARE_MOST (256ULL << 20)
#define NO_DISK_NS (10 * NSEC_PER_SEC) /* for which it is not tried again */
#define PROMISE_NS (90 * NSEC_PER_SEC) /* beside the transfer; a shepherd gives up after a minute */

/* ---- does it fit? ------------------------------------------------------------------------------------------------ */

static uint64_t less(uint64_t a, uint64_t b)
{
	return a > b ? a - b : 0;
}

/* Until its host has sent figures, it is as large as it left, or as the parent that has made it there. */
static uint64_t size_away(const struct tracked *t)
{
	const struct tracked *parent;
	struct proc_stat st;

	if (t->shepherd && t->shepherd->rss)
		return t->shepherd->rss + t->shepherd->spilling.absent;
	if (t->homecoming.left_bytes || proc_read_stat(t->pid, &st) < 0)
		return t->homecoming.left_bytes;
	parent = tracked_find(t->node, st.ppid);
	return parent && parent->host[0] && parent->shepherd ? parent->shepherd->rss : 0;
}

/* What the deputy has already is not free any more. */
static uint64_t still_to_come(const struct tracked *t)
{
	return less(MAX(size_away(t), claims_bytes(t)), sample_status_bytes(t->pid, "RssAnon"));
}

static bool is_ordered_home(const struct tracked *t)
{
	return t->move && t->move->home && !t->move->dry_run && t->move->state != MOVE_MEASURE;
}

static bool is_on_its_way(const struct tracked *t)
{
	uint64_t since_ns = t->homecoming.promised_ns;

	if (!t->host[0])
		return false;
	if (is_ordered_home(t))
		return true;
	return since_ns &&
	       clock_mono_ns() - since_ns < PROMISE_NS + size_away(t) / MOVE_LEAST_BYTES_PER_MS * NSEC_PER_MSEC;
}

struct coming {
	const struct tracked *but;
	uint64_t of_all, of_job; /* bytes */
};

static void add_coming(struct node *n, struct tracked *t, void *arg)
{
	struct coming *c = arg;
	uint64_t bytes = t != c->but && is_on_its_way(t) ? still_to_come(t) : 0;

	c->of_all += bytes;
	c->of_job += t->job.memory_group == c->but->job.memory_group ? bytes : 0;
}

static struct sampler memory_now(const struct node *n)
{
	struct sampler now = n->sampler;

	now.memory_limit = now.memory_kept = 0;
	sampler_memory(&now);
	return now;
}

/* Free at this moment, without what guests of other nodes are still getting, and without so many percent. */
static uint64_t spare_bytes(const struct node *n, unsigned percent)
{
	struct sampler now = memory_now(n);
	uint64_t stays_free = MIN(MAX(now.mem_total / 100 * SPARE_PERCENT, SPARE_LEAST), SPARE_MOST);

	stays_free += now.mem_total / 100 * percent;
	return less(now.mem_free, stays_free + (n->sampler.mem_free - guest_memory_left(n)));
}

static int refuse(const struct tracked *t, const char *who, uint64_t room, struct err *e)
{
	uint64_t has = size_away(t) - MIN(size_away(t), still_to_come(t));

	return err_reason(e, REASON_NODE_FULL, -EBUSY, "it needs %llu MiB, but %s %s has %llu MiB to spare",
			  (unsigned long long)howmany(size_away(t), 1 << 20), who, t->node->name,
			  (unsigned long long)(room + has) >> 20);
}

enum rule { MUST_FIT, OUTGREW_JOB, KEEPS_RESERVE };

static int judge(struct tracked *t, enum rule rule, struct err *e)
{
	bool outgrew_job = rule == OUTGREW_JOB;
	struct coming c = {.but = t};
	uint64_t bytes, room;

	if (!t->shepherd->figures_ns && !size_away(t))
		return err_reason(e, REASON_BUSY, -EAGAIN, "the size of process %d is not known yet", t->pid);
	job_find(&t->job, t->node->name, t->pid);
	/* In this order, what arrives meanwhile counts twice rather than not at all. */
	tracked_each(t->node, add_coming, &c);
	bytes = still_to_come(t);
	room = less(spare_bytes(t->node, rule == KEEPS_RESERVE ? policy_params(t->node->policy)->reserve_percent : 0),
		    c.of_all);
	if (outgrew_job) /* its job's limit is to stop it, and must do so before the node is full */
		bytes = MIN(bytes, t->job.memory);
	if (bytes > room)
		return refuse(t, "its home", room, e);
	room = less(t->job.memory, c.of_job);
	return !outgrew_job && t->job.memory_group && bytes > room ? refuse(t, "its job on", room, e) : 0;
}

static void tell_shepherd(struct tracked *t, enum helper_room room, bool answers)
{
	struct wire_helper_room m = {.room = (uint8_t)room, .answers = answers};

	t->homecoming.refused = room != HELPER_ROOM_YES;
	if (t->shepherd) /* one that takes no message is lost, which its connection tells */
		(void)!helper_send(t->shepherd, NODE_FRAME(t->node, helper_room, &m), -1);
}

/* A move for the sake of speed needs the policy's reserve besides: move_count.c. */
bool homecoming_judges(const struct tracked *t, enum move_cause cause)
{
	return (cause == MOVE_MUST || cause == MOVE_GREW || cause == MOVE_LET_GO || cause == MOVE_THAW) && t->host[0] &&
	       t->shepherd;
}

int homecoming_check(struct tracked *t, enum move_cause cause, struct err *e)
{
	int r;

	if (!homecoming_judges(t, cause))
		return 0;
	r = judge(t, cause == MOVE_GREW ? OUTGREW_JOB : MUST_FIT, e);
	/* At a shutdown, the shepherd gets SIGTERM when there is no daemon to ask any more. */
	if (r == -EBUSY && !t->homecoming.refused)
		tell_shepherd(t, HELPER_ROOM_NO, false);
	return r;
}

/* ---- another node ------------------------------------------------------------------------------------------------ */

struct search {
	pid_t pid;
	enum move_cause cause;
	enum { DISK_NO, DISK_LAST, DISK_TRIED } disk;
	struct err full; /* why it does not come home */
	struct buf tried; /* names, of NODE_NAME_MAX + 1 bytes each */
	move_fn fn;
	void *arg;
};

static bool was_tried(const struct search *s, const char *name)
{
	for (size_t at = 0; at < s->tried.len; at += NODE_NAME_MAX + 1)
		if (!strcmp((const char *)buf_head(&s->tried) + at, name))
			return true;
	return false;
}

/* By gossip, less what we are sending there. The node itself has the last word. */
static uint64_t room_on(const struct node *n, const struct policy_node *there)
{
	uint64_t room = less(there->mem_free, there->mem_total / 100 * policy_params(n->policy)->reserve_percent);

	for (const struct move *m = n->moves; m; m = m->next)
		if (m->t && !m->dry_run && !strcmp(m->to, there->name))
			room = less(room, move_memory_bytes(m->t));
	return room;
}

/* The node with the most room, of those that were not tried. Returns its room; 0: none has enough. */
static uint64_t roomiest(const struct node *n, uint64_t bytes, const char *but, const struct search *s,
			 char ret[static NODE_NAME_MAX + 1])
{
	uint64_t most = bytes;
	struct policy_node_view v;
	unsigned cursor = 0;

	ret[0] = '\0';
	while (!n->drained && !n->leaving && policy_node_next(n->policy, &cursor, &v)) {
		if (v.health != POLICY_ALIVE || v.left || v.node->state & POLICY_TAKES_NONE ||
		    !strcmp(v.node->name, but) || (s && was_tried(s, v.node->name)) || room_on(n, v.node) <= most)
			continue;
		most = room_on(n, v.node);
		(void)snprintf(ret, NODE_NAME_MAX + 1, "%s", v.node->name);
	}
	return ret[0] ? most : 0;
}

uint64_t homecoming_roomiest(const struct node *n, uint64_t bytes, const char *but, char ret[static NODE_NAME_MAX + 1])
{
	return roomiest(n, bytes, but, NULL, ret);
}

uint64_t homecoming_spare(const struct node *n)
{
	return spare_bytes(n, policy_params(n->policy)->reserve_percent);
}

bool homecoming_is_crowded(const struct node *n, uint64_t bytes)
{
	struct sampler now = memory_now(n);
	char to[NODE_NAME_MAX + 1];

	return now.mem_free < now.mem_total / 100 * policy_params(n->policy)->usher_percent &&
	       (n->stay || !roomiest(n, bytes, "", NULL, to));
}

/* disk: why it is not frozen; "": that was not tried. */
static void note_no_place(struct tracked *t, const struct search *s, const char *disk, struct err *e)
{
	(void)err_reason(e, REASON_NODE_FULL, -EBUSY, "%.200s, and no other node %s%s%.150s", s->full.text,
			 s->tried.len || t->node->drained || t->node->leaving ? "takes it" : "has room",
			 *disk ? "; nor can it be frozen: " : "", disk);
	if (t->homecoming.told || tracked_on_disk(t))
		return;
	t->homecoming.told = true;
	log_warn("process %d (%s) stays on %s: %s", t->pid, t->comm, t->host, e->text);
	lifecycle_refused(t, t->node->name, e);
	tty_notice_line(
	    t,
	    "%s (process %d) is to leave %s, but has no place: %s. It is lost if %s shuts down or runs out of memory.",
	    t->comm, t->pid, t->host, e->text, t->host);
}

static bool lacks_disk(const struct tracked *t)
{
	return t->homecoming.no_disk_ns && clock_mono_ns() < t->homecoming.no_disk_ns + NO_DISK_NS;
}

static void on_tried(struct node *n, void *arg, const struct move_result *r);

/* False: no move was begun, and e says why. */
static bool try_next(struct tracked *t, struct search *s, struct err *e)
{
	char to[NODE_NAME_MAX + 1] = "";
	struct err refusal = {0};

	while (roomiest(t->node, spilling_is_on(t) ? SPILLED_IMAGE_BYTES : size_away(t), t->host, s, to)) {
		if (buf_append(&s->tried, to, sizeof(to)) < 0) {
			(void)err_set(e, -ENOMEM, "out of memory");
			return false;
		}
		if (move_start(t->node, t, to, false, s->cause, on_tried, s, &refusal))
			return true;
		log_debug("process %d does not go to %s: %s", t->pid, to, refusal.text);
		refusal = (struct err){0};
	}
	if (s->disk == DISK_LAST && lacks_disk(t)) {
		(void)snprintf(refusal.text, sizeof(refusal.text), "%s", t->homecoming.no_disk);
	} else if (s->disk == DISK_LAST) {
		s->disk = DISK_TRIED;
		if (move_start(t->node, t, HOST_DISK, false, MOVE_FREEZE, on_tried, s, &refusal))
			return true;
	}
	note_no_place(t, s, refusal.text, e);
	return false;
}

static void search_free(struct search *s)
{
	buf_release(&s->tried);
	free(s);
}

static struct search *search_new(const struct tracked *t, bool or_disk, move_fn fn, void *arg, struct err *e)
{
	struct search *s = malloc(sizeof(*s));

	if (!s) {
		(void)err_set(e, -ENOMEM, "out of memory");
		return NULL;
	}
	*s = (struct search){.pid = t->pid,
			     .cause = tracked_on_disk(t) ? MOVE_THAW : MOVE_MUST,
			     .disk = or_disk && !tracked_on_disk(t) ? DISK_LAST : DISK_NO,
			     .fn = fn,
			     .arg = arg};
	buf_init(&s->tried, 0);
	return s;
}

/* Home or a node has refused it for `why`. False: the search is over, and *why says what it has come to. */
static bool search_on(struct tracked *t, struct search *s, bool target_fault, struct err *why)
{
	bool by_node = target_fault || reason_kind(why->reason) == REASON_KIND_node || why->reason == REASON_EVICTED;

	if (!t || !t->host[0] || !t->shepherd || t->move)
		return false;
	if (s->disk == DISK_TRIED && (why->reason == REASON_NO_DISK || why->reason == REASON_NODE_VERSION)) {
		t->homecoming.no_disk_ns = clock_mono_ns();
		(void)snprintf(t->homecoming.no_disk, sizeof(t->homecoming.no_disk), "%.159s", why->text);
		*why = (struct err){0};
		note_no_place(t, s, t->homecoming.no_disk, why);
	}
	if (s->disk == DISK_TRIED || !(s->full.code ? by_node : why->reason == REASON_NODE_FULL))
		return false;
	if (!s->full.code)
		s->full = *why;
	*why = (struct err){0};
	return try_next(t, s, why);
}

static void on_tried(struct node *n, void *arg, const struct move_result *r)
{
	struct search *s = arg;
	struct move_result result = *r;

	if (r->err.code && search_on(tracked_find(n, s->pid), s, r->target_fault, &result.err))
		return;
	if (s->fn)
		s->fn(n, s->arg, &result);
	search_free(s);
}

bool homecoming_move(struct tracked *t, bool or_disk, move_fn fn, void *arg, struct err *e)
{
	struct search *s = NULL;

	if (spilling_ends_keeper(t))
		(void)err_reason(e, REASON_BUSY, -EAGAIN, "process %d holds spilled pages, and ends instead", t->pid);
	else if (!or_disk && tracked_has_host(t) && (t->protection.options & RUN_SPILL))
		(void)err_reason(e, REASON_SPILLS, -EBUSY, "process %d spills when its host runs short", t->pid);
	else
		s = search_new(t, or_disk, fn, arg, e);
	if (!s)
		return false;
	if (move_start(t->node, t, "", false, s->cause, on_tried, s, e) || search_on(t, s, false, e))
		return true;
	search_free(s);
	return false;
}

/* e: why it does not come home. */
static bool move_elsewhere(struct tracked *t, move_fn fn, void *arg, struct err *e)
{
	struct search *s = search_new(t, true, fn, arg, e);

	if (!s)
		return false;
	if (search_on(t, s, false, e))
		return true;
	search_free(s);
	return false;
}

bool homecoming_thaw(struct tracked *t, bool with_reserve, move_fn fn, void *arg, struct err *e)
{
	if (is_on_its_way(t)) /* its shepherd has asked by itself */
		return false;
	if (judge(t, with_reserve ? KEEPS_RESERVE : MUST_FIT, e) < 0)
		return move_elsewhere(t, fn, arg, e);
	return homecoming_move(t, false, fn, arg, e);
}

/* ---- shepherds --------------------------------------------------------------------------------------------------- */

void homecoming_greet(struct helper *h)
{
	struct tracked *t = tracked_find(h->node, (pid_t)h->pid);

	if (t)
		tell_shepherd(t, HELPER_ROOM_YES, false);
}

void homecoming_tell(struct tracked *t)
{
	if (!t->homecoming.awaited)
		tell_shepherd(t, judge(t, MUST_FIT, NULL) == 0 ? HELPER_ROOM_YES : HELPER_ROOM_NO, false);
}

void homecoming_asked(struct helper *h, const struct wire_helper_room_ask *m)
{
	struct tracked *t = tracked_find(h->node, (pid_t)h->pid);
	struct err e = {0};

	if (!t || t->shepherd != h)
		return;
	h->rss = m->bytes;
	if (tracked_on_disk(t)) /* it has a signal, or has gone back */
		t->frozen_until = UNTIL_ROOM;
	if (spilling_ends_keeper(t)) {
		tell_shepherd(t, HELPER_ROOM_NO, true);
		return;
	}
	if (!t->host[0] || is_ordered_home(t) || judge(t, MUST_FIT, &e) == 0) {
		t->homecoming.promised_ns = clock_mono_ns();
		tell_shepherd(t, HELPER_ROOM_YES, true);
		return;
	}
	if (!m->evicted)
		log_info("process %d (%s) stays on %s: %s", t->pid, t->comm, t->host, e.text);
	t->homecoming.awaited = m->evicted && (t->move || move_elsewhere(t, NULL, NULL, &e));
	tell_shepherd(t, t->homecoming.awaited ? HELPER_ROOM_WAIT : HELPER_ROOM_NO, true);
}

void homecoming_moved(struct tracked *t)
{
	t->homecoming.promised_ns = 0;
	t->homecoming.awaited = t->homecoming.told = false;
}

static void look_again(struct node *n, struct tracked *t, void *arg)
{
	struct err e = {0};

	if (!t->homecoming.refused || !t->host[0] || !t->shepherd || t->move)
		return;
	if (t->homecoming.awaited)
		tell_shepherd(t, HELPER_ROOM_NO, true);
	else if (judge(t, MUST_FIT, &e) == 0)
		tell_shepherd(t, HELPER_ROOM_YES, false);
	t->homecoming.awaited = false;
}

void homecoming_second(struct node *n)
{
	tracked_each(n, look_again, NULL);
}
