/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The method Processes.
 * Promise: however many there are, the daemon serves others after each few of them. One that ends meanwhile may be
 * missing, and none is listed twice.
 */
#include <stdio.h>
#include <string.h>
#include "base/file.h"
#include "methods.h"
#include "node/core/node.h"
#include "node/process/helpers.h"
#include "node/process/processes.h"
#include "node/process/sample.h"
#include "node/report/rows.h"

#define ROWS_IN_A_PART 64

struct listing {
	struct buf pids; /* that are still to come */
	bool all, has_rows;
};

static void listing_end(struct request *req, void *arg)
{
	buf_release(&((struct listing *)arg)->pids);
	free(arg);
	req_answered(req);
}

static void write_row(struct request *req, struct listing *l, json_t *row)
{
	_cleanup_free_ char *text = row ? json_dumps(row, JSON_COMPACT | JSON_ENCODE_ANY) : nullptr;

	if (!row)
		return;
	json_decref(row);
	req_write(req, ",", l->has_rows);
	req_write(req, text, text ? strlen(text) : 0);
	l->has_rows = true;
}

/* Processes that may be moved by hand: everything that is neither the kernel's nor ours. */
static bool is_other(const struct sample_proc *p)
{
	return !p->kernel && !sample_is_unmovable(p->comm) && p->pid != 1 && !proc_has_ended(p->state, p->threads);
}

/* nullptr: it has ended. */
static json_t *row_of(struct node *n, pid_t pid, bool all)
{
	struct tracked *known = tracked_find(n, pid), t;
	struct sample_proc *p = all ? sampler_find(n->sampler, pid) : nullptr;
	uid_t uids[4];
	gid_t gids[4];

	if (known)
		return tracked_ended_unseen(known) ? nullptr : row_of_process(n, known);
	if (p && p->uid == (uid_t)-1 && proc_read_uids(pid, uids, gids) == 0)
		p->uid = uids[0];
	if (!p || p->uid == (uid_t)-1 || !is_other(p))
		return nullptr;
	t = (struct tracked){.pid = pid, .ruid = p->uid};
	(void)snprintf(t.comm, sizeof(t.comm), "%s", p->comm);
	return row_of_process(n, &t);
}

static void write_guests(struct request *req, struct listing *l)
{
	const struct node *n = req->data;

	for (const struct helper *h = n->helpers; h; h = h->next)
		if (h->greeted && h->kind == HELPER_AGENT && h->arrived_ns)
			write_row(req, l, row_of_guest(n, h));
}

static void write_part(struct request *req, void *arg)
{
	struct listing *l = arg;
	pid_t pid;

	for (int i = 0; i < ROWS_IN_A_PART && l->pids.len; i++) {
		memcpy(&pid, buf_head(&l->pids), sizeof(pid));
		buf_consume(&l->pids, sizeof(pid));
		if (pid)
			write_row(req, l, row_of(req->data, pid, l->all));
		else
			write_guests(req, l);
	}
	if (l->pids.len) {
		req_go_on(req, write_part);
		return;
	}
	req_write(req, "]}}", sizeof("]}}"));
	listing_end(req, l);
}

static void note_tracked(struct node *n, struct tracked *t, void *arg)
{
	(void)!buf_append(arg, &t->pid, sizeof(t->pid)); /* there is room */
}

static void count_tracked(struct node *n, struct tracked *t, void *arg)
{
	++*(size_t *)arg;
}

/* Tracked processes, 0 for the guests, then the others. */
static int note_pids(struct node *n, struct listing *l)
{
	size_t most = 1 + (l->all ? n->sampler->n_procs : 0);

	tracked_each(n, count_tracked, &most);
	if (!buf_reserve(&l->pids, most * sizeof(pid_t)))
		return -1;
	tracked_each(n, note_tracked, &l->pids);
	(void)!buf_append(&l->pids, &(pid_t){0}, sizeof(pid_t));
	for (const struct sample_proc *p = n->sampler->procs; l->all && p < n->sampler->procs + n->sampler->n_procs;
	     p++)
		if (!tracked_find(n, p->pid))
			(void)!buf_append(&l->pids, &p->pid, sizeof(p->pid));
	return 0;
}

static void write_head(struct request *req, const char *name)
{
	static const char before[] = "{\"parameters\":{\"node\":", after[] = ",\"processes\":[";

	req_write(req, before, strlen(before));
	write_row(req, &(struct listing){0}, json_string(name));
	req_write(req, after, strlen(after));
}

void method_processes(struct request *req)
{
	_cleanup_free_ struct listing *l = calloc(1, sizeof(*l));
	struct node *n = req->data;

	if (l && req_bool(req, "all", false, &l->all) < 0)
		return;
	if (!l || note_pids(n, l) < 0) {
		req_refuse(req, REASON_INTERNAL, "out of memory");
		return;
	}
	write_head(req, n->name);
	req->gone = listing_end;
	req->gone_arg = l;
	write_part(req, take_ptr(l));
}
