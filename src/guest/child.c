/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * task/fork.c forks the agent for a child. The new process inherits the state of every part, and this file resets what
 * belongs to the maker. Promise: the maker's agent and guest are unaffected. Must not: let the child run.
 */
#include "child.h"
#include "heartbeat.h"
#include "orders.h"
#include "guest/cache/cache.h"
#include "guest/core/daemon.h"
#include "guest/core/epoch.h"
#include "guest/core/family.h"
#include "guest/core/link.h"
#include "guest/core/sigactions.h"
#include "guest/core/stats.h"
#include "guest/core/threads.h"
#include "guest/loan/loans.h"
#include "guest/memory/file_pages.h"
#include "guest/memory/postcopy.h"
#include "guest/move/look_ahead.h"
#include "guest/spill/spill.h"
#include "guest/stub/footprint.h"
#include "guest/stub/windows.h"
#include "guest/task/cputime.h"
#include "guest/task/fork.h"
#include "guest/time/clock.h"

#include <assert.h>
#include <errno.h>
#include <linux/sched.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "image/pages.h"

/* Gives the child its own clock page, as its agent and its maker's would otherwise write to the same one. */
static int own_clock(struct agent *a)
{
	struct tracee *t = main_tracee(a);
	uint64_t at = FAMILY_CLOCKS + a->family->slot * IMAGE_PAGE;
	struct vdso_clock *page;
	int64_t v = 0;
	int r;

	if (a->family->shares || !a->clock->page || !a->b.copy.stub) {
		a->clock->page = nullptr;
		return 0;
	}
	page = mmap(nullptr, IMAGE_PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, a->memfd, (off_t)at);
	if (page == MAP_FAILED)
		return -errno;
	memcpy(page, a->clock->page, sizeof(*page));
	a->clock->page = page;
	t->syscall_ip = agent_own_call(a);
	r = tracee_syscall(t, &v, SYS_mmap, a->b.copy.stub + IMAGE_PAGE, IMAGE_PAGE, PROT_READ, MAP_SHARED | MAP_FIXED,
			   (uint64_t)a->b.memfd, at);
	t->syscall_ip = 0;
	if (r < 0)
		return r;
	return v < 0 && v > -4096 ? (int)v : 0;
}

/* Closes the descriptors that belong to the maker's agent, and drops the threads of its guest. */
static int forget_maker(struct agent *a)
{
	agent_link_forget(a);
	heartbeat_forget(a);
	look_ahead_forget(a);
	daemon_forget(a);
	orders_forget(a);
	stats_forget_maker(a);
	loop_free(a->loop);
	a->loop = nullptr;
	while (a->guest.threads_n) {
		struct guest_thread *g = a->guest.threads[a->guest.threads_n - 1];

		if (g->lifeline_watch)
			(void)close(g->lifeline);
		g->lifeline_watch = nullptr; /* The watch was freed with the loop. */
		thread_remove(g);
	}
	if (!a->family->shares) {
		(void)close(a->guest.uffd);
		a->guest.uffd = a->b.uffd = a->family->forked_uffd;
	}
	a->family->forked_uffd = -1;
	if (a->guest.maps_fd >= 0)
		(void)close(a->guest.maps_fd);
	a->guest.maps_fd = -1;
	(void)close(a->guest.pagemap);
	a->guest.pagemap = pages_open(a->family->members[a->family->slot].guest);
	return a->guest.pagemap < 0 && a->guest.pagemap != -ESRCH ? a->guest.pagemap : loop_new(&a->loop);
}

/* What the agent knows about the maker also holds for the child, except for the state that each process has alone. */
static int adopt_process(struct agent *a, const struct guest_fork *f, const struct tracee *child,
			 const struct regs *regs)
{
	struct guest_thread *g = thread_add(&a->guest, f->pid, child->pid);

	if (!g)
		return -ENOMEM;
	g->t = *child;
	g->image->regs = *regs;
	g->image->tid_address = f->flags & CLONE_CHILD_CLEARTID ? f->child_tid : 0;
	a->guest.home_pid = f->pid;
	a->mig = f->mig;
	a->link_id = f->link_id;
	a->psk_len = f->psk_len;
	memcpy(a->psk, f->psk, f->psk_len);
	a->guest.seq = 0;
	if (f->flags & CLONE_CLEAR_SIGHAND)
		actions_forget(&a->guest);
	else if (!f->young)
		actions_forget_since(&a->guest, f->actions);
	a->freeze = 0;
	a->home_asked = a->stops = a->clone_due = false;
	agent_cpu_forget(a);
	a->b.t = &g->t;
	a->b.head.pid = f->pid;
	a->b.head.used = (struct image_cpu){0};
	a->b.head.stopped = false;
	a->state = AGENT_PREPARED;
	buf_clear(&a->guest.segments);
	buf_clear(&a->later);
	a->epoch->ways = 0;
	a->cache = cache_new();
	a->loans = loans_after_fork(a->loans);
	return a->cache && a->loans ? 0 : -ENOMEM;
}

static void take_family_slot(struct agent *a, const struct guest_fork *f, pid_t guest)
{
	struct family_member *m;

	assert(f->slot >= 0 && f->slot < FAMILY_MAX);
	m = &a->family->members[f->slot];
	a->family->slot = (unsigned)f->slot;
	a->family->born = true;
	a->family->shares = f->flags & CLONE_VM;
	a->family->held = 0;
	a->family->windows = 0;
	m->route = a->family->slot;
	atomic_store_explicit(&m->guest, guest, memory_order_release);
	atomic_store_explicit(&m->agent, getpid(), memory_order_release);
}

int child_adopt(struct agent *a)
{
	const struct fork_handover *h = a->handover;
	int r;

	a->guest.young = nullptr; /* The other young processes stay with the maker's agent. */
	file_pages_forget_maker(a);
	take_family_slot(a, &h->fork, h->child.pid);
	spill_after_fork(a);
	postcopy_after_fork(a);
	r = forget_maker(a);
	if (r == 0)
		r = adopt_process(a, &h->fork, &h->child, &h->regs);
	if (r == 0)
		r = own_clock(a);
	/* -ESRCH means that the child has just been killed. Its shepherd must still be told: see task/stops.c. */
	if (r != 0 && r != -ESRCH)
		return r;
	windows_forget(a);
	footprint_forget();
	return loans_event(a, LOANS_FORK);
}
