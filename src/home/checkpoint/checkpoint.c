/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Takes checkpoints: FREEZE, the image goes into a file, RESUME. undo/undo.c then knows for how long one holds.
 * Promise: the last one is kept until the next is whole; one that fails costs the process only time. godwitd hears of
 * an effect before that is made. Must not: take one while the process has to move, or while its effects go on.
 */
#include "checkpoint.h"
#include "home/core/deputy.h"
#include "undo/undo.h"
#include "home/loan/loans.h"
#include "home/move/relay.h"
#include "home/spill/spill.h"
#include "image_file.h"
#include "safety.h"
#include "snapshot.h"
#include "home/core/daemon.h"
#include "home/core/transfer.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/freezer.h"
#include "base/log.h"
#include "wire/reasons.h"

#define QUIET_NS (20 * NSEC_PER_MSEC) /* without an effect, before one is taken */
#define LOOK_NS NSEC_PER_SEC /* while one holds, or the credit grows */
#define HEARD_NS (5 * NSEC_PER_SEC) /* a host that has been silent for longer would not give its image */
#define TURN_NS NSEC_PER_SEC /* for which a turn holds, if effects keep the checkpoint from being taken */
#define NO_TURN_NS (60 * NSEC_PER_SEC) /* after which one is taken although godwitd has not answered */
#define AFTER_FAILURE_NS (10 * NSEC_PER_SEC)

static void on_end(struct shepherd *s, bool by_effect)
{
	struct checkpoints *c = s->checkpoints;
	uint64_t now = clock_mono_ns();

	if (by_effect)
		schedule_note_ended(&c->schedule, now, now - s->undo->taken_ns);
	loop_remove(take_ptr(c->timer));
	c->due = false;
	safety_tell(s);
	link_free(take_ptr(s->undo->image));
}

struct checkpoints *checkpoints_new(struct undo *undo)
{
	undo->ended = on_end;
	return calloc(1, sizeof(struct checkpoints));
}

void checkpoints_begin(struct shepherd *s)
{
	undo_drop_images(s);
	*s->checkpoints = (struct checkpoints){0};
}

void checkpoint_drop(struct shepherd *s)
{
	undo_end(s);
	undo_drop_images(s);
	s->checkpoints->due = false;
	s->checkpoints->untold = true;
}

/* ---- godwitd ----------------------------------------------------------------------------------------------------- */

/* start_time counts sleep, too. */
static uint64_t born_ns(const struct shepherd *s)
{
	uint64_t age_ns = clock_boot_ns() - MIN(clock_boot_ns(), s->start_time * clock_tick_ns()),
		 now = clock_mono_ns();

	return now - MIN(now, age_ns);
}

int checkpoints_configure(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct checkpoints *c = s->checkpoints;
	struct wire_helper_checkpoints m;

	if (wire_helper_checkpoints_decode(&m, body, n) < 0 || m.percent > CHECKPOINT_PERCENT_MAX)
		return -EPROTO;
	c->schedule.percent = m.percent;
	c->schedule.born_ns = born_ns(s);
	c->schedule.paid_ns = MAX(c->schedule.paid_ns, m.paid_ns);
	c->schedule.not_before_ns = 0;
	(void)!wire_str_copy(s->directory, sizeof(s->directory), m.directory);
	s->options = m.options;
	s->undo->outputs[0].device = m.out_device;
	s->undo->outputs[0].inode = m.out_inode;
	s->undo->outputs[1].device = m.err_device;
	s->undo->outputs[1].inode = m.err_inode;
	c->asks = m.asks;
	c->heard = c->untold = true;
	loop_remove(take_ptr(c->timer));
	return 0;
}

int checkpoint_wanted(struct shepherd *s, const uint8_t *body, size_t n)
{
	s->checkpoints->ordered = true;
	return 0;
}

void checkpoints_daemon_gone(struct shepherd *s)
{
	s->checkpoints->heard = s->checkpoints->ordered = s->checkpoints->answers = s->checkpoints->asks = false;
	s->checkpoints->asked_ns = s->checkpoints->turn_ns = 0;
}

int checkpoint_turn(struct shepherd *s, const uint8_t *body, size_t n)
{
	s->checkpoints->turn_ns = clock_mono_ns();
	return 0;
}

static bool has_turn(const struct checkpoints *c)
{
	return !c->asks || c->turn_ns || (c->asked_ns && clock_mono_ns() > c->asked_ns + NO_TURN_NS);
}

static void say_due(struct shepherd *s, bool is_due)
{
	_cleanup_(buf_release) struct buf b = {0};
	struct checkpoints *c = s->checkpoints;

	buf_init(&b, 0);
	if (c->asks && wire_helper_checkpoint_due_encode(&(struct wire_helper_checkpoint_due){is_due}, &b) == 0)
		(void)!shepherd_say(s, &b);
	c->asked_ns = is_due ? clock_mono_ns() : 0;
	c->turn_ns = 0;
}

/* ---- when -------------------------------------------------------------------------------------------------------- */

static bool has_host(const struct shepherd *s)
{
	return s->link && s->state == SHEPHERD_RUNS && !shepherd_on_disk(s);
}

static bool can_be_taken(const struct shepherd *s)
{
	return has_host(s) && shepherd_may_stop_guest(s) && !postcopy_under_way(s) &&
	       clock_mono_ns() < s->heard_ns + HEARD_NS;
}

bool checkpoint_is_due(const struct shepherd *s)
{
	const struct checkpoints *c = s->checkpoints;

	return (c->ordered && shepherd_on_disk(s)) ||
	       ((c->ordered || (c->due && has_turn(c) && !undo_is_idle(s))) && can_be_taken(s));
}

/* 0: never. A closed file that we keep would keep its file system busy. */
static uint64_t next_ns(const struct shepherd *s)
{
	const struct checkpoints *c = s->checkpoints;
	uint64_t ns;

	if (!c->schedule.percent || !has_host(s) || spill_is_on(s))
		return 0;
	ns = schedule_next_ns(&c->schedule, schedule_cost_ns(&c->schedule, s->rss, s->postcopy->speed.told_mib));
	return undo_holds(s) && !s->undo->keeps_closed ? MAX(ns, schedule_renewal_ns(&c->schedule, s->undo->taken_ns))
						       : ns;
}

static void on_timer(void *arg)
{
	struct shepherd *s = arg;
	struct checkpoints *c = s->checkpoints;
	uint64_t next;

	c->timer = nullptr;
	snapshot_check(s);
	if (undo_holds(s) && !link_file_fits(s->undo->image)) {
		(void)snprintf(c->failure, sizeof(c->failure), "%s is short of space", s->directory);
		log_info("process %d gives up its checkpoint: %s", s->pid, c->failure);
		checkpoint_drop(s);
	}
	next = next_ns(s);
	c->due = next && next <= clock_mono_ns() && !undo_is_idle(s);
}

void checkpoints_before_sleep(struct shepherd *s)
{
	struct checkpoints *c = s->checkpoints;

	if (!c->timer && has_host(s) && (c->schedule.percent || undo_holds(s))) {
		uint64_t now = clock_mono_ns(), next = next_ns(s);
		bool ripe = next && next <= now;

		if (undo_is_idle(s))
			c->due = false;
		if (ripe && undo_is_idle(s))
			undo_watch(s);
		c->timer = loop_add_timer(s->loop, ripe ? now + QUIET_NS : MIN(next ?: UINT64_MAX, now + LOOK_NS),
					  on_timer, s);
		safety_note_plan(s, next);
	}
	if (c->turn_ns && clock_mono_ns() > c->turn_ns + TURN_NS)
		say_due(s, false);
	if (c->due && c->asks && !c->asked_ns)
		say_due(s, true);
	safety_tell_changes(s);
}

/* ---- taking one -------------------------------------------------------------------------------------------------- */

/* All stands. What else home knows of the process would not be what belongs to the image later. */
static int prepare_deputies(struct shepherd *s, struct err *e)
{
	int r = loans_prepare_deputy(s->threads[0]);

	for (size_t i = 0; r == 0 && i < s->threads_n; i++) {
		if (s->threads[i]->part.bytes || deputy_is_held(s->threads[i]))
			return err_set(e, -EAGAIN, "it was in the midst of a write or of a signal");
		r = tracee_mask_all(&s->threads[i]->t);
	}
	if (r == 0 && s->late_errors)
		return err_set(e, -EAGAIN, "one of its writes has failed, and it does not know that yet");
	return r < 0 ? err_set(e, r, "its task at home does not stop: %s", strerror(-r)) : 0;
}

static int take_image(struct shepherd *s, struct err *e)
{
	struct checkpoints *c = s->checkpoints;
	int r = shepherd_stop_guest(s, FREEZE_WHOLE, e);

	if (r < 0)
		return r;
	r = image_file_receive(s, s->undo->next_image, e);
	if (fate_is_pending(s))
		return -ECANCELED;
	/* After a file that did not fit, the process is not stopped again until there is much more space. */
	c->expected_bytes = link_bytes_sent(s->undo->next_image) * (r < 0 ? 2 : 1);
	if (r == 0)
		r = prepare_deputies(s, e);
	if (fate_is_pending(s))
		return -ECANCELED;
	if (r == 0) {
		link_free(s->undo->image);
		s->undo->image = s->undo->next_image;
		c->last = (struct checkpoint){s->rss, s->cpu_us, s->cpu_sys_us};
		s->undo->next_image = nullptr;
		link_replay(s->undo->image);
		r = snapshot_take(s, e);
	}
	if (shepherd_put_signals_back(s) < 0 || shepherd_resume_guest(s) < 0)
		return -ECANCELED;
	return r;
}

static int take_and_pay(struct shepherd *s, struct err *e)
{
	struct checkpoints *c = s->checkpoints;
	uint64_t begun = clock_mono_ns(), now;
	int r;

	if (spill_is_on(s))
		return err_set(e, -EBUSY, "%s", reason_sentence(REASON_SPILLS));
	if (freezer_holds(s->pid))
		return err_set(e, -EBUSY, FREEZER_WORDS);
	r = image_file_open(s->directory, DISK_TENTH, MIN(c->expected_bytes, s->rss), &s->undo->next_image, e);
	if (r < 0)
		return r;
	r = take_image(s, e);
	if (fate_is_pending(s))
		return -ECANCELED;
	now = clock_mono_ns();
	schedule_note_taken(&c->schedule, now, now - begun, s->rss);
	if (r == 0)
		log_debug("process %d: checkpoint of %.1f MB in %.1f ms", s->pid,
			  (double)link_bytes_sent(s->undo->image) / 1e6, (double)(now - begun) / 1e6);
	return r;
}

int checkpoint_take(struct shepherd *s)
{
	struct checkpoints *c = s->checkpoints;
	struct err e = {0};

	c->due = false;
	if (!shepherd_on_disk(s) && take_and_pay(s, &e) < 0) {
		if (fate_is_pending(s))
			return -ECANCELED;
		if (strcmp(c->failure, e.text) != 0)
			log_info("process %d gets no checkpoint: %s", s->pid, e.text);
		c->schedule.not_before_ns = clock_mono_ns() + (e.code == -EAGAIN ? LOOK_NS : AFTER_FAILURE_NS);
	}
	(void)snprintf(c->failure, sizeof(c->failure), "%s", e.text);
	link_free(take_ptr(s->undo->next_image));
	if (!undo_holds(s))
		checkpoint_drop(s);
	loop_remove(take_ptr(c->timer));
	if (c->asked_ns)
		say_due(s, false);
	c->answers = c->ordered;
	c->ordered = false;
	c->untold = true;
	return 0;
}
