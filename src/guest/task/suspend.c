/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A thread whose call we have received can only be killed, so the kernel cannot freeze it, and gives up the suspend:
 * kernel/seccomp.c, SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV. A thread that its tracer has stopped counts as frozen.
 * So each one is taken out of its call, and afterwards makes it again.
 * Promise: the other parts notice nothing but the time. Must not: handle any other event meanwhile.
 */
#include "suspend.h"
#include "guest/answer/answer.h"
#include "guest/core/family.h"
#include "guest/core/threads.h"
#include "guest/core/link.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/file.h"
#include "wire/hold.h"

#define SLEPT_NS (100 * NSEC_PER_MSEC)
#define LOOK_MS 100

static uint64_t obeyed; /* the last order; 0: the guest was never held */

static bool waits_for_answer(const struct guest_thread *g)
{
	uint64_t id = answer_current_id(g->a, g->answer.id);

	return ioctl(g->a->notify, SECCOMP_IOCTL_NOTIF_ID_VALID, &id) == 0;
}

/* The stop of one that waits for nothing is handled afterwards, as any other. */
static int stop_thread(struct guest_thread *g)
{
	enum hold_state state = g->t.asked ? HOLD_OUT_ASKED : HOLD_OUT;
	int r;

	if (g->t.stop != TRACEE_RUNNING)
		return 0;
	if (!waits_for_answer(g))
		return g->phase == THREAD_EXITING ? 0 : tracee_interrupt(&g->t);
	r = agent_take_out(g, g->answer.id);
	if (r == 0)
		g->hold = state;
	else if (g->t.stop == TRACEE_ENDED)
		agent_note_stop(g);
	return r;
}

/* It waits as before, also for a stop that was asked for. */
static int renew_call(struct guest_thread *g, uint64_t id)
{
	bool asked = g->hold == HOLD_OUT_ASKED;

	g->answer.renewed = id;
	g->hold = HOLD_NONE;
	return asked ? tracee_interrupt(&g->t) : 0;
}

/* A call that was on its way when its thread was asked to stop is made later. */
static int take_call(struct agent *a, const struct seccomp_notif *req)
{
	struct guest_thread *g = thread_find(a, (pid_t)req->pid);

	if (!g)
		return 0;
	return g->hold ? renew_call(g, req->id) : agent_take_back(g, req->id);
}

/* Another agent of the family may have received one of ours. */
static int await_call(struct agent *a, bool listens)
{
	struct pollfd p[] = {{.fd = family_route(a), .events = POLLIN},
			     {.fd = listens ? a->notify : -1, .events = POLLIN}};
	struct seccomp_notif req;
	int r = 0;

	if (poll(p, ARRAY_SIZE(p), LOOK_MS) <= 0)
		return 0;
	if (p[0].revents)
		r = family_receive_routed(a, &req);
	else if (p[1].revents & POLLIN)
		r = family_receive(a, a->notify, &req);
	return r > 0 ? take_call(a, &req) : r;
}

static int put_back(struct guest_thread *g)
{
	uint64_t deadline = clock_mono_ns() + AGENT_STEP_NS;
	int r = 0;

	while ((r >= 0 || r == -ESRCH) && g->hold) { /* -ESRCH: it was killed, and its end is next */
		if (g->t.stop == TRACEE_ENDED) {
			g->hold = HOLD_NONE;
			agent_note_stop(g);
		} else if (clock_mono_ns() > deadline) {
			return -ETIMEDOUT;
		} else if (g->t.stop != TRACEE_RUNNING && tracee_resume(&g->t, TRACEE_CONT, 0) < 0) {
			return -ESRCH;
		} else if ((r = await_call(g->a, true)) == 0 && g->hold) {
			r = tracee_poll(&g->t);
		}
	}
	return r < 0 ? r : 0;
}

static bool has_slept(uint64_t before_ns)
{
	return clock_slept_ns() > before_ns + SLEPT_NS;
}

/* 0: there is none. */
static uint64_t present_order(const struct agent *a)
{
	char path[200], text[24];

	(void)snprintf(path, sizeof(path), "%s/" HOLD_FILE, a->run_dir);
	return file_read_small(path, text, sizeof(text)) > 0 ? strtoull(text, nullptr, 10) : 0;
}

static int hold_guest(struct agent *a)
{
	uint64_t slept = clock_slept_ns(), until = clock_mono_ns() + MIN(HOLD_NS, agent_link_timeout_ns(a) / 3);
	uint64_t order;
	int r = 0;

	for (size_t i = 0; (r == 0 || r == -ESRCH) && i < a->guest.threads_n; i++)
		r = stop_thread(a->guest.threads[i]);
	while (r == 0 && !has_slept(slept) && clock_mono_ns() < until && (order = present_order(a))) {
		obeyed = order; /* one that comes meanwhile does not make it last longer */
		r = await_call(a, false);
	}
	for (size_t i = 0; (r == 0 || r == -ESRCH) && i < a->guest.threads_n; i++)
		r = put_back(a->guest.threads[i]);
	return r == -ESRCH ? 0 : r; /* its end will be seen */
}

void suspend_look(struct agent *a)
{
	uint64_t order = a->state == AGENT_RUNNING && !a->guest.young ? present_order(a) : 0;
	int r;

	if (!order || order == obeyed)
		return;
	obeyed = order;
	r = hold_guest(a);
	if (r < 0)
		agent_end(a, 1, "the guest cannot be held while this machine sleeps: %s", strerror(-r));
}
