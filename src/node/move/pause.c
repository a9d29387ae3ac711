/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Orders to pause a process at home. A shepherd carries them out: src/home/move/pause.c.
 * Promise: a pause outlasts this daemon, but ends ORDER_MS after its last renewal. Must not: decide who is paused.
 */
#include "pause.h"

#include "base/log.h"
#include "wire/reasons.h"
#include "node/process/helpers.h"
#include "node/core/launcher.h"
#include "node/core/node.h"
#include "node/process/processes.h"
#include "node/process/tty_notice.h"

#define ORDER_MS 60000
#define LAUNCH_AGAIN_NS (2 * NSEC_PER_SEC)

/* A shepherd that takes no message is lost, which its connection tells. */
static void send_order(struct tracked *t)
{
	const struct wire_helper_pause m = {.ms = pause_is_on(t) ? ORDER_MS : 0};

	(void)!helper_send(t->shepherd, NODE_FRAME(t->node, helper_pause, &m), -1);
}

static void on_launched(struct node *n, void *arg, pid_t pid, const struct err *e)
{
	if (e->code)
		log_some(LOG_WARN_, "process %d cannot be paused: %s", (pid_t)(intptr_t)arg, e->text);
}

static void request_shepherd(struct tracked *t)
{
	void *pid = (void *)(intptr_t)t->pid;
	struct err e = {0};

	if (t->pause.launched_ns && clock_mono_ns() < t->pause.launched_ns + LAUNCH_AGAIN_NS)
		return;
	t->pause.launched_ns = clock_mono_ns();
	if (!launch_shepherd(t->node, t->pid, on_launched, pid, &e))
		on_launched(t->node, pid, 0, &e);
}

void pause_begin(struct tracked *t)
{
	if (t->host[0])
		return;
	t->pause.until_ns = clock_mono_ns() + ORDER_MS * NSEC_PER_MSEC;
	t->pause.may_relaunch = true;
	if (!t->shepherd) {
		request_shepherd(t);
		return;
	}
	send_order(t);
	tty_notice_now(t); /* Lines for the terminal would wait for the end of this shepherd. */
}

void pause_end(struct tracked *t)
{
	bool was_on = pause_is_on(t);

	t->pause.until_ns = 0;
	if (was_on && t->shepherd)
		send_order(t);
}

/* An earlier daemon has ordered the pause. The planner ends it when the job has room. */
static void take_over_pause(struct tracked *t)
{
	t->pause.until_ns = clock_mono_ns() + ORDER_MS * NSEC_PER_MSEC;
	t->is_paused = true;
	measure_report(t);
}

void pause_shepherd_came(struct tracked *t)
{
	if (pause_is_on(t) || t->pause.launched_ns)
		send_order(t);
	else if (t->shepherd->state == HELPER_PAUSED)
		take_over_pause(t);
	t->pause.launched_ns = 0;
}

void pause_shepherd_moved(struct helper *h)
{
	struct tracked *t = tracked_find(h->node, (pid_t)h->pid);

	if (t && t->host[0])
		t->pause = (struct pause_order){0};
}

void pause_shepherd_gone(struct helper *h)
{
	struct tracked *t = tracked_find(h->node, (pid_t)h->pid);

	if (!t || t->shepherd || !pause_is_on(t))
		return;
	if (t->pause.may_relaunch && h->home_reason != REASON_NO_SUCH_PROCESS)
		request_shepherd(t);
	else
		t->pause.until_ns = 0;
	t->pause.may_relaunch = false;
}
