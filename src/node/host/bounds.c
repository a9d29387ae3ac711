/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See bounds.h. */
#include "bounds.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "base/file.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/say.h"
#include "evict.h"
#include "guest_memory.h"
#include "node/core/launcher.h"
#include "node/core/node.h"
#include "node/process/helpers.h"
#include "node/process/sample.h"

/* ---- memory and processes ---------------------------------------------------------------------------------------- */

enum resource { MEMORY, PROCESSES, RESOURCES };
enum scope { EACH, USER, SCOPES };

static const char *const setting_names[SCOPES][RESOURCES] = {{"each-memory", "each-processes"},
							     {"user-memory", "user-processes"}};

struct use {
	struct helper *agent;
	uint64_t key[SCOPES]; /* equal for those who count together */
	uint64_t has[RESOURCES];
};

struct uses {
	struct use *v;
	size_t n;
};

static void uses_release(struct uses *u)
{
	free(u->v);
}

static uint64_t bound_of(const struct node *n, enum scope scope, enum resource what)
{
	const struct settings *s = &n->settings;
	const uint64_t bounds[SCOPES][RESOURCES] = {{s->guests_each_memory, s->guests_each_processes},
						    {s->guests_user_memory, s->guests_user_processes}};

	return bounds[scope][what];
}

/* Each guest that arrives gets a user id of its own here, which its children inherit. */
static struct use use_of(struct helper *h)
{
	struct use u = {h, {(uint64_t)h->os_pid, hash_add_text(HASH_START, h->user)}, {h->rss, 1}};
	struct proc_stat st;
	pid_t pid = helper_read_guest(h, &st);
	uid_t uids[4];
	gid_t gids[4];

	if (!pid)
		return u;
	if (!h->guest_uid && proc_read_uids(pid, uids, gids) == 0)
		h->guest_uid = uids[0];
	u.key[EACH] = h->guest_uid ? (uint64_t)h->guest_uid << 32 : u.key[EACH];
	u.has[MEMORY] = (uint64_t)(MAX(st.rss_pages, 0) * h->node->sampler->page_size);
	u.has[PROCESSES] = (uint64_t)MAX(st.num_threads, 1);
	return u;
}

/* Those that are not leaving; none if nothing is bounded. */
static struct uses gather(struct node *n)
{
	struct uses all = {0};
	size_t cap = helpers_guests(n);

	if (cap && (bound_of(n, EACH, MEMORY) || bound_of(n, EACH, PROCESSES) || bound_of(n, USER, MEMORY) ||
		    bound_of(n, USER, PROCESSES)))
		all.v = calloc(cap, sizeof(*all.v));
	for (struct helper *h = n->helpers; all.v && h && all.n < cap; h = h->next)
		if (h->greeted && h->kind == HELPER_AGENT && h->arrived_ns && !h->left_ns && !guest_memory_relieves(h))
			all.v[all.n++] = use_of(h);
	return all;
}

static uint64_t sum_of(const struct uses *all, enum scope scope, uint64_t key, enum resource what)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < all->n; i++)
		sum += all->v[i].key[scope] == key ? all->v[i].has[what] : 0;
	return sum;
}

static struct said say(enum resource what, uint64_t amount)
{
	return what == MEMORY ? say_bytes(amount) : say_count(amount);
}

int bounds_admit(struct node *n, const char *user, uint64_t bytes, struct err *e)
{
	_cleanup_(uses_release) struct uses all = gather(n);

	for (enum scope scope = 0; scope < SCOPES; scope++) {
		for (enum resource what = 0; what < RESOURCES; what++) {
			uint64_t most = bound_of(n, scope, what), then = what == MEMORY ? bytes : 1;

			then += scope == USER ? sum_of(&all, USER, hash_add_text(HASH_START, user), what) : 0;
			if (most && then > most)
				return err_reason(e, what == MEMORY ? REASON_NODE_FULL : REASON_NODE_BLOCKED, -EBUSY,
						  "%s has [guests] %s = %s, and this would make %s", n->name,
						  setting_names[scope][what], say(what, most).s, say(what, then).s);
		}
	}
	return 0;
}

/* Of those with that key: the one with the most, and of equals the newest. */
static struct use *greatest(const struct uses *all, enum scope scope, uint64_t key, enum resource what)
{
	struct use *best = nullptr;

	for (struct use *u = all->v; u < all->v + all->n; u++)
		if (u->key[scope] == key &&
		    (!best || u->has[what] > best->has[what] ||
		     (u->has[what] == best->has[what] && u->agent->arrived_ns > best->agent->arrived_ns)))
			best = u;
	return best;
}

static void send_home(struct use *u, enum scope scope, enum resource what, uint64_t sum)
{
	struct helper *h = u->agent;

	log_info("guest %lld (%s) of %s is sent home: %s is more than [guests] %s allows", (long long)h->pid, h->comm,
		 h->home, say(what, sum).s, setting_names[scope][what]);
	if (what == PROCESSES) /* an offer does not tell of threads, so it would be let in again at once */
		evict_note_unwanted(h->node, h);
	guest_memory_send_home(h, what == MEMORY ? REASON_HOST_MEMORY : REASON_EVICTED);
	memset(u->has, 0, sizeof(u->has));
}

uint64_t bounds_enforce(struct node *n)
{
	_cleanup_(uses_release) struct uses all = gather(n);
	uint64_t left = UINT64_MAX;

	for (enum scope scope = 0; scope < SCOPES; scope++) {
		for (enum resource what = 0; what < RESOURCES; what++) {
			uint64_t most = bound_of(n, scope, what), sum;

			for (size_t i = 0; most && i < all.n; i++) {
				while ((sum = sum_of(&all, scope, all.v[i].key[scope], what)) > most)
					send_home(greatest(&all, scope, all.v[i].key[scope], what), scope, what, sum);
				left = what == MEMORY ? MIN(left, most - sum) : left;
			}
		}
	}
	return left;
}

uint64_t bounds_memory_of(struct helper *h)
{
	_cleanup_(uses_release) struct uses all = gather(h->node);
	struct use own = use_of(h);
	uint64_t least = UINT64_MAX;

	for (size_t i = 0; i < all.n; i++)
		all.v[i].has[MEMORY] *= all.v[i].agent != h;
	for (enum scope scope = 0; scope < SCOPES; scope++) {
		uint64_t most = bound_of(h->node, scope, MEMORY), others = sum_of(&all, scope, own.key[scope], MEMORY);

		least = most ? MIN(least, most - MIN(most, others)) : least;
	}
	return least;
}

/* ---- processors -------------------------------------------------------------------------------------------------- */

static void tell_launcher(struct node *n, const struct buf *frame)
{
	if (!launcher_tell(n, frame))
		log_some(LOG_WARN_, "the launcher takes no request, so no limit holds for the processors of a guest");
}

static void tell_bound(struct helper *h)
{
	const struct wire_launch_bound m = {.pid = h->os_pid,
					    .user = hash_add_text(HASH_START, h->user),
					    .user_milli = h->node->settings.guests_user_cpus,
					    .job = wire_str(h->job.name),
					    .job_milli = h->job.cpu_milli,
					    .guest_milli = h->node->settings.guests_each_cpus};

	tell_launcher(h->node, NODE_FRAME(h->node, launch_bound, &m));
}

void bounds_hold(struct helper *h, const struct job_share *job)
{
	struct node *n = h->node;

	h->job = *job;
	h->is_job_known = true;
	if (n->settings.guests_each_cpus || n->settings.guests_user_cpus || job->name[0])
		tell_bound(h);
}

void bounds_change_job(struct node *n, const struct job_share *job)
{
	const struct wire_launch_bound m = {.job = wire_str(job->name), .job_milli = job->cpu_milli};

	for (struct helper *h = n->helpers; h; h = h->next)
		if (!strcmp(h->job.name, job->name))
			h->job = *job;
	tell_launcher(n, NODE_FRAME(n, launch_bound, &m));
}

/* A guest that came under an earlier daemon stays where it is, or it would lose the limit of its job. */
void bounds_reloaded(struct node *n)
{
	for (struct helper *h = n->helpers; h; h = h->next)
		if (h->is_job_known)
			tell_bound(h);
}
