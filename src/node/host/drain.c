/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Taking this node out of service: guests leave, its own processes come home, and none goes away or comes.
 * Promise: it lasts until it is taken back or the machine starts anew, whatever becomes of the daemon; what has not
 * left yet can be told with its reason. What does not fit at home is frozen (move/homecoming.c). Must not: end
 * anything: what does not leave in time goes on where it is.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "base/file.h"
#include "base/log.h"
#include "wire/hold.h"
#include "drain.h"
#include "exec.h"
#include "node/process/helpers.h"
#include "node/move/moves.h"
#include "node/core/node.h"
#include "node/cluster/peers.h"
#include "node/process/processes.h"
#include "node/move/roster.h"
#include "node/core/users.h"
#include "node/move/homecoming.h"

#define WAKING_NS (60 * NSEC_PER_SEC)
#define TIRED_NS (300 * NSEC_PER_SEC)
#define PINGS_MAX 64 /* in a second */
#define REPORTED_NS (3 * NSEC_PER_SEC) /* shepherds and agents find a new daemon within half a second each */
#define HOME_AT_ONCE 8 /* more at once would only share the line, and none of them be home in time */

struct suspend {
	uint64_t slept_ns; /* how long the machine has slept since its start */
	uint64_t woken_ns, tired_ns; /* when it woke up, and when it was said to fall asleep */
	uint64_t held_ns; /* since when guests are to stand still; 0: they are not */
	int hold_fd; /* HOLD_FILE */
};

struct suspend *suspend_new(void)
{
	struct suspend *v = calloc(1, sizeof(*v));

	if (v)
		v->hold_fd = -1;
	return v;
}

/* ---- what must outlast the daemon, but not the machine's next start ---------------------------------------------- */

static void mark_paths(const struct node *n, char *path, size_t path_cap, char *boot, size_t boot_cap)
{
	(void)snprintf(path, path_cap, "%s/drained", n->cfg.state_dir);
	if (file_read_small("/proc/sys/kernel/random/boot_id", boot, boot_cap) < 0)
		boot[0] = '\0';
}

/* 0: the guests may go on. */
static int write_hold(struct node *n, uint64_t since_ns)
{
	char text[24];
	int len = snprintf(text, sizeof(text), "%-20" PRIu64 "\n", since_ns);

	if (pwrite(n->suspend->hold_fd, text, (size_t)len, 0) < 0)
		return -errno;
	n->suspend->held_ns = since_ns;
	return 0;
}

/* Each agent has a time limit of its own. */
static void end_hold(struct node *n)
{
	if (n->suspend->held_ns)
		(void)!write_hold(n, 0);
}

int drain_open(struct node *n, struct err *e)
{
	char path[300];

	(void)snprintf(path, sizeof(path), "%s/" HOLD_FILE, n->cfg.run_dir);
	n->suspend->hold_fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0644);
	return n->suspend->hold_fd < 0 ? err_set(e, -errno, "%s cannot be made: %s", path, strerror(errno)) : 0;
}

int drain_hold(struct node *n, struct err *e)
{
	int r = write_hold(n, clock_mono_ns());

	if (r < 0)
		return err_set(e, r, "the agents cannot be told to hold their guests: %s", strerror(-r));
	helpers_tell_agents(n, NODE_FRAME(n, helper_hold, &(struct wire_helper_hold){0}));
	return 0;
}

void drain_load(struct node *n)
{
	char path[300], boot[64], saved[64];

	mark_paths(n, path, sizeof(path), boot, sizeof(boot));
	if (file_read_small(path, saved, sizeof(saved)) > 0 && !strcmp(saved, boot))
		n->drained = DRAIN_ORDERED;
	n->suspend->slept_ns = clock_slept_ns();
}

void drain_set(struct node *n, unsigned causes, bool on)
{
	unsigned before = n->drained;
	char path[300], boot[64];
	int r = 0;

	n->drained = on ? before | causes : before & ~causes;
	if (on && causes & DRAIN_SLEEP)
		n->suspend->tired_ns = clock_mono_ns();
	if (!on && causes & DRAIN_SLEEP)
		end_hold(n);
	if (before & ~n->drained & DRAIN_SLEEP)
		n->suspend->woken_ns = clock_mono_ns();
	if (!((before ^ n->drained) & DRAIN_ORDERED))
		return; /* who waits for it orders it again and again */
	mark_paths(n, path, sizeof(path), boot, sizeof(boot));
	if (on)
		r = file_write_until_boot(path, boot, strlen(boot), 0600);
	else
		(void)unlink(path);
	if (r < 0)
		log_warn("%s cannot be written: a restart of godwitd brings this node back into service", path);
}

/* ---- after the machine has slept -------------------------------------------------------------------------------- */

/* The others have given this node up, and its network may need a while: for a minute nobody waits longer and longer
 * between two attempts. A ping also shows whether what was connected still is. */
static void look_for_others(struct node *n)
{
	uint64_t now = clock_mono_ns(), before = n->suspend->slept_ns;
	bool first = n->suspend->woken_ns && now < n->suspend->woken_ns + 2 * NSEC_PER_SEC;
	struct peer *p;
	unsigned k = 0;

	n->suspend->slept_ns = clock_slept_ns();
	if (n->suspend->slept_ns > before + NSEC_PER_SEC) {
		log_info("the machine has slept for %llu s", (n->suspend->slept_ns - before) / NSEC_PER_SEC);
		drain_set(n, DRAIN_SLEEP, false);
		n->suspend->woken_ns = now;
		first = true;
	}
	if (n->drained & DRAIN_SLEEP && now > n->suspend->tired_ns + TIRED_NS) {
		log_info("the machine does not sleep, though somebody has said that it would");
		drain_set(n, DRAIN_SLEEP, false);
	}
	if (!n->suspend->woken_ns || now > n->suspend->woken_ns + WAKING_NS)
		return;
	for (p = n->peers; p && k < PINGS_MAX; p = p->next) {
		if (p->left || (!first && (p->out || p->in)))
			continue;
		peer_ping(p);
		k++;
	}
}

/* ---- its own processes ------------------------------------------------------------------------------------------ */

static bool out_of_reach(const struct node *n, const struct tracked *t)
{
	const struct peer *host = peer_find(n, t->host);

	return host && host->trouble == PEER_UNREACHABLE;
}

static void on_brought_home(struct node *n, void *arg, const struct move_result *r)
{
	struct tracked *t = tracked_find(n, (pid_t)(intptr_t)arg);

	if (t)
		t->stuck = r->err.code ? r->err.reason : REASON_NONE;
	if (!r->err.code) /* else it is tried again in a second */
		drain_bring_home(n);
}

struct bringing {
	unsigned n;
	bool start;
};

/* Whose host does not answer waits for it, and is in nobody's way. */
static void bring_one(struct node *n, struct tracked *t, void *arg)
{
	struct bringing *b = arg;
	bool free = t->host[0] && out_of_reach(n, t);
	struct err e = {0};

	if (!tracked_has_host(t) || (b->start && (t->move || (!free && b->n >= HOME_AT_ONCE))))
		return;
	if (b->start && !homecoming_move(t, true, on_brought_home, (void *)(intptr_t)t->pid, &e)) {
		t->stuck = e.reason;
		return;
	}
	b->n += t->move && !free;
}

void drain_bring_home(struct node *n)
{
	struct bringing b = {0, false};

	tracked_each(n, bring_one, &b); /* how many are on their way */
	b.start = true;
	tracked_each(n, bring_one, &b);
}

void drain_second(struct node *n)
{
	look_for_others(n);
	if (n->suspend->held_ns && clock_mono_ns() > n->suspend->held_ns + HOLD_NS)
		end_hold(n);
	if (n->drained)
		drain_bring_home(n);
}

/* ---- what is left ----------------------------------------------------------------------------------------------- */

static void note_left(struct drain_left *l, unsigned reason, const char *fmt, ...) _printf_(3, 4);
static void note_left(struct drain_left *l, unsigned reason, const char *fmt, ...)
{
	size_t len = strlen(l->text), room = sizeof(l->text) - len;
	char one[280];
	va_list ap;
	int k;

	va_start(ap, fmt);
	(void)vsnprintf(one, sizeof(one), fmt, ap);
	va_end(ap);
	l->n++;
	l->unreachable += reason == REASON_NODE_UNREACHABLE;
	if (l->full)
		return;
	k = snprintf(l->text + len, room, "%s%s%s%s", len ? "; " : "", one, reason ? ": " : "",
		     reason ? reason_sentence(reason) : "");
	l->full = k < 0 || (size_t)k + sizeof("; and others") > room;
	if (l->full)
		(void)snprintf(l->text + len, room, "; and others");
}

static void tell_away(struct node *n, struct tracked *t, void *arg)
{
	struct drain_left *l = arg;
	struct err e = {0};

	if (tracked_on_disk(t) && !t->move)
		return;
	if (t->host[0] && !t->move && !out_of_reach(n, t) && homecoming_check(t, MOVE_MUST, &e) == -EBUSY) {
		l->no_place++;
		note_left(l, REASON_NONE, "process %d (%s) on %s: %s", t->pid, t->comm, t->host, e.text);
	} else if (t->host[0] || t->move) {
		note_left(arg, t->host[0] && out_of_reach(n, t) ? REASON_NODE_UNREACHABLE : t->stuck,
			  "process %d (%s) on %s", t->pid, t->comm, tracked_place(n, t));
	}
}

static void tell_commands(struct node *n, uid_t uid, void *arg)
{
	note_left(arg, REASON_NONE, "commands or open /mfs files of %s", user_to_show(uid).name);
}

bool drain_reported(const struct node *n)
{
	return clock_mono_ns() >= n->started_ns + REPORTED_NS;
}

static void tell_guest(const struct node *n, const struct helper *h, struct drain_left *l)
{
	const struct peer *home = peer_find(n, h->home);
	unsigned reason = home && home->trouble == PEER_UNREACHABLE ? REASON_NODE_UNREACHABLE : h->stuck;

	if (reason != REASON_NODE_FULL || !h->no_place[0]) {
		note_left(l, reason, "guest %lld (%s) of %s", (long long)h->pid, h->comm, h->home);
		return;
	}
	l->no_place += !h->evicting; /* else it may be leaving just now */
	note_left(l, REASON_NONE, "guest %lld (%s) of %s: %s", (long long)h->pid, h->comm, h->home, h->no_place);
}

void drain_look_at_guests(struct node *n, struct drain_left *l)
{
	const struct helper *h;
	bool coming = n->offers;

	for (h = n->helpers; h; h = h->next) {
		if (!h->greeted || h->kind != HELPER_AGENT)
			continue;
		coming |= !h->arrived_ns && h->link_id; /* also one that an earlier daemon has accepted */
		if (h->arrived_ns)
			tell_guest(n, h, l);
	}
	if (coming)
		note_left(l, REASON_NONE, "guests that are on their way here");
}

bool drain_lacks_memory(const struct drain_left *l)
{
	return l->no_place && l->no_place + l->unreachable == l->n;
}

void drain_look(struct node *n, struct drain_left *l)
{
	*l = (struct drain_left){0};
	tracked_each(n, tell_away, l);
	drain_look_at_guests(n, l);
	exec_each_last(n, tell_commands, l);
	if (roster_misses_hidden(n))
		note_left(l, REASON_NONE, "processes that /proc hides from godwitd (hidepid; run godwit doctor)");
	else if (!drain_reported(n) || roster_misses_any(n))
		note_left(l, REASON_NONE, "processes that have not reported to godwitd since it started");
}
