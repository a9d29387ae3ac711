/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a host must be rid of, homecoming.c freezes. Here home does so with its own processes, when its memory runs out.
 * Promise: a frozen process runs again as soon as a node has room, unless its user has frozen it; the owner hears of
 * each that Godwit freezes. Must not: freeze the only job at home, for whose end nothing would make room.
 */
#include "freezing.h"

#include <string.h>
#include "base/say.h"
#include "helpers.h"
#include "homecoming.h"
#include "move.h"
#include "node/core/node.h"
#include "node/process/processes.h"
#include "node/process/tty_notice.h"

#define AGAIN_NS (10 * NSEC_PER_SEC) /* after a failure */
#define WORTH_PERCENT 5 /* of home's memory: a smaller process relieves nothing */

void freezing_done(struct tracked *t, enum move_cause cause, const char *from)
{
	bool relieves = !strcmp(from, t->node->name);

	t->frozen_until = cause == MOVE_BY_HAND ? UNTIL_MOVED : relieves ? UNTIL_MUCH_ROOM : UNTIL_ROOM;
	t->not_before_ns = 0;
	families_save_soon(t->node);
	families_save_now(t->node);
	if (cause != MOVE_BY_HAND)
		tty_notice_line(t,
				"%s (process %d) %s %s, and no node has room for it. It is frozen on disk, and goes on "
				"when one has %s free.",
				t->comm, t->pid, relieves ? "does not fit beside the other jobs on" : "had to leave",
				from, say_bytes(move_memory_bytes(t)).s);
}

static void on_done(struct node *n, void *arg, const struct move_result *r)
{
	struct tracked *t = tracked_find(n, (pid_t)(intptr_t)arg);

	if (t && r->err.code)
		t->not_before_ns = clock_mono_ns() + AGAIN_NS;
}

struct survey {
	struct tracked *largest; /* of the processes at home that may be frozen */
	uint64_t bytes;
	pid_t family; /* of a large process at home, */
	bool several; /* and there is one of another */
	bool leaves; /* a process is leaving home */
};

static void survey_one(struct node *n, struct tracked *t, void *arg)
{
	const struct sample_proc *p = t->host[0] || !t->family ? NULL : sampler_find(&n->sampler, t->pid);
	struct survey *s = arg;

	if (!p || p->rss < n->sampler.mem_total / 100 * WORTH_PERCENT)
		return;
	s->leaves |= t->move && !move_is_dry_run(t);
	s->several |= s->family && s->family != t->family;
	s->family = t->family;
	if (p->rss > s->bytes && !t->move && tracked_treat(t) != TREAT_ALONE && !tracked_confined(t) &&
	    clock_mono_ns() >= t->not_before_ns) {
		s->largest = t;
		s->bytes = p->rss;
	}
}

static void thaw(struct node *n, struct tracked *t, void *arg)
{
	const struct survey *s = arg;
	struct err e = {0};

	if (!tracked_on_disk(t) || !t->shepherd || t->move || t->frozen_until == UNTIL_MOVED ||
	    clock_mono_ns() < t->not_before_ns)
		return;
	if (homecoming_thaw(t, t->frozen_until == UNTIL_MUCH_ROOM && s->family, on_done, (void *)(intptr_t)t->pid, &e))
		return;
	if (e.code && e.reason != REASON_NODE_FULL)
		t->not_before_ns = clock_mono_ns() + AGAIN_NS;
}

void freezing_second(struct node *n)
{
	struct survey s = {0};
	struct err e = {0};

	tracked_each(n, survey_one, &s);
	tracked_each(n, thaw, &s);
	if (s.largest && s.several && !s.leaves && homecoming_is_crowded(n, s.bytes) &&
	    !move_start(n, s.largest, HOST_DISK, false, MOVE_FREEZE, on_done, (void *)(intptr_t)s.largest->pid, &e))
		s.largest->not_before_ns = clock_mono_ns() + AGAIN_NS;
}
