/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the shepherd does with the host's messages, and how it brings a guest to a stop; those who do it are ours here,
 * and say so when they are called. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

#include "home/cache/cache.h"
#include "home/call/calls.h"
#include "home/call/dispatch.h"
#include "home/call/finish.h"
#include "home/call/object_access.h"
#include "home/call/partial_io.h"
#include "home/call/procfs.h"
#include "home/call/stops.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "home/core/transfer.h"
#include "home/host/messages.h"
#include "home/host/next_host.h"
#include "home/host/ping.h"
#include "home/host/room.h"
#include "home/loan/loans.h"
#include "home/loan/signals.h"
#include "home/memory/dedup.h"
#include "home/memory/file_pages.h"
#include "home/memory/postcopy.h"
#include "home/memory/precopy.h"
#include "home/move/comehome.h"
#include "home/move/freeze_guest.h"
#include "home/shm/exclusive_shm.h"
#include "home/signal/cpu_faults.h"
#include "home/signal/jobctl.h"
#include "home/signal/lent_mask.h"
#include "home/signal/signals.h"
#include "home/signal/stop.h"
#include "home/spill/spill.h"
#include "home/task/fork.h"
#include "home/task/maxrss.h"
#include "home/task/preexec.h"
#include "home/task/threads.h"
#include "home/transport/fatal_signal.h"
#include "home/transport/heartbeat.h"
#include "home/transport/link.h"
#include "home/transport/stats.h"

static struct {
	char did[400];
	struct ending ending;
	struct postcopy postcopy;
	unsigned flushes, breaks_at; /* The link breaks at this flush, unless that is 0. */
	struct buf out;
	uint16_t type; /* of the message that the host has sent */
	int error; /* of its handler */
	const struct deputy *stuck; /* cannot be interrupted */
} now;

static void did(const char *what)
{
	(void)strcat(strcat(now.did, *now.did ? " " : ""), what);
}

int link_recv(struct link *l, struct wire_header *h, const uint8_t **body, struct err *e)
{
	(void)l;
	(void)e;
	*h = (struct wire_header){.type = now.type};
	*body = (const uint8_t *)"";
	return 1;
}

struct buf *link_out(struct link *l)
{
	(void)l;
	return &now.out;
}

int link_flush_wait(struct link *l, uint64_t deadline_ns, struct err *e)
{
	struct wire_header h;

	(void)l;
	(void)deadline_ns;
	if (++now.flushes == now.breaks_at)
		return err_set(e, -ECONNRESET, "the link is reset");
	while (now.out.len) {
		assert_int_equal(wire_header_decode(buf_head(&now.out), &h), 0);
		did(wire_type_name(h.type));
		buf_consume(&now.out, WIRE_HEADER_SIZE + h.length);
	}
	return 0;
}

bool loans_are_awaited(const struct shepherd *s)
{
	return false;
}

void loans_freeze(struct shepherd *s)
{
}

int loans_message(struct shepherd *s, const struct wire_header *h, const uint8_t *body)
{
	did("loan");
	return now.error;
}

int next_host_pass_on(struct shepherd *s, const struct wire_header *h, const uint8_t *body)
{
	return 0;
}

#define HANDLER(name, word)                                         \
	int name(struct shepherd *s, const uint8_t *body, size_t n) \
	{                                                           \
		(void)s;                                            \
		(void)body;                                         \
		(void)n;                                            \
		did(word);                                          \
		return now.error;                                   \
	}
HANDLER(call_receive, "begin")
HANDLER(call_refuse, "refuse")
HANDLER(preexec_call_at_end, "young call")
HANDLER(file_pages_give, "file pages")
HANDLER(ping_answered, "pong")
HANDLER(maxrss_told, "peak")
HANDLER(postcopy_give, "give")
HANDLER(precopy_vmas, "room")
HANDLER(precopy_pages, "pages")
HANDLER(precopy_part, "part")
HANDLER(thread_born, "born")
HANDLER(thread_end, "unborn")
HANDLER(fork_end, "forked")
HANDLER(fork_released, "released")
HANDLER(preexec_masks, "young masks")
HANDLER(preexec_action, "young action")
HANDLER(preexec_grows, "young grows")
HANDLER(preexec_peak, "young peak")
HANDLER(preexec_gone, "young gone")
HANDLER(procfs_told, "view")
HANDLER(call_after_unmapped, "unmapped")
HANDLER(object_access, "semaphore")

bool signal_loan_is_out(const struct shepherd *unused)
{
	return false;
}

bool signal_loan_lingers(const struct shepherd *unused)
{
	return false;
}

int signal_loan_settle(struct shepherd *unused)
{
	return 0;
}
HANDLER(dedup_asked, "twin")
HANDLER(stats_told, "served")
HANDLER(stats_call_told, "served call")
HANDLER(cache_wanted, "names wanted")
HANDLER(exclusive_shm_written, "mapped")
HANDLER(signals_failed, "failed")
HANDLER(cpu_fault_arrives, "trap")

int deputy_stop(struct deputy *d)
{
	(void)d;
	did("stop");
	return 0;
}

int deputy_settle(struct deputy *d, int64_t *ret, struct err *e)
{
	*ret = 0;
	did(d == now.stuck ? "stuck" : "settle");
	return d == now.stuck ? err_set(e, -ETIMEDOUT, "it cannot be interrupted") : 0;
}

int call_finish(struct deputy *d, int64_t ret)
{
	(void)ret;
	d->state = DEPUTY_PARKED;
	did("answer");
	return now.breaks_at ? shepherd_send(d->s) : 0;
}

int call_give_back(struct deputy *d)
{
	if (call_waits(d))
		did("give-back");
	return 0;
}

int deputy_idle_all(struct shepherd *s)
{
	(void)s;
	did("idle");
	return 0;
}

bool threads_signal_held(const struct shepherd *s)
{
	return false;
}

void jobctl_begin(struct shepherd *s, bool stopped)
{
	did("halt");
}

int jobctl_tell_again(struct shepherd *s)
{
	return 0;
}

int shepherd_drain_image(struct shepherd *s)
{
	(void)s;
	did("drain");
	return 0;
}

/* What no test here comes to. */
#define UNUSED(type, name, ...)  \
	type name(__VA_ARGS__)   \
	{                        \
		fail_msg(#name); \
		return (type)0;  \
	}
UNUSED(int, link_recv_wait, struct link *l, uint64_t deadline, struct wire_header *h, const uint8_t **b, struct err *e)
UNUSED(uint64_t, heartbeat_patience_ns, const struct shepherd *s)
UNUSED(uint64_t, heartbeat_wait_ns, const struct shepherd *s)
UNUSED(int, undo_set_masks, struct shepherd *s, uint64_t besides)
UNUSED(bool, spill_is_wanted, struct shepherd *s)
UNUSED(int, spill_told, struct shepherd *s, const uint8_t *body, size_t n)
UNUSED(int, heartbeat_give_up, struct shepherd *s)
UNUSED(int, room_evicted, struct shepherd *s, unsigned reason)
UNUSED(bool, deputy_obeys_end, struct shepherd *s)
UNUSED(int, postcopy_drop, struct shepherd *s)

#define NOTHING(name, ...)     \
	void name(__VA_ARGS__) \
	{                      \
	}
NOTHING(link_replay, struct link *l)
NOTHING(undo_note_effect, struct shepherd *s, enum effect effect, const char *detail)
NOTHING(undo_note_guest_lives, struct shepherd *s)
NOTHING(postcopy_done, struct shepherd *s)
NOTHING(exclusive_shm_attend, struct shepherd *s)
NOTHING(partial_cut, struct deputy *d, int64_t *ret)
NOTHING(shepherd_want_home, struct shepherd *s, unsigned reason, unsigned nr)
NOTHING(room_guest_freezes, struct shepherd *s)

NOTHING(heartbeat_awaits_host, struct shepherd *s, uint64_t since_ns)
NOTHING(heartbeat_heard_nothing, struct shepherd *s, uint64_t since_ns)
NOTHING(heartbeat_heard, struct shepherd *s)

int heartbeat_blame_home(struct shepherd *s)
{
	return 0;
}

int postcopy_settle(struct shepherd *s)
{
	return 0;
}

static struct deputy one, two, *threads[] = {&one, &two};

static struct shepherd *away(void)
{
	static struct shepherd s;

	buf_release(&now.out);
	memset(&now, 0, sizeof(now));
	one = two = (struct deputy){.s = &s, .state = DEPUTY_IDLE};
	s = (struct shepherd){.threads = threads, .threads_n = 2, .link = (struct link *)&now, .host = "there"};
	s.ending = &now.ending;
	s.postcopy = &now.postcopy;
	return &s;
}

static const char *sends(struct shepherd *s, uint16_t type)
{
	now.type = type;
	now.did[0] = '\0';
	end_forget(s);
	return shepherd_read(s) < 0 ? now.ending.why : now.did;
}

static void the_state_decides_what_becomes_of_a_message(void **state)
{
	static const struct {
		const char *call, *fault, *go;
	} cases[] = {
	    [SHEPHERD_RUNS] = {"begin", "trap",
			       "its host sends GO, which it must not, or not so, while the process runs"},
	    [SHEPHERD_MOVES] = {"refuse", "trap",
				"its host sends GO, which it must not, or not so, while the process moves"},
	    [SHEPHERD_ENDS] = {"young call", "", ""},
	};

	(void)state;
	static_assert(SHEPHERD_STATE__MAX == 3, "a new state needs its row");
	for (unsigned i = 0; i < SHEPHERD_STATE__MAX; i++) {
		struct shepherd *s = away();

		s->state = i;
		assert_string_equal(sends(s, WIRE_CALL), cases[i].call);
		assert_string_equal(sends(s, WIRE_GUEST_FAULT), cases[i].fault);
		assert_string_equal(sends(s, WIRE_GO), cases[i].go);
	}
}

static void the_host_is_blamed_only_for_its_own_faults(void **state)
{
	struct shepherd *s = away();

	(void)state;
	now.error = -EPROTO;
	assert_string_equal(sends(s, WIRE_CALL),
			    "its host sends CALL, which it must not, or not so, while the process runs");
	now.error = -EMFILE;
	assert_string_equal(sends(s, WIRE_CALL), "its home cannot handle the host's CALL: Too many open files");
	now.error = -ETIMEDOUT;
	assert_string_equal(sends(s, WIRE_CALL), "its task at home did not get a processor in time");
	now.error = 0;
}

static void an_image_comes_only_when_it_was_asked_for(void **state)
{
	static const struct wire_header part = {.type = WIRE_IMAGE_PAGES};
	struct shepherd *s = away();

	(void)state;
	assert_string_equal(sends(s, WIRE_IMAGE_PAGES),
			    "its host sends IMAGE_PAGES, which it must not, or not so, while the process runs");
	assert_string_equal(sends(s, WIRE_STARTED),
			    "its host sends STARTED, which it must not, or not so, while the process runs");
	s->state = SHEPHERD_MOVES;
	assert_int_equal(shepherd_frame(s, &part, nullptr), 0);
}

static void all_threads_stop_and_know_what_became_of_their_calls(void **state)
{
	struct shepherd *s = away();
	struct err e = {0};

	(void)state;
	one.state = DEPUTY_BUSY;
	two.call.phase = CALL_WAITS;
	assert_int_equal(shepherd_freeze_guest(s, FREEZE_WHOLE, &e), 0);
	assert_string_equal(now.did, "FREEZE settle answer stop give-back");
	assert_true(shepherd_moves(s));
}

/* Its call cannot be interrupted: the guest has given no image, and goes on. */
static void a_thread_that_does_not_stop_keeps_the_process_away(void **state)
{
	struct shepherd *s = away();
	struct err e = {0};

	(void)state;
	two.state = DEPUTY_BUSY;
	now.stuck = &two;
	assert_int_equal(shepherd_freeze_guest(s, FREEZE_WHOLE, &e), -ETIMEDOUT);
	assert_string_equal(now.did, "FREEZE stop stuck RESUME idle");
	assert_string_equal(e.text, "it cannot be interrupted");
	assert_false(shepherd_moves(s));
}

static void a_freeze_goes_no_further_than_the_exchange_that_fails(void **state)
{
	static const char *const until[] = {"", "FREEZE settle answer"};

	for (unsigned i = 0; i < ARRAY_SIZE(until); i++) {
		struct shepherd *s = away();
		struct err e = {0};

		one.state = DEPUTY_BUSY;
		now.breaks_at = i + 1;
		assert_int_equal(shepherd_freeze_guest(s, FREEZE_WHOLE, &e), -ECANCELED);
		assert_string_equal(now.did, until[i]);
		assert_true(fate_take(s));
		assert_non_null(end_take_lost_host(s));
	}
}

static void a_lost_link_refuses_exchanges_and_keeps_the_first_explanation(void **state)
{
	struct shepherd *s = away();

	now.breaks_at = 1;
	now.type = WIRE_CALL;
	assert_int_equal(shepherd_send(s), -ECANCELED);
	assert_int_equal(shepherd_send(s), -ECANCELED);
	assert_int_equal(shepherd_read(s), -ECANCELED);
	assert_int_equal(now.flushes, 1);
	assert_string_equal(now.did, "");
	assert_int_equal(deputy_lost(s, "the result cannot be sent"), -ECANCELED);
	assert_string_equal(end_take_lost_host(s),
			    "the machine was switched off or cut off, or Godwit was killed there");
}

static void only_a_deputy_in_a_call_is_settled_for_a_move(void **state)
{
	static const bool settled[] = {[DEPUTY_NONE] = false, [DEPUTY_IDLE] = false,     [DEPUTY_PARKED] = false,
				       [DEPUTY_BUSY] = true,  [DEPUTY_ASIDE] = false,    [DEPUTY_STOPPED] = false,
				       [DEPUTY_HELD] = false, [DEPUTY_FINISHES] = false, [DEPUTY_LATE] = false};

	(void)state;
	static_assert(DEPUTY_STATE__MAX == 9, "a new state needs its row");
	for (unsigned i = 0; i < DEPUTY_STATE__MAX; i++) {
		struct shepherd *s = away();

		one.state = i;
		assert_int_equal(shepherd_freeze_guest(s, FREEZE_WHOLE, nullptr), 0);
		assert_int_equal(strstr(now.did, "settle") != nullptr, settled[i]);
	}
}

static void a_call_that_is_not_begun_is_given_back_for_a_move(void **state)
{
	static const bool given[] = {[CALL_NONE] = false,     [CALL_WAITS] = true,   [CALL_ASKS] = true,
				     [CALL_ASKS_MAPS] = true, [CALL_POSTED] = false, [CALL_MADE] = false,
				     [CALL_DONE] = false};

	(void)state;
	static_assert(CALL_PHASE__MAX == 7, "a new phase needs its row");
	for (unsigned i = 0; i < CALL_PHASE__MAX; i++) {
		one.call.phase = i;
		assert_int_equal(call_waits(&one), given[i]);
	}
}

static void a_signal_for_home_holds_the_deputy(void **state)
{
	static const bool held[] = {
	    [SIGNAL_NONE] = false, [SIGNAL_HELD] = true, [SIGNAL_FRAMED] = true, [SIGNAL_QUEUED] = true};

	(void)state;
	static_assert(SIGNAL_PHASE__MAX == 4, "a new phase needs its row");
	for (unsigned i = 0; i < SIGNAL_PHASE__MAX; i++) {
		one = (struct deputy){.signal = i};
		assert_int_equal(deputy_is_held(&one), held[i]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_state_decides_what_becomes_of_a_message),
	    cmocka_unit_test(the_host_is_blamed_only_for_its_own_faults),
	    cmocka_unit_test(an_image_comes_only_when_it_was_asked_for),
	    cmocka_unit_test(all_threads_stop_and_know_what_became_of_their_calls),
	    cmocka_unit_test(a_thread_that_does_not_stop_keeps_the_process_away),
	    cmocka_unit_test(a_freeze_goes_no_further_than_the_exchange_that_fails),
	    cmocka_unit_test(a_lost_link_refuses_exchanges_and_keeps_the_first_explanation),
	    cmocka_unit_test(only_a_deputy_in_a_call_is_settled_for_a_move),
	    cmocka_unit_test(a_call_that_is_not_begun_is_given_back_for_a_move),
	    cmocka_unit_test(a_signal_for_home_holds_the_deputy),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
