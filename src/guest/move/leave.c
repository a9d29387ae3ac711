/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guest leaves: it is frozen, and its image is given.
 * Promise: an image is only given while home waits for it. Must not: end the guest; KILL does, or the end of the agent.
 */
#include "leave.h"
#include "guest/cache/cache.h"
#include "guest/loan/loans.h"
#include "guest/memory/absent_pages.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/task/binding.h"
#include "guest/task/cputime.h"
#include "guest/stub/detours.h"
#include "guest/memory/mappings.h"
#include "guest/memory/postcopy.h"
#include "guest/spill/spill.h"
#include "guest/forward/registers.h"
#include "guest/core/stats.h"
#include "guest/task/stops.h"
#include "guest/core/threads.h"
#include "guest/core/link.h"
#include "guest/core/sigactions.h"
#include "guest/memory/rseq.h"
#include "start.h"

#include <errno.h>
#include <string.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/file.h"
#include "base/prompt.h"
#include "image/capture.h"
#include "image/sparse.h"

static int capture_threads(struct agent *a, struct err *e)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < a->guest.threads_n; i++) {
		struct guest_thread *g = a->guest.threads[i];

		r = capture_thread(&g->t, g->image, e);
		if (r < 0)
			return r;
		r = registers_for_home(g, &g->image->regs);
		if (r == 0)
			r = binding_leaves(g);
	}
	return r;
}

static int send_image(struct agent *a, struct capture *c, struct err *e)
{
	struct image_threads threads = {.v = calloc(a->guest.threads_n, sizeof(struct image_thread *)),
					.n = a->guest.threads_n};
	int r;

	if (!threads.v)
		return err_set(e, -ENOMEM, "out of memory");
	agent_cpu_note(a);
	for (size_t i = 0; i < threads.n; i++)
		threads.v[i] = a->guest.threads[i]->image;
	c->patience_ns = agent_link_frozen_timeout_ns(a); /* to give up is to lose the process */
	r = spill_send_list(a);
	if (r == 0)
		r = capture_send(c, &a->b.head, &threads, a->link, e);
	free(threads.v);
	return r;
}

/* held: home has what did not come here, and what was not written since. */
static int capture_guest(struct agent *a, bool held, struct err *e)
{
	struct tracee *t = main_tracee(a);
	struct image_head *h = &a->b.head;
	struct image_maps m;
	struct capture c = {.t = t, .maps = &m, .pagemap_fd = a->guest.pagemap, .track = a->track, .batch = a->batch};
	struct proc_stat st;
	int64_t brk;
	int r;

	maps_init(&m);
	r = capture_threads(a, e);
	if (r == 0)
		r = loans_event(a, LOANS_SAVED);
	if (r == 0)
		r = absent_clear(a);
	if (r == 0)
		r = detours_remove(a);
	if (r == 0)
		r = mappings_read_frozen(a, &m, e);
	if (r == 0 && held)
		postcopy_mark_intact(a, &m);
	if (r == 0 && !t->syscall_ip)
		r = tracee_find_syscall(t, h->vdso_start, h->vdso_end);
	if (r == 0)
		r = tracee_syscall(t, &brk, SYS_brk, 0, 0, 0, 0, 0, 0);
	if (r == 0 && (a->freeze == FREEZE_SPILL || a->freeze == FREEZE_SPILL_ALL)) {
		r = spill_send_pages(a, &m, a->freeze == FREEZE_SPILL_ALL);
	} else if (r == 0) {
		h->mm.brk = (uint64_t)brk;
		sparse_mark(&m, t->pid, a->guest.pagemap);
		c.brought = a->track ? nullptr : &a->b.brought;
		c.unguarded = !mappings_may_be_guarded(a);
		c.ahead = a->freeze == FREEZE_PRECOPIED ? &a->precopy : nullptr;
		c.held = held ? &a->postcopy->missing : nullptr;
		if (proc_read_stat(t->pid, &st) == 0)
			h->bytes = (uint64_t)st.rss_pages * IMAGE_PAGE;
		c.postcopy = a->freeze == FREEZE_POSTCOPY && h->bytes >= CAPTURE_BIG_BYTES && !a->postcopy->spills;
		r = send_image(a, &c, e);
	}
	if (r < 0 && e && !e->code)
		(void)err_set(e, r, "the guest cannot be taken apart: %s", strerror(-r));
	maps_release(&a->postcopy->left);
	a->postcopy->left = m;
	return r;
}

void agent_give_image(struct agent *a)
{
	struct err e = {0};
	bool held;
	int r;

	if (a->spill->of_maker)
		agent_end(a, 1, "process %d cannot leave, as it has the memory of its parent, which spills",
			  a->guest.home_pid);
	for (size_t i = 0; i < a->guest.threads_n; i++)
		rseq_fetch_section(a->guest.threads[i]);
	held = a->freeze == FREEZE_HELD && postcopy_hold(a);
	if (!held)
		postcopy_finish(a);
	r = cache_leave(a);
	if (r == 0)
		r = loans_event(a, LOANS_MOVE);
	if (r == 0)
		r = agent_tell_peak(a);
	if (r == 0)
		r = stats_tell_counts(a);
	if (r == 0) /* another host would not know what home has missed */
		r = exclusive_shm_tell(a);
	if (r == 0)
		r = capture_guest(a, held, &e);
	if (r < 0)
		agent_end(a, 1, "the image could not be given: %s", e.code ? e.text : strerror(-r));
	if (fault_point(FAULT_GUEST_IMAGE_SENT) < 0)
		agent_end(a, 1, "fault point guest-image-sent");
	a->link_heard_ns = clock_mono_ns(); /* sending may have taken long */
	a->freeze = 0;
	a->home_asked = false;
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		a->guest.threads[i]->settled = 0;
		a->guest.threads[i]->reissue.place = REISSUE_NONE;
	}
	a->state = AGENT_FROZEN;
}

void agent_freeze(struct agent *a, enum freeze_kind how)
{
	a->freeze = how;
	a->loans_due = true;
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		struct guest_thread *g = a->guest.threads[i];

		prompt_raise(g->t.pid, nullptr);
		if (g->t.stop == TRACEE_RUNNING && g->phase != THREAD_EXITING && tracee_interrupt(&g->t) < 0) {
			agent_on_stop(a);
			break;
		}
	}
}

int agent_resume(struct agent *a)
{
	int r;

	actions_forget(&a->guest); /* A handler may have been about to start at home. */
	a->postcopy->leaves = false;
	if (a->state == AGENT_RUNNING && a->freeze)
		return agent_cancel_freeze(a);
	if (a->state != AGENT_FROZEN)
		return -EPROTO;
	r = agent_run(a);
	postcopy_go_on(a);
	return r;
}
