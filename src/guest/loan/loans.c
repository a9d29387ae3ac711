/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The table of loans: what each kind supplies, and which events reach it.
 * Promise: a loan that wire/loans.def ends at an event is back before home hears anything that follows from it. Must
 * not: answer a call itself.
 */
#include "channel.h"
#include "direct.h"
#include "events.h"
#include "lent.h"
#include "long_calls.h"
#include "guest/core/link.h"
#include "guest/time/clock.h"

#include <errno.h>
#include <stdatomic.h>

static const struct kind {
	/* LOAN_GRANT; nullptr: its first data bring it. Returns LOAN_USED, why it goes back at once, or -errno. */
	int (*take)(struct agent *a, const struct loan_grant *m);
	int (*serve)(struct guest_thread *g, const struct seccomp_notif *req,
		     struct loan *l); /* as in answer/answer.h */
	/* Before a trip, for a call or nullptr. It may change the events. If it goes on, home is brought up to date. */
	int (*sync)(struct agent *a, struct loan *l, const struct seccomp_notif *req, unsigned *events);
	int (*give_back)(struct agent *a, struct loan *l); /* that goes with what is sent next */
} kinds[LOAN_KIND__MAX] = {
    [LOAN_READ] = {.take = file_take, .serve = file_serve, .sync = file_sync, .give_back = file_give_back},
    [LOAN_WRITE] = {.take = file_take, .serve = file_serve, .sync = file_sync, .give_back = file_give_back},
    [LOAN_SCAN] = {.take = file_take, .serve = file_serve, .sync = file_sync, .give_back = file_give_back},
    [LOAN_DEVICE] = {.take = file_take, .serve = file_serve, .give_back = file_give_back},
    [LOAN_SIGNALS] = {.take = signal_loan_take, .serve = signal_loan_serve, .give_back = signal_loan_give_back},
    [LOAN_DIRECT] = {.take = direct_take, .serve = direct_serve, .give_back = direct_recall},
    [LOAN_TEMPORARY] = {.take = direct_take, .serve = direct_serve, .give_back = direct_recall},
    [LOAN_CHANNEL] = {.take = channel_take,
		      .serve = channel_serve,
		      .sync = channel_sync,
		      .give_back = channel_give_back},
};

struct loans *loans_new(void)
{
	_cleanup_free_ struct loans *all = calloc(1, sizeof(*all));

	return all && (all->channels = calloc(1, sizeof(*all->channels))) ? take_ptr(all) : nullptr;
}

struct loans *loans_after_fork(struct loans *of_maker)
{
	direct_forget(of_maker);
	channels_forget(of_maker);
	return loans_new();
}

/* ---- calls ----------------------------------------------------------------------------------------------------- */

static struct loan *loan_of_call(struct loans *all, const struct seccomp_notif *req)
{
	enum sysc_meaning is = call_is(req);

	if (is == SYSC_IS_SIGACTION || is == SYSC_IS_SIGMASK)
		return all->signals.signals ? &all->signals.loan : nullptr;
	return loan_by_fd(&all->table, LOANS_ALL, (int)req->data.args[0]);
}

int loans_serve(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct loans *all = g->a->loans;
	struct loan *l;
	int r = long_call_holds(g, req);

	if (r == CALL_PASSES)
		r = direct_before_call(g, req);
	if (r == CALL_PASSES && sysc_wait((unsigned)req->data.nr, call_args(req)).form)
		r = waits_serve(g, req);
	else if (r == CALL_PASSES && call_is(req) == SYSC_IS_EPOLL_CTL)
		r = entries_control(g, req);
	l = r == CALL_PASSES ? loan_of_call(all, req) : nullptr;
	if (l && l->state != LOAN_OFFERED) {
		bool counts = !(LOANS_OF(l->kind) & (LOANS_DIRECT | LOANS_OF(LOAN_SIGNALS) | LOANS_OF(LOAN_CHANNEL)));

		r = kinds[l->kind].serve(g, req, l);
		all->served += counts && r > 0;
	}
	return r != CALL_PASSES ? r : direct_before_home(g, req);
}

static int settle_loans(struct agent *a, unsigned which, const struct seccomp_notif *req)
{
	struct loan *l;
	int r = 0;

	for (size_t i = 0; r == 0 && (l = loan_next(&a->loans->table, which, &i));) {
		unsigned events = req ? loan_events_of_call(l, (unsigned)req->data.nr, call_args(req),
							    a->guest.threads_n == 1)
				      : LOAN_AT_TRIP;

		r = kinds[l->kind].sync ? kinds[l->kind].sync(a, l, req, &events) : 0;
		if (r == 0 && loan_ends_at(l->kind, events))
			r = kinds[l->kind].give_back(a, l);
	}
	return r;
}

/* Direct files have gone back in loans_serve(). Signals go last: home need not stop the deputy if a CALL follows. */
int loans_before_trip(struct agent *a, const struct seccomp_notif *req)
{
	struct loans *all = a->loans;
	int r = writes_flush(a);

	if (r == 0)
		r = channels_before_effect(a, nullptr);
	if (r == 0)
		r = settle_loans(a, ~(LOANS_DIRECT | LOANS_OF(LOAN_SIGNALS)), req);
	if (r == 0)
		r = settle_loans(a, LOANS_OF(LOAN_SIGNALS), nullptr);
	(void)window_close_signals(a, nullptr);
	all->locks |= req && call_is(req) == SYSC_IS_LOCK;
	/* A child may have what home has opened, but not told yet. */
	if (req && sysc_leaves((unsigned)req->data.nr, call_args(req), -1) == SYSC_LEAVES_NOTHING)
		all->spread = a->guest.seq;
	return r;
}

int64_t loans_replied(struct guest_thread *g, const struct wire_reply *m)
{
	term_note_answer(g->a, g->call.since_boot_ns, m->home_mono_ns);
	reads_note_reply(g->a);
	waits_note_reply(g, m->ret);
	if (channels_before_effect(g->a, nullptr) < 0) /* another thread may have written meanwhile */
		agent_end(g->a, 1, "out of memory");
	writes_send_soon(g->a);
	return long_call_replied(g, m->ret);
}

/* ---- events ---------------------------------------------------------------------------------------------------- */

/* Returns how many have ended. */
static int end_loans(struct agent *a, enum loan_event event)
{
	struct loan *l;
	int r = 0, n = 0;

	for (size_t i = 0; r == 0 && (l = loan_next(&a->loans->table, LOANS_ALL, &i));) {
		if (!loan_ends_at(l->kind, event))
			continue;
		r = kinds[l->kind].give_back(a, l);
		n++;
	}
	return r < 0 ? r : n;
}

/* The guest may never make another call. */
static int end_and_send(struct agent *a, enum loan_event event)
{
	int r = writes_flush(a);

	if (r == 0)
		r = end_loans(a, event);
	return r > 0 ? agent_send(a) : r;
}

static int end_all(struct agent *a)
{
	int r = direct_give_back(a);

	if (r == 0)
		r = end_loans(a, LOAN_AT_MOVE);
	return r < 0 ? r : agent_send(a);
}

static int tell_served(struct agent *a)
{
	struct wire_file_served m = {.calls = a->loans->served};

	a->loans->served = 0;
	return m.calls ? wire_file_served_encode(&m, link_out(a->link)) : 0;
}

int loans_event(struct agent *a, enum loans_event event)
{
	int r = 0;

	switch (event) {
	case LOANS_HEARD:
		lent_before_message(a);
		[[fallthrough]];
	case LOANS_CALL:
		scans_close_window(a);
		return 0;
	case LOANS_STOP:
		direct_stopped(a);
		[[fallthrough]];
	case LOANS_SPEAK:
		return writes_flush(a);
	case LOANS_PING:
		return tell_served(a);
	case LOANS_SIGNAL:
		a->loans_due = true; /* for a call that is held */
		return writes_flush(a);
	case LOANS_FAULT:
		r = end_loans(a, LOAN_AT_FAULT);
		(void)window_close_signals(a, nullptr);
		return r < 0 ? r : 0;
	case LOANS_FORK:
		if (a->clock->page)
			atomic_store_explicit(&a->clock->page->direct, DIRECT_GATE_CLOSED, memory_order_release);
		return 0;
	case LOANS_FREEZE: /* home waits for these before it stops the deputy */
		watches_forget(a->loans->channels);
		r = end_and_send(a, LOAN_AT_FREEZE);
		return r < 0 ? r : signal_loan_end_now(a);
	case LOANS_MOVE:
		return end_all(a);
	case LOANS_SAVED:
		return direct_close_stale(a);
	}
	return r;
}

uint64_t loans_direct_bytes(struct agent *a)
{
	uint64_t bytes = a->loans->direct_bytes;

	a->loans->direct_bytes = 0;
	return bytes;
}

/* ---- what home says -------------------------------------------------------------------------------------------- */

int loan_refuse(struct agent *a, uint32_t id, enum loan_how how)
{
	int r = loan_put_return(link_out(a->link), id, how, nullptr);

	threads_note_lease(a);
	return r < 0 ? r : agent_send(a);
}

static int take_grant(struct agent *a, const uint8_t *body, size_t n)
{
	struct loan_grant m;
	int r = loan_grant_read(&m, body, n);

	if (r < 0 || loan_by_id(&a->loans->table, LOANS_ALL, m.loan.id))
		return -EPROTO;
	r = m.loan.kind < LOAN_KIND__MAX && kinds[m.loan.kind].take ? kinds[m.loan.kind].take(a, &m) : LOAN_NEVER;
	if (r <= LOAN_USED)
		return r;
	return m.loan.id ? loan_refuse(a, m.loan.id, r) : 0;
}

static int take_recall(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_loan_recall m;
	struct loan *l;
	int r = wire_loan_recall_decode(&m, body, n);

	l = r < 0 ? nullptr : loan_by_id(&a->loans->table, LOANS_ALL, m.loan);
	if (l)
		r = kinds[l->kind].give_back(a, l);
	return r < 0 ? r : agent_send(a); /* that it was closed may still wait */
}

int loans_message(struct agent *a, const struct wire_header *h, const uint8_t *body)
{
	static const struct {
		enum wire_type type;
		int (*handle)(struct agent *a, const uint8_t *body, size_t n);
	} handlers[] = {
	    {WIRE_LOAN_GRANT, take_grant},     {WIRE_LOAN_SYNC, positions_told},
	    {WIRE_LOAN_RECALL, take_recall},   {WIRE_FILE_CONTENT, reads_content},
	    {WIRE_FILE_SAME, reads_same},      {WIRE_CHANNEL_BYTES, channel_bytes},
	    {WIRE_CHANNEL_ROOM, channel_room}, {WIRE_CHANNEL_SHORT_CUT, short_cut_offered},
	    {WIRE_WATCH_TOLD, watches_told},   {WIRE_DIRECT_CONTENT, direct_content},
	    {WIRE_LONG_REFUSED, long_refused}, {WIRE_LONG_ASK, long_asked},
	    {WIRE_LONG_PART, long_part},       {WIRE_FILE_CREDIT, writes_credited},
	};

	for (size_t i = 0; i < ARRAY_SIZE(handlers); i++) {
		if (handlers[i].type == h->type)
			return handlers[i].handle(a, body, h->length);
	}
	return -EPROTO;
}
