/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the agent does with home's messages, and when; those who handle them are ours here, and say so when called. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "guest/cache/cache.h"
#include "guest/core/epoch.h"
#include "guest/dispatch.h"
#include "guest/loan/loans.h"
#include "guest/messages.h"
#include "guest/task/abilities.h"
#include "guest/core/sigactions.h"
#include "guest/move/arrive.h"
#include "guest/forward/forward.h"
#include "guest/time/clock.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/memory/file_pages.h"
#include "guest/heartbeat.h"
#include "guest/task/suspend.h"
#include "guest/task/jobctl.h"
#include "guest/signal/signals.h"
#include "guest/move/leave.h"
#include "guest/core/link.h"
#include "guest/move/look_ahead.h"
#include "guest/mmap/map.h"
#include "guest/task/nice.h"
#include "guest/memory/postcopy.h"
#include "guest/spill/spill.h"
#include "guest/move/precopy.h"
#include "guest/task/procfs.h"
#include "guest/mmap/shared_objects.h"
#include "guest/core/stats.h"
#include "guest/orders.h"
#include "guest/memory/dedup.h"
#include "guest/memory/unmapped.h"
#include "guest/step.h"
#include "guest/task/stops.h"
#include "guest/core/threads.h"
#include "guest/task/clone.h"
#include "guest/task/fork.h"
#include "guest/task/preexec.h"
#include "guest/task/preexec_calls.h"

static struct {
	char did[400], end[400];
	jmp_buf ended;
	uint16_t types[20]; /* of the messages that home has sent */
	unsigned n, taken;
	bool waited; /* for a thread */
	unsigned in_socket; /* of those: epoll tells of them */
	int page_for_reply; /* its handler has to wait for a page */
} now;

static void did(const char *what)
{
	(void)strcat(strcat(now.did, *now.did ? " " : ""), what);
}

void agent_end(struct agent *a, int status, const char *fmt, ...)
{
	va_list ap;

	(void)a;
	(void)status;
	va_start(ap, fmt);
	(void)vsnprintf(now.end, sizeof(now.end), fmt, ap);
	va_end(ap);
	longjmp(now.ended, 1);
}

int link_recv(struct link *l, struct wire_header *h, const uint8_t **body, struct err *e)
{
	(void)l;
	(void)e;
	if (now.taken == now.n)
		return 0;
	static const uint8_t whole[] = {FREEZE_WHOLE};

	*h = (struct wire_header){.type = now.types[now.taken++]};
	h->length = h->type == WIRE_FREEZE ? sizeof(whole) : 0;
	*body = whole;
	return 1;
}

int link_recv_wait(struct link *l, uint64_t deadline_ns, struct wire_header *h, const uint8_t **body, struct err *e)
{
	(void)deadline_ns;
	assert_true(now.taken < now.n); /* else it would wait for ever */
	return link_recv(l, h, body, e);
}

bool link_pending(const struct link *l)
{
	(void)l;
	return now.taken + now.in_socket < now.n;
}

#define HANDLER(name, word)                                      \
	int name(struct agent *a, const uint8_t *body, size_t n) \
	{                                                        \
		(void)a;                                         \
		(void)body;                                      \
		(void)n;                                         \
		did(word);                                       \
		return 0;                                        \
	}
HANDLER(agent_page_reply, "page")
HANDLER(dedup_told, "twin")
HANDLER(dedup_soon, "twin")
HANDLER(agent_clock_coarse, "coarse")
HANDLER(stats_trace, "trace")
HANDLER(agent_take_signal, "signal")
HANDLER(jobctl_halt, "halt")
HANDLER(agent_mapped, "mapped")
HANDLER(fork_told, "forked")
HANDLER(fork_young, "young")
HANDLER(preexec_wanted, "wanted")
HANDLER(preexec_grown, "grown")
HANDLER(preexec_gone, "gone")
HANDLER(nice_told, "nice")
HANDLER(procfs_asked, "view")
HANDLER(unmapped_asked, "unmapped asked")
HANDLER(exclusive_shm_asked, "mapped asked")
HANDLER(object_accessed, "semaphore")
HANDLER(semaphore_words, "words")

int loans_event(struct agent *a, enum loans_event event)
{
	return 0;
}

int loans_message(struct agent *a, const struct wire_header *h, const uint8_t *body)
{
	did("loan");
	return 0;
}

int cache_message(struct agent *a, const struct wire_header *h, const uint8_t *body)
{
	did("cache");
	return 0;
}

bool unmapped_is_due(void)
{
	return false;
}

int orders_evict(struct agent *unused)
{
	return 0;
}

void suspend_look(struct agent *unused)
{
}

int unmapped_tell(struct agent *unused)
{
	return 0;
}

HANDLER(actions_told, "actions")
HANDLER(postcopy_announce, "later")
HANDLER(postcopy_give, "give")
HANDLER(spill_announce, "spilled")
HANDLER(spill_kept, "kept")

int postcopy_reply(struct agent *a, const uint8_t *body, size_t n, struct postcopy_outcome *ret)
{
	did("page");
	return 0;
}

int spill_tell(struct agent *a)
{
	return 0;
}

void spill_resumes(struct agent *a)
{
}

HANDLER(arrive_hello, "hello")
HANDLER(arrive_go, "go")
HANDLER(heartbeat_answer, "pong")
HANDLER(heartbeat_set_patience, "patience")

void stats_waited(struct agent *a, uint64_t ns)
{
}

int agent_reply(struct agent *a, const uint8_t *body, size_t n)
{
	(void)body;
	(void)n;
	did("reply(");
	while (now.page_for_reply) {
		now.page_for_reply--;
		agent_await_page(a);
	}
	did(")");
	return 0;
}

void agent_freeze(struct agent *a, enum freeze_kind how)
{
	did("freeze");
	a->freeze = how;
}

int agent_resume(struct agent *a)
{
	(void)a;
	did("resume");
	return 0;
}

void agent_give_image(struct agent *a)
{
	did("image");
	a->freeze = 0;
	a->state = AGENT_FROZEN;
}

int threads_next_clone(struct agent *a)
{
	(void)a;
	did("birth");
	return 0;
}

bool tracee_news_missed(void)
{
	return now.waited;
}

bool tracee_any_news(void)
{
	now.waited = false;
	return true;
}

int loans_go_on(struct agent *a)
{
	return 0;
}

void loans_end(struct agent *a)
{
}

void dispatch_waiting(struct agent *a)
{
	a->loans_due = false;
	did("files");
}

void agent_take_stops(struct agent *a)
{
	a->stops = false;
	did("stands");
}

int preexec_hand_on(struct guest_young *y)
{
	y->proc.a->guest.young = nullptr;
	did("agent");
	return 0;
}

void agent_on_stop(struct agent *a)
{
	(void)a;
	did("stops");
}

void loans_mind_term(struct agent *a)
{
}

/* What no test here comes to. */
#define UNUSED(type, name, ...)  \
	type name(__VA_ARGS__)   \
	{                        \
		fail_msg(#name); \
		return (type)0;  \
	}
int look_ahead_finish(struct agent *a)
{
	return 0;
}

void loop_come_back(struct loop *l)
{
	fail();
}

void loop_remove(struct loop_watch *w)
{
	fail();
}

bool loop_turn_is_over(const struct loop *l)
{
	return false;
}

#define A struct agent *a
UNUSED(int, arrive_image, A, const struct wire_header *h, const uint8_t *body)
UNUSED(int, look_ahead_begin, A, const struct wire_header *h, const uint8_t *body)
UNUSED(int, precopy_next, A)
UNUSED(int, dispatch_listen, A)
UNUSED(bool, spill_handle_shortage, A)
UNUSED(uint64_t, link_vouched_ns, const struct link *l)
UNUSED(int, loop_set_events, struct loop_watch *w, uint32_t events)
UNUSED(struct loop_watch *, loop_add_fd, struct loop *l, int fd, uint32_t events, loop_fd_fn fn, void *arg)
UNUSED(int, link_flush_wait, struct link *l, uint64_t deadline, struct err *e)
UNUSED(int, link_flush, struct link *l, struct err *e)
UNUSED(int, link_new_psk, struct link **ret, int fd, bool server, const char *identity, const uint8_t *psk, size_t len,
       struct err *e)
UNUSED(int, link_handshake_wait, struct link *l, uint64_t deadline, struct err *e)
UNUSED(int, link_fd, const struct link *l)
UNUSED(struct buf *, link_out, struct link *l)
UNUSED(uint32_t, link_events, const struct link *l)
UNUSED(bool, link_look, struct link *l)
UNUSED(bool, link_searches, const struct link *l)
UNUSED(int, link_last, struct link *l, const struct link_way *way, struct err *e)

#define NOTHING(name, ...)     \
	void name(__VA_ARGS__) \
	{                      \
	}
NOTHING(link_set_accept, struct link *l, unsigned from)
NOTHING(link_offer_compression, struct link *l, const char *run_dir)
NOTHING(link_forget, struct link *l)
NOTHING(link_be_patient, struct link *l, uint64_t ns)
NOTHING(dispatch_deferred, A)
NOTHING(spill_note_installed, A, uint64_t bytes)

static struct agent *running(void)
{
	static struct guest_thread g, *threads[] = {&g};
	static struct agent_postcopy postcopy;
	static struct epoch epoch;
	static struct agent a;

	memset(&now, 0, sizeof(now));
	buf_release(&a.later);
	free(a.link_end);
	a = (struct agent){.state = AGENT_RUNNING,
			   .link = (struct link *)&now,
			   .guest = {.a = &a, .threads = threads, .threads_n = 1}};
	a.epoch = &epoch;
	a.postcopy = &postcopy;
	a.link_end = agent_link_new(&messages_reader);
	(void)strcpy(a.home, "desk");
	g = (struct guest_thread){.t.stop = TRACEE_RUNNING};
	return &a;
}

static void sends(uint16_t type)
{
	now.types[now.n++] = type;
}

/* The link is readable. Whatever follows from that, the loop does. */
static const char *after_event(struct agent *a)
{
	now.did[0] = '\0';
	if (setjmp(now.ended))
		return now.end;
	agent_read(a);
	agent_step(a);
	assert_int_equal(agent_next(a), STEP_NOTHING);
	return now.did;
}

static void who_waits_for_a_page_takes_nothing_else(void **state)
{
	struct agent *a = running();

	(void)state;
	now.page_for_reply = 2;
	sends(WIRE_REPLY);
	sends(WIRE_SIGNAL);
	sends(WIRE_PAGE_REPLY);
	sends(WIRE_HALT);
	sends(WIRE_REPLY);
	sends(WIRE_POSTCOPY_REPLY);
	sends(WIRE_NICE);
	/* Afterwards all others come in their order, before what is new. */
	assert_string_equal(after_event(a), "reply( page page ) signal halt reply( ) nice");
}

static void what_has_waited_may_have_to_wait_itself(void **state)
{
	struct agent *a = running();

	(void)state;
	now.page_for_reply = 1;
	sends(WIRE_REPLY);
	sends(WIRE_REPLY);
	sends(WIRE_SIGNAL);
	sends(WIRE_PAGE_REPLY);
	assert_string_equal(after_event(a), "reply( page ) reply( ) signal");
	now.page_for_reply = 1;
	sends(WIRE_REPLY);
	sends(WIRE_FREEZE);
	sends(WIRE_PAGE_REPLY);
	sends(WIRE_RESUME);
	assert_string_equal(after_event(a), "reply( page ) freeze resume");
}

static void a_guest_that_leaves_need_not_get_its_page(void **state)
{
	struct agent *a = running();

	(void)state;
	now.page_for_reply = 1;
	sends(WIRE_REPLY);
	sends(WIRE_KILL);
	assert_string_equal(after_event(a), "guest 0 has left");
}

static void the_image_is_given_when_all_stand(void **state)
{
	struct agent *a = running();

	(void)state;
	sends(WIRE_FREEZE);
	sends(WIRE_REPLY); /* of the call that the guest is in */
	assert_string_equal(after_event(a), "freeze reply( )");
	a->guest.threads[0]->t.stop = TRACEE_EVENT;
	now.did[0] = '\0';
	agent_step(a);
	assert_string_equal(now.did, "image");
	sends(WIRE_POSTCOPY_REQUEST);
	assert_string_equal(after_event(a), "give");
}

static void births_and_stops_come_before_messages(void **state)
{
	struct agent *a = running();

	(void)state;
	a->clone_due = now.waited = true;
	sends(WIRE_MAPPED);
	sends(WIRE_VIEW_ASK);
	assert_string_equal(after_event(a), "mapped birth stops view");
	now.in_socket = 1; /* which costs a call to find out, and epoll tells */
	sends(WIRE_NICE);
	sends(WIRE_NICE);
	assert_string_equal(after_event(a), "nice");
}

static void what_its_state_does_not_expect_ends_the_link(void **state)
{
	static const struct {
		enum agent_state state;
		uint16_t type;
		const char *end;
	} cases[] = {
	    {AGENT_RUNNING, WIRE_GO, "desk sends GO while the process runs"},
	    {AGENT_RUNNING, WIRE_IMAGE_PAGES, "desk sends IMAGE_PAGES while the process runs"},
	    {AGENT_RUNNING, WIRE_POSTCOPY_REQUEST, "desk sends POSTCOPY_REQUEST while the process runs"},
	    {AGENT_FROZEN, WIRE_REPLY, "desk sends REPLY while the process stands still"},
	    {AGENT_FROZEN, WIRE_SIGNAL, "desk sends SIGNAL while the process stands still"},
	    {AGENT_RECEIVING, WIRE_FREEZE, "desk sends FREEZE while the process arrives"},
	    {AGENT_PREPARED, WIRE_IMAGE_BEGIN, "desk sends IMAGE_BEGIN while the process is awaited"},
	    {AGENT_READY, WIRE_LINK_HELLO, "desk sends LINK_HELLO while the process is ready"},
	    {AGENT_RUNNING, WIRE_STARTED, "desk sends STARTED while the process runs"}, /* an agent's own */
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct agent *a = running();

		a->state = cases[i].state;
		sends(cases[i].type);
		assert_string_equal(after_event(a), cases[i].end);
		assert_string_equal(now.did, "");
	}
}

static void only_a_guest_that_runs_is_given_a_reply(void **state)
{
	static const bool takes[] = {[AGENT_IDLE] = false,  [AGENT_PREPARED] = false, [AGENT_RECEIVING] = false,
				     [AGENT_READY] = false, [AGENT_RUNNING] = true,   [AGENT_FROZEN] = false};

	(void)state;
	static_assert(AGENT_STATE__MAX == 6, "a new state needs its row");
	for (unsigned i = 0; i < AGENT_STATE__MAX; i++) {
		struct agent *a = running();

		a->state = i;
		sends(WIRE_REPLY);
		assert_int_equal(!strstr(after_event(a), "desk sends REPLY while"), takes[i]);
	}
}

static void the_image_waits_for_threads_that_begin_or_end(void **state)
{
	static const enum agent_next next[] = {
	    [THREAD_NORMAL] = STEP_IMAGE,         [THREAD_CLONE_QUEUED] = STEP_NOTHING, [THREAD_CLONING] = STEP_NOTHING,
	    [THREAD_IN_VFORK] = STEP_IMAGE,       [THREAD_STACKLESS] = STEP_IMAGE,      [THREAD_EXITING] = STEP_NOTHING,
	    [THREAD_REMOTE_ACCESS] = STEP_NOTHING};

	(void)state;
	static_assert(THREAD_PHASE__MAX == 7, "a new phase needs its row");
	for (unsigned i = 0; i < THREAD_PHASE__MAX; i++) {
		struct agent *a = running();

		a->freeze = FREEZE_WHOLE;
		a->guest.threads[0]->t.stop = TRACEE_EVENT;
		a->guest.threads[0]->phase = i;
		assert_int_equal(agent_next(a), next[i]);
	}
}

static void a_ping_is_answered_while_a_page_is_waited_for(void **state)
{
	struct agent *a = running();

	(void)state;
	now.page_for_reply = 1;
	sends(WIRE_REPLY);
	sends(WIRE_HALT);
	sends(WIRE_LINK_PING);
	sends(WIRE_PAGE_REPLY);
	sends(WIRE_LINK_PING);
	assert_string_equal(after_event(a), "reply( pong page ) halt pong");
}

static void the_image_waits_only_for_calls_that_home_has(void **state)
{
	static const enum agent_next next[] = {[CALL_NONE] = STEP_IMAGE,       [CALL_AT_HOME] = STEP_NOTHING,
					       [CALL_DEFERRED] = STEP_IMAGE,   [CALL_NEEDS_CONTENT] = STEP_IMAGE,
					       [CALL_NEEDS_TURN] = STEP_IMAGE, [CALL_WAITS_HERE] = STEP_IMAGE,
					       [CALL_AWAITS] = STEP_IMAGE};

	(void)state;
	static_assert(CALL_PHASE__MAX == 7, "a new phase needs its row");
	for (unsigned i = 0; i < CALL_PHASE__MAX; i++) {
		struct agent *a = running();

		a->freeze = FREEZE_WHOLE;
		a->guest.threads[0]->t.stop = TRACEE_EVENT;
		a->guest.threads[0]->call.phase = i;
		assert_int_equal(agent_next(a), next[i]);
	}
}

static void a_handler_that_returns_needs_a_stop_as_a_signal_does(void **state)
{
	static const bool waits[] = {[SIGNAL_NONE] = false,
				     [SIGNAL_FAULT_ASKED] = false,
				     [SIGNAL_FAULT_HANDLED] = false,
				     [SIGNAL_RETURNS] = true};
	struct guest_signal one = {0};

	(void)state;
	static_assert(SIGNAL_PHASE__MAX == 4, "a new phase needs its row");
	for (unsigned i = 0; i < SIGNAL_PHASE__MAX; i++) {
		assert_int_equal(signals_wait(&(struct guest_thread){.signal = i}), waits[i]);
		assert_true(signals_wait(&(struct guest_thread){.signal = i, .signals = &one}));
	}
}

static void who_stands_is_looked_after_before_the_image(void **state)
{
	static const char *const expected[] = {[YOUNG_LIVES] = "stands image", [YOUNG_GROWS] = "stands image",
					       [YOUNG_GROWN] = "stands image", [YOUNG_STOPPED] = "agent stands image",
					       [YOUNG_WAITS] = "stands image", [YOUNG_ENDS] = "stands image"};

	(void)state;
	static_assert(YOUNG_PHASE__MAX == 6, "a new phase needs its row");
	for (unsigned i = 0; i < YOUNG_PHASE__MAX; i++) {
		struct agent *a = running();
		struct guest_young y = {.proc.a = a, .phase = i};

		a->guest.young = &y;
		a->stops = true;
		a->freeze = FREEZE_WHOLE;
		a->guest.threads[0]->t.stop = TRACEE_EVENT;
		assert_string_equal(after_event(a), expected[i]);
		a->guest.young = nullptr;
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(who_waits_for_a_page_takes_nothing_else),
	    cmocka_unit_test(what_has_waited_may_have_to_wait_itself),
	    cmocka_unit_test(a_guest_that_leaves_need_not_get_its_page),
	    cmocka_unit_test(the_image_is_given_when_all_stand),
	    cmocka_unit_test(births_and_stops_come_before_messages),
	    cmocka_unit_test(what_its_state_does_not_expect_ends_the_link),
	    cmocka_unit_test(only_a_guest_that_runs_is_given_a_reply),
	    cmocka_unit_test(the_image_waits_for_threads_that_begin_or_end),
	    cmocka_unit_test(who_stands_is_looked_after_before_the_image),
	    cmocka_unit_test(a_ping_is_answered_while_a_page_is_waited_for),
	    cmocka_unit_test(the_image_waits_only_for_calls_that_home_has),
	    cmocka_unit_test(a_handler_that_returns_needs_a_stop_as_a_signal_does),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
