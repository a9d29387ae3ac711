/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See claims.h.
 * Promise: a job counts with the size that it will have from the moment that it may begin, not only when it has it.
 * Must not: decide where anything goes.
 */
#include "claims.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/param.h>
#include "base/file.h"
#include "node/core/node.h"
#include "node/move/helpers.h"
#include "node/process/processes.h"

#define GROWS_MOST_NS (30 * NSEC_PER_SEC) /* then a job's size says something, */
#define GROWS_MOST_US 2000000 /* or after so much CPU time, */
#define STEADY_US 100000 /* or after so much without growing, */
#define STEADY_NS NSEC_PER_SEC /* or when it has rested for so long */
#define GUESS_MOST (2ULL << 30) /* for a job whose size is not known; or half of home's memory */
#define LIKE_PART 4 /* of that, for one whose like has been seen */
#define LATE_NS (2 * NSEC_PER_SEC) /* a job may take twice as long to grow as before, and this much more */
#define LATE_US 500000 /* the same in CPU time, which is what counts on a busy node */
#define FRESH_NS (5 * NSEC_PER_SEC) /* for so long a job is looked at between the samples */
#define HAD_NS (3 * NSEC_PER_SEC) /* gossip is younger than that */
#define BUSY_MILLI 100 /* of a processor that it wants, */
#define BUSY_US 50000 /* or CPU time that it has used */
#define RESTS_NS (10 * NSEC_PER_SEC) /* without either */

bool claim_runs(const struct claim *c)
{
	return c->state == CLAIM_GROWS || c->state == CLAIM_RUNS;
}

bool claim_computes(const struct claim *c)
{
	return clock_mono_ns() < c->busy_ns + RESTS_NS;
}

void claims_begin(struct tracked *root)
{
	struct claim *c = &root->claim;
	struct claims *all = root->node->claims;

	if (c->asked_bytes || c->asked_milli)
		families_save_soon(root->node);
	c->state = CLAIM_GROWS;
	c->largest = root->pid;
	c->begun_ns = c->grown_ns = c->busy_ns = all->begun_ns = clock_mono_ns();
	all->computes = all->grows = true;
}

void claims_drop(struct tracked *t)
{
	t->claim = (struct claim){0};
}

static void note_size(const struct tracked *t, bool ended)
{
	const struct claim *c = &t->claim;

	sizes_note(&t->node->claims->sizes, &c->keys,
		   (struct size){c->peak, c->grown_ns - c->begun_ns, c->grown_us, MAX(c->cpu_us, c->busy_us)}, ended,
		   clock_mono_ns());
}

void claims_end(struct tracked *t)
{
	if (claim_runs(&t->claim)) /* one that was still growing may have been larger than we have seen */
		note_size(t, t->claim.state == CLAIM_RUNS);
	claims_drop(t);
}

static bool has_had_time_to_grow(const struct claim *c, const struct size *before)
{
	return c->state == CLAIM_RUNS && clock_mono_ns() > c->begun_ns + 2 * before->grows_ns + LATE_NS &&
	       (!claim_computes(c) || c->cpu_us > 2 * before->grows_us + LATE_US);
}

/* A job that has not run before counts as large while it grows, so that few such begin at once. One alone may begin
 * with what its like has taken. */
struct need claim_need(const struct tracked *root)
{
	const struct claims *all = root->node->claims;
	const struct claim *c = &root->claim;
	struct size before;
	enum size_source source = sizes_expect(&all->sizes, &c->keys, clock_mono_ns(), &before);
	uint64_t guess = MIN(root->node->sampler.mem_total / 2, GUESS_MOST) / (source == SIZE_UNKNOWN ? 1 : LIKE_PART);
	bool doubt = source != SIZE_OWN && (c->state == CLAIM_GROWS || (c->state == CLAIM_WAITS && all->grows));
	uint64_t likely = MAX(c->asked_bytes                     ? c->asked_bytes
			      : has_had_time_to_grow(c, &before) ? 0
								 : before.bytes,
			      c->bytes);

	if (c->asked_bytes)
		return (struct need){NEED_ASKED, likely, likely, before.cpu_us};
	return (struct need){source == SIZE_OWN ? NEED_LEARNT : NEED_GUESSED, likely,
			     doubt ? MAX(likely, guess) : likely, before.cpu_us};
}

static struct tracked *running_root(const struct tracked *t)
{
	struct tracked *root = t->family ? tracked_find(t->node, t->family) : NULL;

	return root && claim_runs(&root->claim) ? root : NULL;
}

uint64_t claims_bytes(const struct tracked *t)
{
	const struct tracked *root = running_root(t);

	return root && (root->claim.largest == t->pid || t->placement.wish[0]) ? claim_need(root).likely : 0;
}

const char *claims_refuge(const struct tracked *t)
{
	const struct tracked *root = running_root(t);

	if (!root || !root->claim.must_leave)
		return NULL;
	/* Once the job has grown, its further processes are placed like any. */
	return claim_need(root).likely > 2 * root->claim.peak || !strcmp(t->placement.wish, root->claim.to)
		   ? root->claim.to
		   : NULL;
}

static bool is_fresh(const struct claim *c)
{
	return c->state == CLAIM_GROWS || clock_mono_ns() < c->begun_ns + FRESH_NS;
}

/* The next job need not wait for the sample that tells of this one's end. */
static void look_for_end(struct node *n, struct tracked *t, void *arg)
{
	struct claim *c = &t->claim;

	if (!claim_runs(c))
		return;
	if (kill(t->pid, 0) < 0 && errno == ESRCH)
		claims_end(t);
	c->bytes = c->cpu_us = 0;
	c->runnable = false;
}

static void add_member(struct node *n, struct tracked *t, void *arg)
{
	struct tracked *root = running_root(t);
	const struct sample_proc *p = root ? sampler_find(&n->sampler, t->pid) : NULL;
	uint64_t bytes = p ? p->rss : 0, cpu_us = t->looked_us;
	struct proc_stat st;

	if (!root)
		return;
	root->claim.runnable |= t->move || (p && !t->host[0] && p->load_milli >= BUSY_MILLI);
	if (t->host[0]) {
		bytes = t->shepherd && t->shepherd->rss ? t->shepherd->rss : t->homecoming.left_bytes;
		cpu_us = MAX(cpu_us, t->away_cpu_us);
	} else if (is_fresh(&root->claim) && proc_read_stat(t->pid, &st) == 0) {
		bytes = (uint64_t)MAX(st.rss_pages, 0) * (uint64_t)n->sampler.page_size;
		cpu_us = MAX(cpu_us, (st.utime + st.stime) * 1000000 / (uint64_t)n->sampler.tick_hz);
		root->claim.runnable |= st.state == 'R' || st.state == 'D';
	}
	root->claim.cpu_us += cpu_us;
	if (bytes > root->claim.bytes) {
		root->claim.bytes = bytes;
		root->claim.largest = t->pid;
	}
}

/* Of a guest we hear seldom, and not whether it waits for a processor. */
static bool has_grown(const struct claim *c, const struct tracked *largest)
{
	uint64_t now = clock_mono_ns(), rest_ns = largest && largest->host[0] ? HAD_NS : STEADY_NS;

	return now > c->begun_ns + GROWS_MOST_NS || c->cpu_us >= MIN(c->grown_us + STEADY_US, GROWS_MOST_US) ||
	       now > MAX(c->busy_ns, c->grown_ns) + rest_ns;
}

static void sum_up(struct node *n, struct tracked *t, void *arg)
{
	struct claim *c = &t->claim;
	uint64_t now = clock_mono_ns();

	if (!claim_runs(c))
		return;
	if (c->bytes > c->peak + c->peak / 16) {
		c->grown_ns = now;
		c->grown_us = c->cpu_us;
	}
	c->peak = MAX(c->peak, c->bytes);
	if (c->runnable || c->cpu_us < c->busy_us || c->cpu_us >= c->busy_us + BUSY_US) { /* less: a member has ended */
		c->busy_us = c->cpu_us;
		c->busy_ns = now;
	}
	if (now > c->had_ns + HAD_NS) {
		c->had[0] = c->had[1];
		c->had[1] = c->bytes;
		c->had_ns = now;
	}
	if (has_grown(c, tracked_find(n, c->largest)))
		c->state = CLAIM_RUNS;
	if (c->state == CLAIM_RUNS)
		note_size(t, false);
	n->claims->begun_ns = MAX(n->claims->begun_ns, c->begun_ns);
	n->claims->computes |= claim_computes(c);
	n->claims->grows |= c->state == CLAIM_GROWS;
}

void claims_look(struct node *n)
{
	n->claims->begun_ns = 0;
	n->claims->computes = n->claims->grows = false;
	tracked_each(n, look_for_end, NULL);
	tracked_each(n, add_member, NULL);
	tracked_each(n, sum_up, NULL);
}
