/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The workers of a pool share their parent's data, and cost home nearly nothing. Each one that has been away has all of
 * it for itself, and a call or a signal may bring it home at any time.
 * Promise: only so many leave unasked as there is free memory for their copies, at home and in their job. Must not:
 * keep a process from coming home.
 *
 * The daemon may not read smaps. So a child that has executed no program counts as sharing all that it or its parent
 * has, whichever is less. That needs no record, and holds for a child that was forked on a host.
 */
#include "shared_pages.h"

#include <errno.h>
#include <sys/param.h>
#include "base/file.h"
#include "node/process/helpers.h"
#include "move.h"
#include "node/core/node.h"
#include "node/process/processes.h"
#include "node/process/sample.h"

#define FEW (16ULL << 20) /* So few bytes are not worth checking. */

/* Returns the process's size, wherever it computes. */
static uint64_t size_of(const struct node *n, const struct proc_stat *st)
{
	const struct tracked *t = tracked_find(n, st->pid);

	if (t && t->host[0] && t->shepherd)
		return t->shepherd->rss;
	return st->rss_pages > 0 ? (uint64_t)(st->rss_pages * n->sampler->page_size) : 0;
}

static uint64_t between(const struct node *n, const struct proc_stat *child, const struct proc_stat *parent)
{
	uint64_t bytes = child->flags & PROC_FORKED ? MIN(size_of(n, child), size_of(n, parent)) : 0;

	return bytes < FEW ? 0 : bytes;
}

uint64_t shared_pages_with_parent(const struct tracked *t)
{
	struct proc_stat st, parent;

	if (proc_read_stat(t->pid, &st) < 0 || !(st.flags & PROC_FORKED) || proc_read_stat(st.ppid, &parent) < 0)
		return 0;
	return between(t->node, &st, &parent);
}

/* Returns the bytes that the process shares with its parent, or with a child of its first thread. */
static uint64_t shared_by(const struct tracked *t)
{
	_cleanup_fclose_ FILE *children = nullptr;
	struct proc_stat st, child;
	uint64_t most;

	if (proc_read_stat(t->pid, &st) < 0 || size_of(t->node, &st) < FEW)
		return 0;
	most = shared_pages_with_parent(t);
	children = proc_open_children(t->pid, t->pid);
	for (pid_t pid; (pid = proc_next_child(children));) {
		uint64_t bytes = proc_read_stat(pid, &child) < 0 ? 0 : between(t->node, &child, &st);

		most = MAX(most, bytes);
	}
	return most;
}

struct copies {
	uint64_t group; /* This group limits a job's memory. */
	uint64_t of_all, of_job; /* bytes */
};

static void add_copy(struct node *n, struct tracked *t, void *arg)
{
	struct copies *c = arg;
	uint64_t bytes = t->host[0] || (t->move && !t->move->dry_run) ? shared_by(t) : 0;

	c->of_all += bytes;
	c->of_job += t->job.memory_group == c->group ? bytes : 0;
}

static int refuse(struct err *e, const struct tracked *t, uint64_t bytes, const char *who, uint64_t room)
{
	return err_reason(e, REASON_SHARED_PAGES, -EBUSY,
			  "process %d would come back with a copy of up to %llu MiB that it shares now, and %s has "
			  "room for %llu MiB of such copies",
			  t->pid, (unsigned long long)bytes >> 20, who, (unsigned long long)room >> 20);
}

int shared_pages_allow(const struct tracked *t, bool pressed, struct err *e)
{
	struct node *n = t->node;
	uint64_t bytes = shared_by(t), room;
	struct copies c = {0};
	struct job job;

	if (!bytes || (pressed && bytes < measure_size_now(t) / 2)) /* The move frees more than it may cost. */
		return 0;
	job_find(&job, n->name, t->pid);
	c.group = job.memory_group;
	tracked_each(n, add_copy, &c);
	sampler_memory(n->sampler); /* The parent may just have loaded its data. */
	room = policy_room_for_copies(n->sampler->mem_free, c.of_all);
	if (bytes > room)
		return refuse(e, t, bytes, "its home", room);
	room = policy_room_for_copies(job.memory, c.of_job);
	return job.memory_group && bytes > room ? refuse(e, t, bytes, "its job", room) : 0;
}
