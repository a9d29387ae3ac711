/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The shepherd's end of the link to the present host.
 * Promise: a link that is lost or silent ends the process, with a sentence in the log. So does a message that the
 * shepherd's state does not expect. Must not: know what a message means.
 */
#include "link.h"
#include "home/memory/exclusive_shm.h"
#include "calls.h"
#include "deputy.h"
#include "home/loan/direct.h"
#include "home/loan/file.h"
#include "home/task/fork.h"
#include "home/task/maxrss.h"
#include "home/cache/attributes.h"
#include "home/move/next_host.h"
#include "home/loan/pipe_reads.h"
#include "home/move/postcopy.h"
#include "home/move/precopy.h"
#include "home/memory/semaphores.h"
#include "stats.h"
#include "home/loan/signals.h"
#include "home/signal/signals.h"
#include "home/memory/dedup.h"
#include "home/step.h"
#include "home/task/threads.h"
#include "home/signal/cpu_faults.h"
#include "home/task/procfs.h"
#include "home/task/preexec.h"
#include "home/memory/file_pages.h"
#include "heartbeat.h"
#include "home/memory/unmapped.h"

#include <errno.h>
#include <stdio.h>
#include <sys/epoll.h>

#include "base/clock.h"
#include "base/log.h"
#include "wire/direct.h"
#include "wire/reasons.h"

#define LOOK_NS NSEC_PER_SEC

/* Its owner is told what he can understand; the log has the rest. */
static void lose_link(struct shepherd *s, const struct err *e) __attribute__((noreturn));
static void lose_link(struct shepherd *s, const struct err *e)
{
	log_info("the link of process %d to %s: %s", s->pid, s->host, e->text);
	heartbeat_blame_home(s);
	deputy_lost(s, "the machine was switched off or cut off, or Godwit was killed there");
}

/* The host does not answer yet. Whoever ends the process meanwhile need not wait for it. */
static void be_patient(struct shepherd *s, const struct link *link, int r, uint64_t since_ns, const struct err *e)
{
	heartbeat_awaits_host(s, since_ns);
	exclusive_shm_attend(s);
	if (r == -ETIMEDOUT && clock_mono_ns() - since_ns <= heartbeat_patience_ns(s) && !deputy_ends(s) &&
	    !deputy_obeys_end(s))
		return;
	if (link == s->postcopy->from)
		postcopy_lost(s, e->text);
	if (r == -ETIMEDOUT)
		heartbeat_give_up(s);
	lose_link(s, e);
}

void shepherd_send_to(struct shepherd *s, struct link *to)
{
	uint64_t since = clock_mono_ns();
	struct err e;
	int r;

	while ((r = link_flush_wait(to, clock_mono_ns() + LOOK_NS, &e)) < 0)
		be_patient(s, to, r, since, &e);
}

int shepherd_send(struct shepherd *s)
{
	shepherd_send_to(s, s->link);
	return 0;
}

void shepherd_recv_from(struct shepherd *s, struct link *from, struct wire_header *h, const uint8_t **body)
{
	uint64_t since = clock_mono_ns();
	struct err e;
	int r;

	while ((r = link_recv_wait(from, clock_mono_ns() + LOOK_NS, h, body, &e)) < 0) {
		be_patient(s, from, r, since, &e);
		if (from == s->link)
			heartbeat_heard_nothing(s, since);
	}
	if (from == s->link)
		heartbeat_heard(s);
}

void shepherd_kill_guest(struct link *link)
{
	struct err e;

	if (wire_kill_encode(&(struct wire_kill){0}, link_out(link)) == 0)
		(void)!link_flush_wait(link, clock_mono_ns() + NSEC_PER_SEC, &e);
}

static int needs_home(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_bring_home m;
	int r = wire_bring_home_decode(&m, body, n);

	if (r == 0 && !m.nr && (m.reason == REASON_EVICTED || m.reason == REASON_HOST_MEMORY))
		room_evicted(s, m.reason);
	else if (r == 0)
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
		deputy_lost_for(s, REASON_HOST_KILLED, text);
	}
	deputy_lost_for(s, REASON_HOST_KILLED, reason_sentence(REASON_HOST_KILLED));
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

enum { RUNS = 1 << SHEPHERD_RUNS, MOVES = 1 << SHEPHERD_MOVES, ENDS = 1 << SHEPHERD_ENDS };

/* What the host may send, in which states, and who handles it. A shepherd that ends only looks after children that are
 * being born, and drops all else. */
static const struct message {
	enum wire_type type;
	unsigned states;
	int (*handler)(struct shepherd *s, const uint8_t *body, size_t n); /* NULL: who waits for the image */
} messages[] = {
    {WIRE_CALL, RUNS, call_begin},
    {WIRE_CALL, MOVES, call_refuse},
    {WIRE_CALL, ENDS, preexec_call_at_end},
    {WIRE_PAGE_REQUEST, RUNS | MOVES | ENDS, file_pages_give},
    {WIRE_TWIN_ASK, RUNS | MOVES, dedup_asked},
    {WIRE_SERVED, RUNS | MOVES, stats_told},
    {WIRE_SERVED_CALL, RUNS | MOVES, stats_call_told},
    {WIRE_POSTCOPY_REQUEST, RUNS | MOVES, postcopy_give},
    {WIRE_POSTCOPY_DONE, RUNS | MOVES, memory_is_there},
    {WIRE_PRECOPY_VMAS, RUNS | MOVES, precopy_vmas},
    {WIRE_PRECOPY_PAGES, RUNS | MOVES, precopy_pages},
    {WIRE_PRECOPY_PART, RUNS | MOVES, precopy_part},
    {WIRE_PIPE_TAKEN, RUNS | MOVES, pipe_taken},
    {WIRE_PIPE_WRITE, RUNS | MOVES, pipe_written},
    {WIRE_FILE_WRITE, RUNS | MOVES, file_written},
    {WIRE_FILE_SEEK, RUNS | MOVES, file_positioned},
    {WIRE_FILE_ASK, RUNS | MOVES, file_asked},
    {WIRE_FILE_GUESS, RUNS | MOVES, file_guessed},
    {WIRE_FILE_SERVED, RUNS | MOVES, file_served},
    {WIRE_FILE_CLOSED, RUNS | MOVES, file_closed},
    {WIRE_FILE_BACK, RUNS | MOVES, file_given_back},
    {WIRE_LONG_CALL, RUNS | MOVES, long_called},
    {WIRE_LONG_ASK, RUNS | MOVES, long_asked},
    {WIRE_LONG_PART, RUNS | MOVES, long_part},
    {WIRE_NAMES_WANT, RUNS | MOVES, attributes_wanted},
    {WIRE_FILE_CLOEXEC, RUNS | MOVES, attributes_done},
    {WIRE_DIRECT_CONTENT, RUNS | MOVES, direct_content},
    {WIRE_DIRECT_BACK, RUNS | MOVES, direct_given_back},
    {WIRE_GUEST_PEAK, RUNS | MOVES, maxrss_told},
    {WIRE_FILE_MAPPED, RUNS | MOVES, exclusive_shm_written},
    {WIRE_LINK_PONG, RUNS | MOVES, heartbeat_answered},
    {WIRE_BRING_HOME, RUNS | MOVES, needs_home},
    {WIRE_THREAD_BORN, RUNS | MOVES, thread_born},
    {WIRE_THREAD_END, RUNS | MOVES, thread_end},
    {WIRE_FORK_END, RUNS | MOVES | ENDS, fork_end},
    {WIRE_FORK_RELEASED, RUNS | MOVES, fork_released},
    {WIRE_YOUNG_MASK, RUNS | MOVES | ENDS, preexec_masks},
    {WIRE_YOUNG_ACTION, RUNS | MOVES | ENDS, preexec_action},
    {WIRE_YOUNG_PEAK, RUNS | MOVES | ENDS, child_peak},
    {WIRE_YOUNG_GROWS, RUNS | MOVES | ENDS, child_grows},
    {WIRE_YOUNG_GONE, RUNS | MOVES | ENDS, preexec_gone},
    {WIRE_UNMAPPED, RUNS | MOVES, unmapped_told},
    {WIRE_VIEW_TELL, RUNS | MOVES, procfs_told},
    {WIRE_SEMAPHORE_ACCESS, RUNS | MOVES, semaphore_access},
    {WIRE_SIGNALS_BACK, RUNS | MOVES, signal_loan_given_back},
    {WIRE_SIGNAL_FAILED, RUNS | MOVES, signals_failed},
    {WIRE_GUEST_FAULT, RUNS | MOVES, cpu_fault_arrives},
    {WIRE_GUEST_DIED, RUNS | MOVES, guest_died},
    {WIRE_IMAGE_BEGIN, MOVES, NULL},
    {WIRE_IMAGE_THREAD, MOVES, NULL},
    {WIRE_IMAGE_VMAS, MOVES, NULL},
    {WIRE_IMAGE_PAGES, MOVES, NULL},
    {WIRE_IMAGE_KEPT, MOVES, NULL},
    {WIRE_IMAGE_HELD, MOVES, NULL},
    {WIRE_IMAGE_LATER, MOVES, NULL},
    {WIRE_IMAGE_END, MOVES, NULL},
};

static int handle_frame(struct shepherd *s, const struct wire_header *h, const uint8_t *body)
{
	if (h->type != WIRE_PIPE_WRITE && h->type != WIRE_FILE_WRITE)
		files_end_writes(s);
	if (next_host_pass_on(s, h, body))
		return 1;
	for (size_t i = 0; i < ARRAY_SIZE(messages); i++) {
		const struct message *m = &messages[i];
		int r;

		if (m->type != h->type || !(m->states >> s->state & 1))
			continue;
		if (!m->handler)
			return 0;
		r = m->handler(s, body, h->length);
		return r < 0 ? r : 1;
	}
	return s->state == SHEPHERD_ENDS ? 1 : -EPROTO;
}

int shepherd_frame(struct shepherd *s, const struct wire_header *h, const uint8_t *body)
{
	int r = handle_frame(s, h, body), settled = r < 0 ? 0 : signal_loan_settle(s);

	return settled < 0 ? settled : r;
}

void shepherd_refuse(struct shepherd *s, const struct wire_header *h, int error)
{
	char text[200];

	if (error == -ETIMEDOUT)
		deputy_lost_for(s, REASON_TIMEOUT, "its task at home did not get a processor in time");
	if (error == -EPROTO)
		(void)snprintf(text, sizeof(text),
			       "its host sends %s, which it must not, or not so, while the process %s",
			       wire_type_name(h->type), shepherd_moves(s) ? "moves" : "runs");
	else
		(void)snprintf(text, sizeof(text), "its home cannot handle the host's %s: %s", wire_type_name(h->type),
			       strerror(-error));
	deputy_lost(s, text);
}

static bool receive_frame(struct shepherd *s, struct wire_header *h, const uint8_t **body)
{
	struct err e = {0};
	int r = link_recv(s->link, h, body, &e);

	if (r < 0)
		lose_link(s, &e);
	return r > 0;
}

/* Lent signals have come back. If a call follows, the deputy unblocks them with that, and need not be stopped. */
static int go_on_behind_loan(struct shepherd *s, struct wire_header *h)
{
	const uint8_t *body;
	bool more = receive_frame(s, h, &body);
	int r = more && h->type == WIRE_CALL ? 0 : signal_loan_settle(s);

	return r < 0 || !more ? r : shepherd_frame(s, h, body);
}

void shepherd_read(struct shepherd *s)
{
	struct wire_header h;
	const uint8_t *body;
	int r;

	if (!receive_frame(s, &h, &body))
		return;
	heartbeat_heard(s);
	r = handle_frame(s, &h, body);
	if (r >= 0 && signal_loan_lingers(s))
		r = go_on_behind_loan(s, &h);
	if (r < 0)
		shepherd_refuse(s, &h, r);
}

static void on_link(void *arg, int fd, uint32_t events)
{
	struct shepherd *s = arg;

	(void)fd;
	(void)events;
	shepherd_read(s);
}

static void watch_socket(void *arg)
{
	struct shepherd *s = arg;
	const char *address = link_found_at(s->link, &s->port);

	if (address) /* the shepherds of its children connect there */
		(void)snprintf(s->address, sizeof(s->address), "%s", address);
	loop_remove(s->link_watch);
	s->link_watch = loop_add_fd(s->loop, link_fd(s->link), EPOLLIN, on_link, s);
	if (!s->link_watch || postcopy_watch(s) < 0)
		deputy_lost(s, "out of memory");
}

static void connected_anew(void *arg)
{
	struct shepherd *s = arg;

	s->address_in_doubt = true;
	watch_socket(s);
}

void shepherd_watch_link(struct shepherd *s)
{
	const struct link_way way = {.run_dir = s->run_dir, .node = s->host, .anew = connected_anew, .arg = s};
	bool first = !s->link_watch;
	struct err e;

	s->heard_ns = clock_mono_ns();
	watch_socket(s);
	if (s->version >= LINK_LASTING && link_last(s->link, &way, &e) < 0)
		deputy_lost(s, e.text);
	if (stats_tell_host(s) < 0)
		deputy_lost(s, "out of memory");
	if (first)
		heartbeat_begin(s);
	else /* another host, which has yet to learn how fast its counter goes */
		heartbeat_soon(s);
}
