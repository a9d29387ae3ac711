/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The tables of home's messages.
 * Promise: a message that arrives in the wrong state ends the link, and the guest with it.
 * Must not: run a handler that may wait for a page while another handler waits for one.
 */
#include "messages.h"
#include "dispatch.h"
#include "heartbeat.h"
#include "guest/cache/cache.h"
#include "guest/core/epoch.h"
#include "guest/core/link.h"
#include "guest/core/sigactions.h"
#include "guest/core/stats.h"
#include "guest/loan/loans.h"
#include "guest/memory/dedup.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/memory/file_pages.h"
#include "guest/memory/postcopy.h"
#include "guest/memory/unmapped.h"
#include "guest/mmap/map.h"
#include "guest/mmap/shared_objects.h"
#include "guest/move/arrive.h"
#include "guest/move/leave.h"
#include "guest/move/look_ahead.h"
#include "guest/move/precopy.h"
#include "guest/spill/spill.h"
#include "guest/task/fork.h"
#include "guest/task/jobctl.h"
#include "guest/task/nice.h"
#include "guest/task/preexec.h"
#include "guest/task/procfs.h"
#include "guest/task/stops.h"
#include "guest/task/suspend.h"
#include "guest/time/clock.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "base/fault.h"
#include "base/prompt.h"

static int send_precopy(struct agent *a, const uint8_t *body, size_t n)
{
	prompt_hurry(&a->relaxed, true);
	return precopy_next(a);
}

static int freeze_guest(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_freeze m;
	int r;

	if (wire_freeze_decode(&m, body, n) < 0 || m.how == FREEZE_NONE || m.how >= FREEZE__MAX)
		return -EPROTO;
	if ((m.how == FREEZE_SPILL || m.how == FREEZE_SPILL_ALL) && a->state != AGENT_RUNNING)
		return -EPROTO;
	r = loans_event(a, LOANS_FREEZE);
	if (r == 0)
		r = look_ahead_finish(a);
	if (r < 0)
		return r;
	if (fault_point(FAULT_GUEST_FREEZE) < 0)
		agent_end(a, 1, "fault point guest-freeze");
	prompt_hurry(&a->relaxed, true);
	agent_freeze(a, m.how);
	return 0;
}

static int answer_ping(struct agent *a, const uint8_t *body, size_t n)
{
	int r = spill_tell(a);

	return r < 0 ? r : heartbeat_answer(a, body, n);
}

static int take_postcopy_reply(struct agent *a, const uint8_t *body, size_t n)
{
	struct postcopy_outcome outcome = {0};
	int r = postcopy_reply(a, body, n, &outcome);

	if (outcome.refused)
		return spill_handle_shortage(a) ? 0 : r;
	if (r == 0 && a->postcopy->spills)
		spill_note_installed(a, outcome.installed);
	return r;
}

/* The guest's filter, and with it the listener, exists once the image is complete. */
static int finish_image(struct agent *a, const struct wire_header *h, const uint8_t *body)
{
	int r = arrive_image(a, h, body);

	return r == 0 && a->state == AGENT_READY ? dispatch_listen(a) : r;
}

static int resume_guest(struct agent *a, const uint8_t *body, size_t n)
{
	spill_resumes(a);
	return agent_resume(a);
}

static int guest_has_left(struct agent *a, const uint8_t *body, size_t n)
{
	loans_end(a);
	agent_end(a, 0, "guest %d has left", a->guest.home_pid);
}

/* A row allows a message in the states from `first` to `last`. It has one of the two kinds of handler. */
struct message {
	enum wire_type type;
	enum agent_state first, last;
	enum epoch_event epoch; /* The default is EPOCH_MESSAGE. */
	int (*body)(struct agent *a, const uint8_t *body, size_t n);
	int (*whole)(struct agent *a, const struct wire_header *h, const uint8_t *body);
};

/* These messages are also handled while another handler waits for a page, so their handlers must not wait for one. */
static const struct message urgent[] = {
    {WIRE_PAGE_REPLY, AGENT_READY, AGENT_FROZEN, .body = agent_page_reply},
    {WIRE_POSTCOPY_REPLY, AGENT_RUNNING, AGENT_FROZEN, .body = take_postcopy_reply},
    {WIRE_TWIN, AGENT_RECEIVING, AGENT_FROZEN, .body = dedup_told},
    {WIRE_TWIN_SOON, AGENT_READY, AGENT_FROZEN, .body = dedup_soon},
    {WIRE_SERVED_TRACE, AGENT_RECEIVING, AGENT_FROZEN, .body = stats_trace},
    {WIRE_LINK_PING, AGENT_IDLE, AGENT_FROZEN, .body = answer_ping},
    {WIRE_LINK_PATIENCE, AGENT_RECEIVING, AGENT_FROZEN, .body = heartbeat_set_patience},
    {WIRE_KILL, AGENT_IDLE, AGENT_FROZEN, .body = guest_has_left},
};

static const struct message ordinary[] = {
    {WIRE_REPLY, AGENT_RUNNING, AGENT_RUNNING, EPOCH_REPLY, .body = agent_reply},
    {WIRE_OBJECT_ACCESSED, AGENT_RUNNING, AGENT_RUNNING, EPOCH_REPLY, .body = object_accessed},
    {WIRE_SEMAPHORE_WORDS, AGENT_RUNNING, AGENT_RUNNING, EPOCH_RIDER, .body = semaphore_words},
    {WIRE_ACTIONS, AGENT_RUNNING, AGENT_RUNNING, .body = actions_told},
    {WIRE_COARSE_CLOCK, AGENT_RUNNING, AGENT_RUNNING, EPOCH_RIDER, .body = agent_clock_coarse},
    {WIRE_ANSWERS, AGENT_RUNNING, AGENT_RUNNING, EPOCH_RIDER, .whole = cache_message},
    {WIRE_NAMES, AGENT_RUNNING, AGENT_RUNNING, EPOCH_RIDER, .whole = cache_message},
    {WIRE_LOAN_GRANT, AGENT_RUNNING, AGENT_RUNNING, EPOCH_RIDER, .whole = loans_message},
    {WIRE_LOAN_SYNC, AGENT_RUNNING, AGENT_RUNNING, EPOCH_RIDER, .whole = loans_message},
    {WIRE_LOAN_RECALL, AGENT_RUNNING, AGENT_FROZEN, .whole = loans_message},
    {WIRE_FILE_CONTENT, AGENT_RUNNING, AGENT_FROZEN, EPOCH_QUIET, .whole = loans_message},
    {WIRE_FILE_CREDIT, AGENT_RUNNING, AGENT_FROZEN, EPOCH_QUIET, .whole = loans_message},
    {WIRE_FILE_MAPPED_ASK, AGENT_READY, AGENT_FROZEN, .body = exclusive_shm_asked},
    {WIRE_FILE_SAME, AGENT_RUNNING, AGENT_FROZEN, EPOCH_QUIET, .whole = loans_message},
    {WIRE_CHANNEL_BYTES, AGENT_RUNNING, AGENT_FROZEN, .whole = loans_message},
    {WIRE_CHANNEL_ROOM, AGENT_RUNNING, AGENT_FROZEN, .whole = loans_message},
    {WIRE_CHANNEL_SHORT_CUT, AGENT_RUNNING, AGENT_FROZEN, EPOCH_QUIET, .whole = loans_message},
    {WIRE_WATCH_TOLD, AGENT_RUNNING, AGENT_FROZEN, .whole = loans_message},
    {WIRE_DIRECT_CONTENT, AGENT_RUNNING, AGENT_RUNNING, .whole = loans_message},
    {WIRE_LONG_REFUSED, AGENT_RUNNING, AGENT_RUNNING, .whole = loans_message},
    {WIRE_LONG_ASK, AGENT_RUNNING, AGENT_RUNNING, .whole = loans_message},
    {WIRE_LONG_PART, AGENT_RUNNING, AGENT_RUNNING, .whole = loans_message},
    {WIRE_SIGNAL, AGENT_RUNNING, AGENT_RUNNING, .body = agent_take_signal},
    {WIRE_HALT, AGENT_READY, AGENT_FROZEN, .body = jobctl_halt},
    {WIRE_MAPPED, AGENT_RUNNING, AGENT_RUNNING, .body = agent_mapped},
    {WIRE_FORKED, AGENT_RUNNING, AGENT_RUNNING, .body = fork_told},
    {WIRE_YOUNG, AGENT_RUNNING, AGENT_RUNNING, .body = fork_young},
    {WIRE_YOUNG_WANTED, AGENT_RUNNING, AGENT_RUNNING, .body = preexec_wanted},
    {WIRE_YOUNG_GROWN, AGENT_RUNNING, AGENT_RUNNING, .body = preexec_grown},
    {WIRE_YOUNG_GONE, AGENT_RUNNING, AGENT_RUNNING, .body = preexec_gone},
    {WIRE_NICE, AGENT_RUNNING, AGENT_FROZEN, .body = nice_told},
    {WIRE_UNMAPPED_ASK, AGENT_RECEIVING, AGENT_FROZEN, .body = unmapped_asked},
    {WIRE_VIEW_ASK, AGENT_RUNNING, AGENT_FROZEN, .body = procfs_asked},
    {WIRE_LINK_HELLO, AGENT_PREPARED, AGENT_PREPARED, .body = arrive_hello},
    {WIRE_IMAGE_AHEAD, AGENT_RECEIVING, AGENT_RECEIVING, .whole = arrive_image},
    {WIRE_IMAGE_BEGIN, AGENT_RECEIVING, AGENT_RECEIVING, .whole = arrive_image},
    {WIRE_IMAGE_THREAD, AGENT_RECEIVING, AGENT_RECEIVING, .whole = arrive_image},
    {WIRE_IMAGE_VMAS, AGENT_RECEIVING, AGENT_RECEIVING, .whole = arrive_image},
    {WIRE_IMAGE_PAGES, AGENT_RECEIVING, AGENT_RECEIVING, .whole = arrive_image},
    {WIRE_IMAGE_LATER, AGENT_RECEIVING, AGENT_RECEIVING, .body = postcopy_announce},
    {WIRE_IMAGE_SPILLED, AGENT_RECEIVING, AGENT_RECEIVING, .body = spill_announce},
    {WIRE_IMAGE_END, AGENT_RECEIVING, AGENT_RECEIVING, .whole = finish_image},
    {WIRE_GO, AGENT_READY, AGENT_READY, .body = arrive_go},
    {WIRE_PRECOPY, AGENT_RUNNING, AGENT_RUNNING, .whole = look_ahead_begin},
    {WIRE_PRECOPY_NEXT, AGENT_RUNNING, AGENT_RUNNING, .body = send_precopy},
    {WIRE_LAYOUT_ASK, AGENT_READY, AGENT_FROZEN, .whole = look_ahead_begin},
    {WIRE_FREEZE, AGENT_READY, AGENT_FROZEN, .body = freeze_guest},
    {WIRE_SPILL_KEPT, AGENT_FROZEN, AGENT_FROZEN, .body = spill_kept},
    {WIRE_POSTCOPY_REQUEST, AGENT_FROZEN, AGENT_FROZEN, .body = postcopy_give},
    {WIRE_RESUME, AGENT_RUNNING, AGENT_FROZEN, .body = resume_guest},
};

[[noreturn]] static void refuse_message(struct agent *a, const struct wire_header *h);
static void refuse_message(struct agent *a, const struct wire_header *h)
{
	static const char *const process[AGENT_STATE__MAX] = {
	    [AGENT_IDLE] = "is not expected", [AGENT_PREPARED] = "is awaited", [AGENT_RECEIVING] = "arrives",
	    [AGENT_READY] = "is ready",       [AGENT_RUNNING] = "runs",        [AGENT_FROZEN] = "stands still"};

	agent_end(a, 1, "%s sends %s while the process %s", a->home, wire_type_name(h->type), process[a->state]);
}

/* Returns the message's row, whose handler must run next, or null if the table has none. */
static const struct message *admit_message(struct agent *a, const struct wire_header *h, const struct message *table,
					   size_t n)
{
	for (const struct message *m = table; m < table + n; m++) {
		if (m->type != h->type)
			continue;
		if (a->state < m->first || a->state > m->last)
			refuse_message(a, h);
		epoch_note(a->epoch, m->epoch);
		if (loans_event(a, LOANS_HEARD) < 0)
			agent_end(a, 1, "out of memory");
		return m;
	}
	return nullptr;
}

static void check_handled(struct agent *a, const struct wire_header *h, int r)
{
	if (r < 0)
		agent_end(a, 1, "message %s from %s is not understood: %s", wire_type_name(h->type), a->home,
			  strerror(-r));
}

static bool handle_urgent(struct agent *a, const struct wire_header *h, const uint8_t *body)
{
	const struct message *m = admit_message(a, h, urgent, ARRAY_SIZE(urgent));

	if (m)
		check_handled(a, h, m->body(a, body, h->length));
	return m;
}

static void handle_message(struct agent *a, const struct wire_header *h, const uint8_t *body)
{
	const struct message *m = admit_message(a, h, ordinary, ARRAY_SIZE(ordinary));

	if (m)
		check_handled(a, h, m->body ? m->body(a, body, h->length) : m->whole(a, h, body));
	else if (!handle_urgent(a, h, body))
		refuse_message(a, h);
}

/* During a wait for a page, all messages but the urgent ones are queued in their order. The guest's memory may be in
 * use for something else, and a signal must not overtake a reply. */
static void handle_or_queue(struct agent *a, const struct wire_header *h, const uint8_t *body)
{
	if (handle_urgent(a, h, body))
		return;
	if (buf_append(&a->later, h, sizeof(*h)) < 0 || buf_append(&a->later, body, h->length) < 0)
		agent_end(a, 1, "out of memory");
}

void agent_read(struct agent *a)
{
	struct wire_header h;
	const uint8_t *body;

	if (agent_receive(a, 0, &h, &body))
		handle_message(a, &h, body);
}

void agent_read_later(struct agent *a)
{
	_cleanup_free_ uint8_t *body = nullptr;
	struct wire_header h;

	assert(a->later.len >= sizeof(h));
	memcpy(&h, buf_head(&a->later), sizeof(h));
	body = malloc(h.length ? h.length : 1);
	if (!body)
		agent_end(a, 1, "out of memory");
	memcpy(body, buf_head(&a->later) + sizeof(h), h.length);
	buf_consume(&a->later, sizeof(h) + h.length);
	handle_message(a, &h, body);
}

/* These two duties cannot wait until the event loop runs again. */
static void still_waiting(struct agent *a)
{
	loans_mind_term(a);
	suspend_look(a);
}

const struct link_reader messages_reader = {
    .readable = agent_read, .message_while_waiting = handle_or_queue, .still_waiting = still_waiting};
