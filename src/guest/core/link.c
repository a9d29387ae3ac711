/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The agent's end of the link.
 * Promise: when the link is lost, so is the guest, at once. Must not: let a frame that comes in the wrong state pass.
 */
#include "link.h"
#include "guest/task/abilities.h"
#include "guest/signal/actions.h"
#include "guest/move/arrive.h"
#include "guest/task/barriers.h"
#include "forward.h"
#include "guest/time/clock.h"
#include "guest/loan/direct.h"
#include "guest/memory/file_pages.h"
#include "guest/loan/file.h"
#include "guest/task/fork.h"
#include "heartbeat.h"
#include "guest/task/suspend.h"
#include "guest/signal/jobctl.h"
#include "guest/move/leave.h"
#include "guest/loan/long_calls.h"
#include "guest/move/look_ahead.h"
#include "guest/memory/map.h"
#include "guest/cache/attributes.h"
#include "guest/task/nice.h"
#include "guest/move/postcopy.h"
#include "guest/move/precopy.h"
#include "guest/task/procfs.h"
#include "guest/memory/semaphores.h"
#include "stats.h"
#include "guest/loan/signals.h"
#include "guest/signal/signals.h"
#include "guest/memory/dedup.h"
#include "guest/task/preexec.h"
#include "guest/task/preexec_calls.h"
#include "guest/task/stops.h"
#include "guest/memory/unmapped.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/prompt.h"

#define SLICE_NS (NSEC_PER_SEC / 2)

struct link_end {
	struct loop_watch *watch;
};

struct link_end *agent_link_new(void)
{
	return calloc(1, sizeof(struct link_end));
}

void agent_link_forget(struct agent *a)
{
	link_forget(take_ptr(a->link));
	*a->link_end = (struct link_end){0};
}

/* The guest's other threads go on while we wait outside of the loop, and the machine may want to sleep. So such a wait
 * is cut into slices. */
static uint64_t slice_end(uint64_t deadline)
{
	uint64_t end = clock_mono_ns() + SLICE_NS;

	return end < deadline ? end : deadline;
}

/* After a slice. A link that has failed by a time limit gives that error at once. */
static bool waits_on(struct agent *a, int r, uint64_t end, uint64_t *deadline)
{
	if (r != -ETIMEDOUT || clock_mono_ns() < end)
		return false;
	*deadline = heartbeat_prolong(a, *deadline);
	if (end == *deadline)
		return false;
	if (direct_is_seen(a))
		direct_mind_term(a);
	suspend_look(a);
	return true;
}

int agent_send(struct agent *a)
{
	struct err e;
	int r = link_flush(a->link, &e);

	if (r == -EAGAIN) {
		uint64_t since = clock_mono_ns(), deadline = heartbeat_deadline(a), end;

		do
			r = link_flush_wait(a->link, end = slice_end(deadline), &e);
		while (waits_on(a, r, end, &deadline));
		if (a->state == AGENT_RUNNING)
			stats_waited(a, clock_mono_ns() - since);
	}
	if (r < 0)
		agent_end(a, 1, "the link to %s was lost: %s", a->home, e.text);
	return 0;
}

static void on_link(void *arg, int fd, uint32_t events)
{
	struct agent *a = arg;

	(void)fd;
	if (events & EPOLLOUT) { /* an error shows again when it is read */
		(void)!link_flush(a->link, NULL);
		(void)!loop_set_events(a->link_end->watch, link_events(a->link));
	}
	agent_read(a);
}

/* What an earlier connection has lost goes out by itself: a home that waits for it sends no ping to answer. */
static void watch_socket(void *arg)
{
	struct agent *a = arg;

	loop_remove(a->link_end->watch);
	a->link_end->watch = loop_add_fd(a->loop, link_fd(a->link), link_events(a->link), on_link, a);
	if (!a->link_end->watch)
		agent_end(a, 1, "out of memory");
}

int agent_link_last(struct agent *a)
{
	const struct link_way way = {
	    .run_dir = a->run_dir, .node = a->home, .guest = true, .anew = watch_socket, .arg = a};
	struct err e;

	return link_last(a->link, &way, &e);
}

static int note_lasts(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_link_lasts m;

	a->version = MAX(a->version, LINK_LASTING);
	return wire_link_lasts_decode(&m, body, n);
}

static int note_version(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_link_version m;

	if (wire_link_version_decode(&m, body, n) < 0 || m.version < LINK_LOANS || m.version > LINK_NEWEST)
		return -EPROTO;
	a->version = m.version;
	barriers_begin();
	unmapped_begin();
	return attributes_begin(a);
}

static int send_precopy(struct agent *a, const uint8_t *body, size_t n)
{
	prompt_hurry(&a->relaxed, true);
	return precopy_next(a);
}

static int freeze_guest(struct agent *a, const struct wire_header *h, const uint8_t *body)
{
	int r = signal_loan_end_now(a);

	if (r == 0)
		r = look_ahead_finish(a);
	if (r < 0)
		return r;
	if (fault_point(FAULT_GUEST_FREEZE) < 0)
		agent_end(a, 1, "fault point guest-freeze");
	prompt_hurry(&a->relaxed, true);
	agent_freeze(a, h->type);
	return 0;
}

static int resume_guest(struct agent *a, const uint8_t *body, size_t n)
{
	return agent_resume(a);
}

static int guest_has_left(struct agent *a, const uint8_t *body, size_t n)
{
	direct_end(a);
	agent_end(a, 0, "guest %d has left", a->home_pid);
}

/* What home may send, from which state of the agent to which, and who handles it. */
struct message {
	enum wire_type type;
	enum agent_state first, last;
	int (*body)(struct agent *a, const uint8_t *body, size_t n); /* or: */
	int (*whole)(struct agent *a, const struct wire_header *h, const uint8_t *body);
};

/* These are handled also while another handler waits for a page, and so must not wait for one. */
static const struct message urgent[] = {
    {WIRE_PAGE_REPLY, AGENT_READY, AGENT_FROZEN, .body = agent_page_reply},
    {WIRE_POSTCOPY_REPLY, AGENT_RUNNING, AGENT_FROZEN, .body = postcopy_reply},
    {WIRE_TWIN, AGENT_RECEIVING, AGENT_FROZEN, .body = dedup_told},
    {WIRE_TWIN_SOON, AGENT_READY, AGENT_FROZEN, .body = dedup_soon},
    {WIRE_SERVED_TRACE, AGENT_RECEIVING, AGENT_FROZEN, .body = stats_trace},
    {WIRE_LINK_PING, AGENT_IDLE, AGENT_FROZEN, .body = heartbeat_answer},
    {WIRE_LINK_LASTS, AGENT_RECEIVING, AGENT_FROZEN, .body = note_lasts},
    {WIRE_LINK_VERSION, AGENT_RECEIVING, AGENT_FROZEN, .body = note_version},
    {WIRE_LINK_PATIENCE, AGENT_RECEIVING, AGENT_FROZEN, .body = heartbeat_set_patience},
    {WIRE_KILL, AGENT_IDLE, AGENT_FROZEN, .body = guest_has_left},
};

static const struct message ordinary[] = {
    {WIRE_REPLY, AGENT_RUNNING, AGENT_RUNNING, .body = agent_reply},
    {WIRE_SEMAPHORE_ACCESSED, AGENT_RUNNING, AGENT_RUNNING, .body = semaphore_accessed},
    {WIRE_SEMAPHORE_WORDS, AGENT_RUNNING, AGENT_RUNNING, .body = semaphore_words},
    {WIRE_ACTIONS, AGENT_RUNNING, AGENT_RUNNING, .body = actions_told},
    {WIRE_SIGNALS_LENT, AGENT_RUNNING, AGENT_RUNNING, .body = signal_loan_begin},
    {WIRE_COARSE_CLOCK, AGENT_RUNNING, AGENT_RUNNING, .body = agent_clock_coarse},
    {WIRE_NAMES, AGENT_RUNNING, AGENT_RUNNING, .body = attributes_told},
    {WIRE_FILE_KEPT, AGENT_RUNNING, AGENT_RUNNING, .body = file_kept},
    {WIRE_FILE_DIRECT, AGENT_RUNNING, AGENT_RUNNING, .body = file_direct},
    {WIRE_FILE_PATH, AGENT_RUNNING, AGENT_RUNNING, .body = file_path},
    {WIRE_FILE_ATTRIBUTES, AGENT_RUNNING, AGENT_RUNNING, .body = file_attributes},
    {WIRE_FILE_COPY, AGENT_RUNNING, AGENT_RUNNING, .body = file_copy},
    {WIRE_FILE_STATX, AGENT_RUNNING, AGENT_RUNNING, .body = file_statx},
    {WIRE_FILE_TWIN, AGENT_RUNNING, AGENT_RUNNING, .body = file_twin},
    {WIRE_FILE_SCAN, AGENT_RUNNING, AGENT_RUNNING, .body = file_scan},
    {WIRE_FILE_AHEAD, AGENT_RUNNING, AGENT_RUNNING, .body = file_ahead},
    {WIRE_FILE_POSITION, AGENT_RUNNING, AGENT_RUNNING, .body = file_position},
    {WIRE_FILE_SHARED, AGENT_RUNNING, AGENT_RUNNING, .body = file_shared},
    {WIRE_FILE_DEVICE, AGENT_RUNNING, AGENT_RUNNING, .body = file_device},
    {WIRE_FILE_NEW, AGENT_RUNNING, AGENT_RUNNING, .body = file_new},
    {WIRE_LONG_REFUSED, AGENT_RUNNING, AGENT_RUNNING, .body = long_refused},
    {WIRE_LONG_ASK, AGENT_RUNNING, AGENT_RUNNING, .body = long_asked},
    {WIRE_LONG_PART, AGENT_RUNNING, AGENT_RUNNING, .body = long_part},
    {WIRE_PIPE_ROOM, AGENT_RUNNING, AGENT_FROZEN, .body = pipe_room},
    {WIRE_PIPE_CONTENT, AGENT_RUNNING, AGENT_FROZEN, .body = pipe_content},
    {WIRE_FILE_CONTENT, AGENT_RUNNING, AGENT_FROZEN, .body = file_content},
    {WIRE_FILE_INODE, AGENT_RUNNING, AGENT_FROZEN, .body = file_inode},
    {WIRE_FILE_SAME, AGENT_RUNNING, AGENT_FROZEN, .body = file_same},
    {WIRE_FILE_RECALL, AGENT_RUNNING, AGENT_FROZEN, .body = file_recalled},
    {WIRE_DIRECT_OFFER, AGENT_RUNNING, AGENT_RUNNING, .body = direct_offered},
    {WIRE_DIRECT_CONTENT, AGENT_RUNNING, AGENT_RUNNING, .body = direct_content},
    {WIRE_DIRECT_RECALL, AGENT_RUNNING, AGENT_FROZEN, .body = direct_recalled},
    {WIRE_SIGNAL, AGENT_RUNNING, AGENT_RUNNING, .body = signal_arrives},
    {WIRE_HALT, AGENT_READY, AGENT_FROZEN, .body = jobctl_halt},
    {WIRE_MAPPED, AGENT_RUNNING, AGENT_RUNNING, .body = agent_mapped},
    {WIRE_FORKED, AGENT_RUNNING, AGENT_RUNNING, .body = fork_told},
    {WIRE_FORK_PIDFD, AGENT_RUNNING, AGENT_RUNNING, .body = fork_pidfd_told},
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
    {WIRE_IMAGE_END, AGENT_RECEIVING, AGENT_RECEIVING, .whole = arrive_image},
    {WIRE_GO, AGENT_READY, AGENT_READY, .body = arrive_go},
    {WIRE_PRECOPY, AGENT_RUNNING, AGENT_RUNNING, .whole = look_ahead_begin},
    {WIRE_PRECOPY_NEXT, AGENT_RUNNING, AGENT_RUNNING, .body = send_precopy},
    {WIRE_FREEZE_SOON, AGENT_READY, AGENT_FROZEN, .whole = look_ahead_begin},
    {WIRE_FREEZE, AGENT_READY, AGENT_FROZEN, .whole = freeze_guest},
    {WIRE_FREEZE_ON, AGENT_READY, AGENT_FROZEN, .whole = freeze_guest},
    {WIRE_FREEZE_KEPT, AGENT_READY, AGENT_FROZEN, .whole = freeze_guest},
    {WIRE_FREEZE_HELD, AGENT_READY, AGENT_FROZEN, .whole = freeze_guest},
    {WIRE_POSTCOPY_REQUEST, AGENT_FROZEN, AGENT_FROZEN, .body = postcopy_give},
    {WIRE_RESUME, AGENT_RUNNING, AGENT_FROZEN, .body = resume_guest},
};

static void refuse_message(struct agent *a, const struct wire_header *h) __attribute__((noreturn));
static void refuse_message(struct agent *a, const struct wire_header *h)
{
	static const char *const process[AGENT_STATE__MAX] = {
	    [AGENT_IDLE] = "is not expected", [AGENT_PREPARED] = "is awaited", [AGENT_RECEIVING] = "arrives",
	    [AGENT_READY] = "is ready",       [AGENT_RUNNING] = "runs",        [AGENT_FROZEN] = "stands still"};

	agent_end(a, 1, "%s sends %s while the process %s", a->home, wire_type_name(h->type), process[a->state]);
}

/* Its row, whose handler is next. NULL: it is not in this table. */
static const struct message *admit_message(struct agent *a, const struct wire_header *h, const struct message *table,
					   size_t n)
{
	for (const struct message *m = table; m < table + n; m++) {
		if (m->type != h->type)
			continue;
		if (a->state < m->first || a->state > m->last)
			refuse_message(a, h);
		a->news++;
		files_before_message(a);
		return m;
	}
	return NULL;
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

/* Of all else that comes, the guest's memory may be in use for something else, and a signal must not overtake an
 * answer. */
static void handle_or_keep(struct agent *a, const struct wire_header *h, const uint8_t *body)
{
	if (handle_urgent(a, h, body))
		return;
	if (buf_append(&a->later, h, sizeof(*h)) < 0 || buf_append(&a->later, body, h->length) < 0)
		agent_end(a, 1, "out of memory");
}

/* What came is in *h and *body. 0: nothing has. */
static int receive_message(struct agent *a, uint64_t deadline_ns, struct wire_header *h, const uint8_t **body)
{
	struct err e = {0};
	uint64_t end = 0;
	int r;

	do
		r = deadline_ns ? link_recv_wait(a->link, end = slice_end(deadline_ns), h, body, &e)
				: link_recv(a->link, h, body, &e);
	while (deadline_ns && waits_on(a, r, end, &deadline_ns));
	if (r == -EPIPE && a->state < AGENT_RUNNING)
		agent_end(a, 1, "%s has broken off the move", a->home);
	if (r < 0)
		agent_end(a, 1, "the link to %s was lost: %s", a->home, e.code ? e.text : strerror(-r));
	if (r == 0)
		return 0;
	a->link_heard_ns = clock_mono_ns();
	a->link_heard_bytes += h->length;
	return r;
}

void agent_read(struct agent *a)
{
	struct wire_header h;
	const uint8_t *body;

	if (receive_message(a, 0, &h, &body))
		handle_message(a, &h, body);
}

void agent_read_later(struct agent *a)
{
	_cleanup_free_ uint8_t *body = NULL;
	struct wire_header h;

	memcpy(&h, buf_head(&a->later), sizeof(h));
	body = malloc(h.length ? h.length : 1);
	if (!body)
		agent_end(a, 1, "out of memory");
	memcpy(body, buf_head(&a->later) + sizeof(h), h.length);
	buf_consume(&a->later, sizeof(h) + h.length);
	handle_message(a, &h, body);
}

void agent_await_page(struct agent *a)
{
	struct agent *all = a->maker ? a->maker : a;
	struct wire_header h;
	const uint8_t *body;

	do {
		(void)!receive_message(all, heartbeat_deadline(a), &h, &body);
		handle_or_keep(all, &h, body);
	} while (h.type != WIRE_PAGE_REPLY && h.type != WIRE_POSTCOPY_REPLY);
}

int agent_link_start(struct agent *a, int fd, struct err *e)
{
	char identity[20];
	int r;

	(void)snprintf(identity, sizeof(identity), "%016" PRIx64, a->link_id);
	r = link_new_psk(&a->link, fd, true, identity, a->psk, a->psk_len, e);
	if (r < 0) {
		(void)close(fd);
		return r;
	}
	link_offer_compression(a->link, a->run_dir);
	r = link_handshake_wait(a->link, clock_mono_ns() + LINK_FIRST_NS, e);
	if (r < 0)
		return r;
	link_set_accept(a->link, WIRE_FROM_SHEPHERD);
	a->link_heard_ns = clock_mono_ns();
	watch_socket(a);
	heartbeat_begin(a);
	return 0;
}
