/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The memory that guests use together, and what happens when the host has no more of it.
 * Promise: the planner is asked while there still is memory to send a guest home in (policy/host_memory.h, which has
 * the mark and the bound); the control group's limit, where there is one, follows what the host can give, so that a
 * guest that is faster hits its own bound and not the host. Must not: take memory from a process of this node.
 *
 * The kernel wakes the daemon when guests come to the mark, and when one waits at the bound (memcg_event.c). Who waits
 * there goes home, unless another one's growth is the cause; when their agents have told them to stop, the bound is
 * raised by little and little, so that they get the page that they wait for, stop, and leave. godwit-launcher ends the
 * wait by the kernel's means if nobody else does (src/launch/patience.h). A page that the kernel needs for a system
 * call is refused at the bound at once; that is why the mark comes before it.
 *
 * While the host's own processes grow, the mark is higher by what they take until the biggest guest has left. The bound
 * is set anew with each sample. Free memory is looked at as often as needed, so that nobody who writes new
 * pages as fast as a CPU can gets from where it is to the mark unseen.
 *
 * The host's own processes are expected to take at most four times what they have taken lately, and the mark rises to
 * half of the memory at most. So a program that merely starts on the host sends no guest home.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>
#include "base/cgroup.h"
#include "base/file.h"
#include "base/log.h"
#include "base/threads.h"
#include "bounds.h"
#include "guest_memory.h"
#include "node/process/helpers.h"
#include "memcg_event.h"
#include "node/core/node.h"
#include "node/core/planner.h"
#include "node/process/sample.h"
#include "policy/host_memory.h"

#define AGENT (8ULL << 20) /* what a guest needs beside its own memory */
#define FASTEST (1ULL << 30) /* bytes that a process can fill in a second, about */
#define LOOK_MIN_NS (10 * NSEC_PER_MSEC)
#define LEAVE_NS (2 * NSEC_PER_SEC) /* for leaving, beside the image itself, when both nodes are busy */
#define LEAVE_RATE (128ULL << 20) /* bytes of it per second, on a link of 1 Gb/s and more */
#define SLACK (512ULL << 10) /* pages that the kernel has taken in advance for each CPU, about */
#define STOP_NS (20 * NSEC_PER_MSEC) /* in which an agent tells its guest to stop, if it has a processor */
#define RAISES_MAX 6 /* doublings of that: the longest wait is far below the launcher's patience */
#define LOOK_EACH_NS (NSEC_PER_MSEC / 2) /* more between two looks, for each guest that a bound has us look at */
#define ARRIVAL_NS (60 * NSEC_PER_SEC) /* in which its memory follows a guest, mostly */
#define FREE_NS (200 * NSEC_PER_MSEC) /* until a process that ends has freed its first pages, on a busy node */
#define AGAIN_NS (10 * NSEC_PER_SEC) /* a guest that has not gone by then is asked once more */

static const char *group_file(const struct guest_memory *r, const char *v1, const char *v2, char *buf, size_t cap)
{
	(void)snprintf(buf, cap, "%s/%s", r->dir, r->v2 ? v2 : v1);
	return buf;
}

static const char *bound_file(const struct guest_memory *r, char *buf, size_t cap)
{
	return group_file(r, "memory.limit_in_bytes", "memory.max", buf, cap);
}

/* If the agent is in a group for guests, and that counts memory, it is the one. */
static void room_open(struct guest_memory *r, pid_t agent)
{
	_cleanup_free_ char *groups = cgroup_read(agent);
	struct cgroup g;
	char file[640];

	if (!cgroup_find(&g, groups, "memory", CGROUP_ROOT) || strncmp(strrchr(g.dir, '/'), "/godwit-guests", 14) != 0)
		return;
	(void)snprintf(r->dir, sizeof(r->dir), "%s", g.dir);
	r->v2 = !g.v1;
	r->usage_fd = open(group_file(r, "memory.usage_in_bytes", "memory.current", file, sizeof(file)),
			   O_RDONLY | O_CLOEXEC);
	if (r->usage_fd < 0)
		r->dir[0] = '\0';
}

/* The launcher removes the group with its last agent, and makes one of the same name for the next. */
static bool room_is_gone(const struct guest_memory *r)
{
	char text[32];

	return r->usage_fd >= 0 && pread(r->usage_fd, text, sizeof(text), 0) < 0;
}

/* 0: there is none. */
static uint64_t read_bound(const struct guest_memory *r)
{
	char file[640], text[32];

	if (!r->dir[0] || file_read_small(bound_file(r, file, sizeof(file)), text, sizeof(text)) <= 0)
		return 0;
	return strtoull(text, nullptr, 10);
}

static void check_memory(void *arg);

void guest_memory_agent(struct helper *h)
{
	struct node *n = h->node;
	struct guest_memory *r = n->room;

	if (room_is_gone(r))
		guest_memory_close(n);
	if (!r->look && n->sampler->mem_total) /* its guest may grow before the next sample */
		r->look = loop_add_timer(n->loop, clock_mono_ns() + LOOK_MIN_NS, check_memory, n);
	if (!r->dir[0])
		room_open(r, h->os_pid);
	r->bound = read_bound(r); /* the launcher sets it with each agent that it starts */
}

void guest_memory_close(struct node *n)
{
	loop_remove(take_ptr(n->room->look));
	memcg_event_close(n);
	if (n->room->usage_fd >= 0)
		(void)close(n->room->usage_fd);
	*n->room = (struct guest_memory){.usage_fd = -1};
	n->sampler->beside = 0;
}

/* The page cache of direct files counts as free memory already. */
static uint64_t read_used(const struct node *n)
{
	const struct helper *h;
	uint64_t used = 0;
	char text[32];
	ssize_t k = n->room->usage_fd >= 0 ? pread(n->room->usage_fd, text, sizeof(text) - 1, 0) : -1;

	if (k > 0) {
		text[k] = '\0';
		return sample_without_cache(n->room->dir, !n->room->v2, strtoull(text, nullptr, 10));
	}
	for (h = n->helpers; h; h = h->next)
		if (helper_has_guest(h))
			used += helper_guest_bytes(h);
	return used;
}

/* The time in which the biggest guest leaves. */
static uint64_t leave_ms(const struct node *n)
{
	const struct helper *h;
	uint64_t most = 0;

	for (h = n->helpers; h; h = h->next)
		if (helper_has_guest(h) && h->rss > most)
			most = h->rss;
	return LEAVE_NS / NSEC_PER_MSEC + most * 1000 / LEAVE_RATE;
}

/* A guest that grows is stopped when it is told to go, and counts for nothing here. */
static void note_growth(struct node *n)
{
	struct guest_memory *r = n->room;
	const struct helper *h;

	/* Without a group, what comes in for a guest would look as if others took it. */
	for (h = r->usage_fd < 0 ? n->helpers : nullptr; h; h = h->next)
		if (h->kind == HELPER_AGENT && !h->arrived_ns)
			r->growth = (struct growth){0};
	growth_note(&r->growth, n->sampler->mem_free + read_used(n), clock_mono_ns(), leave_ms(n));
}

/* The memory of a guest that has left is free only when the kernel has ended its process. */
static struct policy_host host_of(const struct node *n)
{
	return (struct policy_host){.total = n->sampler->mem_total,
				    .free = n->sampler->mem_free,
				    .growth = growth_expected(&n->room->growth, leave_ms(n)),
				    .is_being_freed = clock_mono_ns() < n->room->freed_ns};
}

bool guest_memory_relieves(const struct helper *h)
{
	return h->relieve_ns && clock_mono_ns() - h->relieve_ns < AGAIN_NS;
}

void guest_memory_send_home(struct helper *h, unsigned reason)
{
	h->relieve_ns = clock_mono_ns();
	h->node->room->raises = 0; /* it is not to wait for the slowness of an earlier guest's agent */
	if (helper_send(h, NODE_FRAME(h->node, helper_evict, &(struct wire_helper_evict){reason}), -1) < 0)
		log_warn("the agent of guest %lld takes no order", (long long)h->pid);
}

/* Its agent stops it at once: it does not grow while its home gets ready. */
void guest_memory_evict(struct node *n, const struct policy_action *a)
{
	struct helper *h = helper_find_pid(n, HELPER_AGENT, (pid_t)a->job.pid);

	if (!h)
		return;
	log_info("guest %lld (%s) of %s is sent home: it uses %llu MiB, and this node has only %llu MiB free",
		 (long long)h->pid, h->comm, h->home, (unsigned long long)a->job.value >> 20,
		 (unsigned long long)n->sampler->mem_free >> 20);
	guest_memory_send_home(h, REASON_HOST_MEMORY);
}

void guest_memory_gone(const struct helper *h)
{
	if (guest_memory_relieves(h))
		h->node->room->freed_ns = clock_mono_ns() + FREE_NS;
}

static void write_bound(struct node *n, uint64_t bound)
{
	struct guest_memory *r = n->room;
	char file[640], text[24];

	(void)snprintf(text, sizeof(text), "%llu", (unsigned long long)bound);
	if (file_write(bound_file(r, file, sizeof(file)), text, strlen(text)) == 0)
		r->bound = bound;
}

/* Does somebody wait at the bound, or would the next one? */
static bool at_bound(const struct node *n)
{
	return n->room->dir[0] && !n->room->v2 &&
	       (memcg_under_oom(n) || (n->room->bound && read_used(n) + SLACK > n->room->bound));
}

/* Is one of its threads asleep where only the kernel wakes it? */
static bool waits_for_memory(const struct helper *h)
{
	struct proc_stat st;
	_cleanup_thread_walk_ struct thread_walk threads = {.pid = helper_read_guest(h, &st)};

	for (pid_t tid; (tid = thread_walk_next(&threads));)
		if (proc_read_stat(tid, &st) == 0 && st.state == 'D')
			return true;
	return false;
}

/* A guest that waits stops at its next page, if its agent has told it to. Else it fills what it is given, and the agent
 * and the host's own need what there is, too: so the agent gets twice the time then. */
static void raise_bound(struct node *n, uint64_t now)
{
	struct guest_memory *r = n->room;
	uint64_t used = read_used(n), wait = STOP_NS << r->raises;
	const struct helper *h;

	for (h = n->helpers; h && !(h->greeted && h->kind == HELPER_AGENT && waits_for_memory(h)); h = h->next)
		;
	if (!h || now - r->raised_ns > 4 * wait)
		r->raises = 0;
	else if (now - r->raised_ns < wait)
		return;
	write_bound(n, (used > r->bound ? used : r->bound) + n->sampler->mem_free / (h ? 8 : 4));
	r->raises += h && r->raises < RAISES_MAX;
	r->raised_ns = now;
}

/* Pages that follow a guest from home are no growth. */
static void report_shortage(struct node *n, const struct policy_host *host)
{
	struct policy_event ev = {.type = POLICY_EV_GUEST, .now_ns = clock_mono_ns()};

	for (const struct helper *h = n->helpers; h; h = h->next) {
		if (!helper_has_guest(h))
			continue;
		ev.resident = (struct policy_guest){.pid = h->os_pid,
						    .bytes = helper_guest_bytes(h),
						    .earlier_bytes = h->had ? h->had : h->rss,
						    .is_leaving = guest_memory_relieves(h),
						    .waits = host->is_at_bound && waits_for_memory(h)};
		(void)policy_event(n, &ev, nullptr);
	}
	ev = (struct policy_event){.type = POLICY_EV_SHORTAGE, .now_ns = ev.now_ns, .host = *host};
	(void)policy_event(n, &ev, nullptr);
}

/* Guests are at the bound. */
static void release_stuck(struct node *n)
{
	struct guest_memory *r = n->room;
	uint64_t now = clock_mono_ns();

	if (!r->stuck_ns)
		r->stuck_ns = now;
	if (now - r->stuck_ns >= STOP_NS)
		raise_bound(n, now);
}

static void look_now(struct node *n);

static void check_memory(void *arg)
{
	struct node *n = arg;
	uint64_t mark, mem_free, wait, left = bounds_enforce(n);
	struct policy_host host;

	n->room->look = nullptr;
	sampler_memory(n->sampler);
	note_growth(n);
	host = host_of(n);
	mark = policy_host_mark(&host);
	/* An arriving guest's pages do not wait while another guest leaves. */
	mem_free = host.free = helpers_free_memory(n, ARRIVAL_NS);
	host.is_at_bound = at_bound(n);
	if (mem_free < mark || host.is_at_bound)
		report_shortage(n, &host);
	if (host.is_at_bound) {
		release_stuck(n);
		mem_free = mark; /* the next look is soon */
	} else {
		n->room->stuck_ns = 0;
		if (mem_free > mark)
			memcg_event_set(n, read_used(n) + mem_free - mark, look_now);
	}
	wait = mem_free > mark ? (mem_free - mark) * 1000 / FASTEST * NSEC_PER_MSEC : 0;
	if (left < FASTEST)
		wait = MIN(wait, left * NSEC_PER_SEC / FASTEST + helpers_guests(n) * LOOK_EACH_NS);
	if (wait < NSEC_PER_SEC) /* else the next sample is sooner */
		n->room->look = loop_add_timer(n->loop, clock_mono_ns() + (wait > LOOK_MIN_NS ? wait : LOOK_MIN_NS),
					       check_memory, n);
}

static void look_now(struct node *n)
{
	loop_remove(take_ptr(n->room->look));
	check_memory(n);
}

/* The group's limit. It is never set below what is used, which the kernel would refuse or answer with a killed guest.
 */
static void set_bound(struct node *n, uint64_t bound)
{
	uint64_t step = n->sampler->mem_total / 500 + 1;

	if (n->room->dir[0] && (bound >= n->room->bound + step || n->room->bound >= bound + step))
		write_bound(n, bound);
}

uint64_t guest_memory_bound(const struct node *n)
{
	const struct policy_host host = {.total = n->sampler->mem_total, .free = n->sampler->mem_free};

	return host.total ? policy_host_bound(&host, read_used(n)) : 0;
}

uint64_t guest_memory_needed(const struct node *n, uint64_t bytes)
{
	uint64_t mark = policy_host_mark(&(struct policy_host){.total = n->sampler->mem_total}), reserve;
	struct policy_params params;

	policy_params_init(&params);
	reserve = n->sampler->mem_total / 100 * params.reserve_percent; /* below that the policy lets no guest in */
	return bytes + AGENT + (mark > reserve ? mark - reserve : 0);
}

void guest_memory_give_budget(struct helper *h)
{
	struct node *n = h->node;
	uint64_t has = helper_guest_bytes(h), sharers = 0;
	struct policy_host host;
	struct wire_helper_budget m;

	for (const struct helper *other = n->helpers; other; other = other->next)
		sharers += other->kind == HELPER_AGENT && other->home_reason == REASON_SPILLS;
	sampler_memory(n->sampler);
	host = host_of(n);
	m.bytes = policy_spill_budget(&host, has, bounds_memory_of(h), sharers);
	if (helper_send(h, NODE_FRAME(n, helper_budget, &m), -1) == 0 && has <= m.bytes)
		h->relieve_ns = 0;
}

static void note_sizes(struct node *n)
{
	for (struct helper *h = n->helpers; h; h = h->next) {
		uint64_t has = helper_has_guest(h) ? helper_guest_bytes(h) : 0;

		has = MAX(has, h->rss);
		h->had = !h->arrived_ns ? 0 : h->had && has > h->had ? h->had + (has - h->had) / 8 : has;
	}
}

void guest_memory_second(struct node *n)
{
	const struct helper *h;
	struct guest_memory *r = n->room;

	for (h = n->helpers; h && !(h->greeted && h->kind == HELPER_AGENT); h = h->next)
		;
	if (!h || !n->sampler->mem_total) {
		guest_memory_close(n);
		return;
	}
	note_sizes(n);
	r->used = read_used(n);
	sampler_guests(n->sampler, r->dir, r->v2 ? r->used : 0);
	if (!r->stuck_ns)
		set_bound(n, guest_memory_bound(n));
	look_now(n);
}
