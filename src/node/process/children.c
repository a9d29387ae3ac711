/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The children of xargs, make and their like, which a sample would find half a second late on average.
 * Promise: while such children gain from leaving, the next one is found within a small part of the time between two.
 * Must not: watch a process for longer than five seconds after the last sign of that.
 *
 * The daemon may not listen to the kernel's events of processes, so it reads the lists of children in /proc.
 *
 * A watch ends early if the tasks turn out to take less than 100 ms.
 */
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include "base/file.h"
#include "base/threads.h"
#include "children.h"
#include "node/core/node.h"
#include "node/balance/placement.h"
#include "processes.h"

#define WATCH_NS (5 * NSEC_PER_SEC)
#define PAUSE_LEAST_NS (10 * NSEC_PER_MSEC)
#define LOOKS 16 /* a pause is this part of the time since the last new child */
#define IDLE_TIMES 50 /* and at least so many times the last look's CPU time */
#define ANCESTORS_MOST 8 /* shells and wrappers stand between a task and what has started it */
#define THREADS_MOST 64 /* of further threads' children the sampler tells, */
#define NEW_MOST 64 /* and of further new ones */

/* Each thread has a list of its own. all: also those that are known. */
static size_t list_children(const struct tracked *t, bool all, pid_t *ret, size_t cap)
{
	_cleanup_thread_walk_ struct thread_walk threads = {.pid = t->pid};
	size_t n = 0;
	pid_t tid;

	for (unsigned i = 0; i < THREADS_MOST && n < cap && (tid = thread_walk_next(&threads)); i++) {
		_cleanup_fclose_ FILE *children = proc_open_children(t->pid, tid);

		while (n < cap && (ret[n] = proc_next_child(children)))
			n += all || !tracked_find(t->node, ret[n]);
	}
	return n;
}

bool children_exist(const struct tracked *t)
{
	pid_t child;

	return list_children(t, true, &child, 1);
}

void children_place(struct tracked *t)
{
	pid_t children[NEW_MOST];
	size_t n = list_children(t, false, children, NEW_MOST);

	for (size_t i = 0; i < n; i++) {
		struct tracked *child = family_child(t, children[i]);

		if (child)
			placement_child(child);
	}
	if (n)
		t->watch.found_ns = clock_mono_ns();
}

static void look_for_children(void *arg);

/* took_ns: the last look. */
static void look_later(struct tracked *t, uint64_t took_ns)
{
	struct children_watch *w = &t->watch;
	uint64_t now = clock_mono_ns(), least = MAX(took_ns * IDLE_TIMES, PAUSE_LEAST_NS);
	uint64_t next = now + MAX((now - w->found_ns) / LOOKS, least);

	w->timer = next < w->until_ns ? loop_add_timer(t->node->loop, next, look_for_children, t) : NULL;
}

static void look_for_children(void *arg)
{
	uint64_t before = clock_cpu_ns();
	struct tracked *t = arg;
	struct proc_stat st;

	t->watch.timer = NULL;
	if (proc_read_stat(t->pid, &st) < 0 || st.start_time != t->start_time ||
	    proc_has_ended(st.state, st.num_threads))
		return;
	children_place(t);
	look_later(t, clock_cpu_ns() - before);
}

static void begin_watch(struct tracked *t)
{
	uint64_t now = clock_mono_ns();

	t->watch.until_ns = now + WATCH_NS;
	if (t->watch.timer)
		return;
	t->watch.found_ns = now;
	look_later(t, 0);
}

void children_expect_more(struct tracked *child)
{
	struct tracked *t = child;
	struct proc_stat st;

	for (int i = 0; i < ANCESTORS_MOST && proc_read_stat(t->pid, &st) == 0; i++) {
		t = tracked_find(child->node, st.ppid);
		if (!t || !t->family || t->family != child->family)
			return;
		begin_watch(t);
	}
}

static void end_watch(struct node *n, struct tracked *t, void *family)
{
	if (t->family == *(pid_t *)family)
		children_forget(t);
}

void children_expect_none(struct tracked *child)
{
	tracked_each(child->node, end_watch, &child->family);
}

void children_forget(struct tracked *t)
{
	loop_remove(take_ptr(t->watch.timer));
}
