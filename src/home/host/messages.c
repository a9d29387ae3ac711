/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The table of the host's messages.
 * Promise: a message that the shepherd's state does not expect ends the process, with a sentence in the log.
 */
#include "messages.h"
#include "home/cache/cache.h"
#include "home/call/calls.h"
#include "home/call/dispatch.h"
#include "home/call/object_access.h"
#include "home/call/procfs.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "home/loan/loans.h"
#include "home/loan/signals.h"
#include "home/memory/dedup.h"
#include "home/memory/file_pages.h"
#include "home/memory/postcopy.h"
#include "home/memory/precopy.h"
#include "home/shm/exclusive_shm.h"
#include "home/signal/cpu_faults.h"
#include "home/signal/lent_mask.h"
#include "home/signal/signals.h"
#include "home/spill/spill.h"
#include "home/task/fork.h"
#include "home/task/maxrss.h"
#include "home/task/preexec.h"
#include "home/task/threads.h"
#include "home/transport/heartbeat.h"
#include "home/transport/link.h"
#include "home/transport/stats.h"
#include "next_host.h"
#include "ping.h"
#include "room.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "wire/direct.h"
#include "wire/reasons.h"

static int needs_home(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_bring_home m;
	int r = wire_bring_home_decode(&m, body, n);

	if (r == 0 && !m.nr && m.reason == REASON_HOST_MEMORY && spill_is_wanted(s))
		return 0;
	if (r == 0 && !m.nr && (m.reason == REASON_EVICTED || m.reason == REASON_HOST_MEMORY))
		return room_evicted(s, m.reason);
	if (r == 0)
		shepherd_want_home(s, m.reason, m.nr);
	return r;
}

static int guest_died(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_guest_died m;
	char text[120];
	int r = wire_guest_died_decode(&m, body, n);

	if (r < 0)
		return r;
	if (m.status < 0) {
		(void)snprintf(text, sizeof(text),
			       "its temporary file in " DIRECT_TEMPORARY_DIR " there has failed: %s",
			       strerror(-wire_errno(m.status)));
		return deputy_lost_for(s, REASON_HOST_KILLED, text);
	}
	return host_lost(s, REASON_HOST_KILLED, reason_sentence(REASON_HOST_KILLED));
}

static int memory_is_there(struct shepherd *s, const uint8_t *body, size_t n)
{
	(void)body;
	(void)n;
	postcopy_done(s);
	return postcopy_drop(s);
}

static int child_peak(struct shepherd *s, const uint8_t *body, size_t n)
{
	int r = preexec_peak(s, body, n);

	return r < 0 ? r : shepherd_send(s);
}

static int child_grows(struct shepherd *s, const uint8_t *body, size_t n)
{
	int r = preexec_grows(s, body, n);

	return r < 0 ? r : shepherd_send(s);
}

/* At the end, loans are handled only while some are awaited. The reader of a channel must then find all that was
 * written earlier. */
static int loan_message_if_awaited(struct shepherd *s, const struct wire_header *h, const uint8_t *body)
{
	return s->state == SHEPHERD_ENDS && !loans_are_awaited(s) ? 0 : loans_message(s, h, body);
}

enum { RUNS = 1 << SHEPHERD_RUNS, MOVES = 1 << SHEPHERD_MOVES, ENDS = 1 << SHEPHERD_ENDS };

/* What the host may send, in which states, and which function handles it. A shepherd that ends only handles channels
 * and children that are being started, and drops all else. */
static const struct message {
	enum wire_type type;
	unsigned states;
	int (*handler)(struct shepherd *s, const uint8_t *body, size_t n);
	/* Without either handler, the message is for the code that waits for the image. */
	int (*whole)(struct shepherd *s, const struct wire_header *h, const uint8_t *body);
	/* This is the effect on a checkpoint. With EFFECT_NONE, the handler judges that itself. */
	enum effect effect;
} messages[] = {
    {WIRE_CALL, RUNS, call_receive, .effect = EFFECT_NONE},
    {WIRE_CALL, MOVES, call_refuse, .effect = EFFECT_NONE},
    {WIRE_CALL, ENDS, preexec_call_at_end},
    {WIRE_PAGE_REQUEST, RUNS | MOVES | ENDS, file_pages_give, .effect = EFFECT_NONE},
    {WIRE_TWIN_ASK, RUNS | MOVES, dedup_asked, .effect = EFFECT_NONE},
    {WIRE_SERVED, RUNS | MOVES, stats_told, .effect = EFFECT_NONE},
    {WIRE_SERVED_CALL, RUNS | MOVES, stats_call_told, .effect = EFFECT_NONE},
    {WIRE_POSTCOPY_REQUEST, RUNS | MOVES, postcopy_give, .effect = EFFECT_NONE},
    {WIRE_POSTCOPY_DONE, RUNS | MOVES, memory_is_there, .effect = EFFECT_NONE},
    {WIRE_SPILL_STATE, RUNS | MOVES, spill_told},
    {WIRE_PRECOPY_VMAS, RUNS | MOVES, precopy_vmas, .effect = EFFECT_NONE},
    {WIRE_PRECOPY_PAGES, RUNS | MOVES, precopy_pages, .effect = EFFECT_NONE},
    {WIRE_PRECOPY_PART, RUNS | MOVES, precopy_part, .effect = EFFECT_NONE},
    {WIRE_LOAN_RETURN, RUNS | MOVES | ENDS, .whole = loan_message_if_awaited, .effect = EFFECT_NONE},
    {WIRE_LOAN_SYNC, RUNS | MOVES | ENDS, .whole = loan_message_if_awaited, .effect = EFFECT_NONE},
    {WIRE_CHANNEL_TAKEN, RUNS | MOVES | ENDS, .whole = loan_message_if_awaited, .effect = EFFECT_CHANNEL},
    {WIRE_CHANNEL_BYTES, RUNS | MOVES | ENDS, .whole = loan_message_if_awaited, .effect = EFFECT_CHANNEL},
    {WIRE_CHANNEL_UNREAD, RUNS | MOVES | ENDS, .whole = loan_message_if_awaited, .effect = EFFECT_CHANNEL},
    {WIRE_FILE_WRITE, RUNS | MOVES | ENDS, .whole = loan_message_if_awaited, .effect = EFFECT_NONE},
    {WIRE_WATCH_ASK, RUNS | MOVES, .whole = loans_message, .effect = EFFECT_NONE},
    {WIRE_FILE_ASK, RUNS | MOVES, .whole = loans_message, .effect = EFFECT_NONE},
    {WIRE_FILE_GUESS, RUNS | MOVES, .whole = loans_message, .effect = EFFECT_NONE},
    {WIRE_FILE_SERVED, RUNS | MOVES, .whole = loans_message, .effect = EFFECT_NONE},
    {WIRE_LONG_CALL, RUNS | MOVES, .whole = loans_message, .effect = EFFECT_NONE},
    {WIRE_LONG_ASK, RUNS | MOVES, .whole = loans_message, .effect = EFFECT_NONE},
    {WIRE_LONG_PART, RUNS | MOVES, .whole = loans_message, .effect = EFFECT_NONE},
    {WIRE_NAMES_WANT, RUNS | MOVES, cache_wanted, .effect = EFFECT_NONE},
    {WIRE_DIRECT_CONTENT, RUNS | MOVES, .whole = loans_message},
    {WIRE_GUEST_PEAK, RUNS | MOVES, maxrss_told, .effect = EFFECT_NONE},
    {WIRE_FILE_MAPPED, RUNS | MOVES | ENDS, exclusive_shm_written, .effect = EFFECT_NONE},
    {WIRE_LINK_PONG, RUNS | MOVES, ping_answered, .effect = EFFECT_NONE},
    {WIRE_BRING_HOME, RUNS | MOVES, needs_home, .effect = EFFECT_NONE},
    {WIRE_THREAD_BORN, RUNS | MOVES, thread_born},
    {WIRE_THREAD_END, RUNS | MOVES, thread_end},
    {WIRE_FORK_END, RUNS | MOVES | ENDS, fork_end},
    {WIRE_FORK_RELEASED, RUNS | MOVES, fork_released},
    {WIRE_YOUNG_MASK, RUNS | MOVES | ENDS, preexec_masks},
    {WIRE_YOUNG_ACTION, RUNS | MOVES | ENDS, preexec_action},
    {WIRE_YOUNG_PEAK, RUNS | MOVES | ENDS, child_peak},
    {WIRE_YOUNG_GROWS, RUNS | MOVES | ENDS, child_grows},
    {WIRE_YOUNG_GONE, RUNS | MOVES | ENDS, preexec_gone},
    {WIRE_UNMAPPED, RUNS | MOVES, call_after_unmapped, .effect = EFFECT_NONE},
    {WIRE_VIEW_TELL, RUNS | MOVES, procfs_told, .effect = EFFECT_NONE},
    {WIRE_OBJECT_ACCESS, RUNS | MOVES, object_access, .effect = EFFECT_OBJECT},
    {WIRE_SIGNAL_FAILED, RUNS | MOVES, signals_failed},
    {WIRE_GUEST_FAULT, RUNS | MOVES, cpu_fault_arrives, .effect = EFFECT_NONE},
    {WIRE_GUEST_DIED, RUNS | MOVES, guest_died, .effect = EFFECT_NONE},
    {WIRE_IMAGE_BEGIN, MOVES, nullptr, .effect = EFFECT_NONE},
    {WIRE_IMAGE_THREAD, MOVES, nullptr, .effect = EFFECT_NONE},
    {WIRE_IMAGE_VMAS, MOVES, nullptr, .effect = EFFECT_NONE},
    {WIRE_IMAGE_PAGES, MOVES, nullptr, .effect = EFFECT_NONE},
    {WIRE_IMAGE_KEPT, MOVES, nullptr, .effect = EFFECT_NONE},
    {WIRE_IMAGE_HELD, MOVES, nullptr, .effect = EFFECT_NONE},
    {WIRE_IMAGE_LATER, MOVES, nullptr, .effect = EFFECT_NONE},
    {WIRE_IMAGE_SPILLED, MOVES, nullptr},
    {WIRE_SPILL_PAGES, MOVES, nullptr},
    {WIRE_IMAGE_END, MOVES, nullptr, .effect = EFFECT_NONE},
};

static int handle_frame(struct shepherd *s, const struct wire_header *h, const uint8_t *body)
{
	if (next_host_pass_on(s, h, body))
		return 1;
	for (size_t i = 0; i < ARRAY_SIZE(messages); i++) {
		const struct message *m = &messages[i];
		int r;

		if (m->type != h->type || !(m->states >> s->state & 1))
			continue;
		if (m->type != WIRE_GUEST_DIED)
			undo_note_guest_lives(s);
		undo_note_effect(s, m->effect, wire_type_name(m->type));
		if (!m->handler && !m->whole)
			return 0;
		r = m->handler ? m->handler(s, body, h->length) : m->whole(s, h, body);
		return r < 0 ? r : 1;
	}
	return s->state == SHEPHERD_ENDS ? 1 : -EPROTO;
}

int shepherd_frame(struct shepherd *s, const struct wire_header *h, const uint8_t *body)
{
	int r = handle_frame(s, h, body), settled = r < 0 ? 0 : signal_loan_settle(s);

	return settled < 0 ? settled : r;
}

int shepherd_refuse(struct shepherd *s, const struct wire_header *h, int error)
{
	char text[200];

	if (error == -ETIMEDOUT)
		return deputy_lost_for(s, REASON_TIMEOUT, "its task at home did not get a processor in time");
	if (error == -EPROTO)
		(void)snprintf(text, sizeof(text),
			       "its host sends %s, which it must not, or not so, while the process %s",
			       wire_type_name(h->type), shepherd_moves(s) ? "moves" : "runs");
	else
		(void)snprintf(text, sizeof(text), "its home cannot handle the host's %s: %s", wire_type_name(h->type),
			       strerror(-error));
	return deputy_lost(s, text);
}

/* Lent signals have come back. If a call follows, the deputy unblocks them along with it, and need not be stopped. */
static int go_on_behind_loan(struct shepherd *s, struct wire_header *h)
{
	const uint8_t *body;
	int more = shepherd_receive(s, h, &body), r;

	if (more < 0)
		return more;
	r = more && h->type == WIRE_CALL ? 0 : signal_loan_settle(s);
	return r < 0 || !more ? r : shepherd_frame(s, h, body);
}

int shepherd_read(struct shepherd *s)
{
	struct wire_header h;
	const uint8_t *body;
	int r = shepherd_receive(s, &h, &body);

	if (r <= 0)
		return r;
	heartbeat_heard(s);
	r = handle_frame(s, &h, body);
	if (r >= 0 && signal_loan_lingers(s))
		r = go_on_behind_loan(s, &h);
	if (r < 0)
		return shepherd_refuse(s, &h, r);
	return 0;
}
