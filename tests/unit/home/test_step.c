/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the shepherd does next, by what its handlers have noted: here they are ours, and say so when they are called. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

#include "home/call/stops.h"
#include "home/checkpoint/checkpoint.h"
#include "home/checkpoint/disk.h"
#include "home/core/daemon.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "home/core/transfer.h"
#include "home/host/messages.h"
#include "home/host/next_host.h"
#include "home/loan/loans.h"
#include "home/move/admit.h"
#include "home/move/comehome.h"
#include "home/orders.h"
#include "home/signal/jobctl.h"
#include "home/spill/rounds.h"
#include "home/step.h"
#include "home/task/preexec.h"
#include "home/transport/link.h"
#include "../../../src/wire/reasons.h"

static struct {
	char did[200];
	unsigned messages; /* that have left the socket */
	unsigned news; /* deputies that have stopped, and of which nobody knows */
	bool waited; /* for one of them, which has taken the signal that told of others */
	bool killed; /* a message finds that */
	bool lost; /* The next read finds that the host is lost. */
	unsigned home_at; /* the message that wants the process home */
	unsigned read, turn; /* so many end the turn; 0: none does */
	bool orders[ORDER_PLACE__MAX], for_home;
	struct postcopy postcopy;
	struct precopy precopy;
	struct retry retry;
	struct home_request request;
	struct ending ending;
} now;

static void did(const char *what)
{
	(void)strcat(strcat(now.did, *now.did ? " " : ""), what);
}

bool link_pending(const struct link *l)
{
	(void)l;
	return now.messages;
}

int shepherd_read(struct shepherd *s)
{
	did("read");
	now.messages--;
	if (now.lost) {
		s->ending->pending = true;
		return -ECANCELED;
	}
	if (now.killed)
		s->threads[0]->t.stop = TRACEE_ENDED;
	if (++now.read == now.home_at)
		shepherd_want_home(s, REASON_CALL_HOME, 1);
	return 0;
}

bool tracee_news_missed(void)
{
	return now.waited;
}

bool tracee_any_news(void)
{
	now.waited = false;
	return now.news;
}

int tracee_poll(struct tracee *t)
{
	(void)t;
	return now.news ? (int)now.news-- : 0;
}

void jobctl_wake(struct shepherd *s)
{
	(void)s;
}

int loans_before_sleep(struct shepherd *s)
{
	(void)s;
	return 0;
}

int preexec_look(struct shepherd *s)
{
	(void)s;
	return 0;
}

int shepherd_send(struct shepherd *s)
{
	(void)s;
	return 0;
}

int deputy_lost(struct shepherd *s, const char *why)
{
	(void)s;
	fail_msg("%s", why);
	exit(1);
}

int process_ended(struct shepherd *s)
{
	(void)s;
	did("end");
	s->ending->pending = true;
	return -ECANCELED;
}

int deputy_read_mail(struct shepherd *s)
{
	did("mail");
	s->mail = false;
	return 0;
}

int deputy_handle_stop(struct deputy *d)
{
	(void)d;
	did("look");
	return 0;
}

/* The process stays away: its deputy does not stop. */
int shepherd_come_home(struct shepherd *s, unsigned reason)
{
	did(reason == REASON_REQUESTED ? "ordered" : "home");
	now.waited = true;
	if (s->request->pending)
		s->retry->timer = (struct loop_watch *)&now;
	return 0;
}

bool orders_has(const struct shepherd *s, enum order_place which)
{
	(void)s;
	return now.orders[which];
}

int orders_carry_out(struct shepherd *s, enum order_place which)
{
	(void)s;
	did("order");
	now.orders[which] = false;
	return now.for_home ? ORDER_IS_FOR_HOME : ORDER_IS_TAKEN;
}

int room_admits_request(struct shepherd *s)
{
	return 1;
}

int room_stay(struct shepherd *s)
{
	s->request->room.stays = false;
	return 0;
}

bool next_host_is_awaited(const struct shepherd *s)
{
	(void)s;
	return false;
}

uint64_t next_host_order(const struct shepherd *s)
{
	(void)s;
	return 0;
}

bool loop_turn_is_over(const struct loop *l)
{
	(void)l;
	return now.turn && now.read >= now.turn;
}

void loop_come_back(struct loop *l)
{
	(void)l;
	did("again");
}

void loop_remove(struct loop_watch *w)
{
	(void)w;
}

static struct deputy one, two, *threads[] = {&one, &two};

bool disk_has_signal(const struct shepherd *s)
{
	return false;
}

bool room_yields_to_writer(const struct shepherd *s)
{
	return false;
}

bool room_wants_disk(const struct shepherd *s)
{
	return false;
}

int disk_take(struct shepherd *s, const char *why)
{
	return 0;
}

int disk_wake(struct shepherd *s)
{
	fail();
	return 0;
}

bool spill_is_due(const struct shepherd *s)
{
	return false;
}

int spill_round(struct shepherd *s)
{
	fail();
	return 0;
}

bool checkpoint_is_due(const struct shepherd *s)
{
	return false;
}

int checkpoint_take(struct shepherd *s)
{
	fail();
	return 0;
}

void checkpoints_before_sleep(struct shepherd *s)
{
}

static struct shepherd *away(size_t threads_n)
{
	static struct shepherd s;

	memset(&now, 0, sizeof(now));
	one.t.stop = TRACEE_RUNNING;
	s = (struct shepherd){.threads = threads, .threads_n = threads_n, .link = (struct link *)&now, .host = "there"};
	s.postcopy = &now.postcopy;
	s.precopy = &now.precopy;
	s.retry = &now.retry;
	s.request = &now.request;
	s.ending = &now.ending;
	return &s;
}

static void after_event(struct shepherd *s, const char *expected)
{
	now.did[0] = '\0';
	shepherd_step(s);
	assert_string_equal(now.did, expected);
	assert_int_equal(shepherd_next(s), s->precopy->state == PRECOPY_READY ? STEP_ORDERED : STEP_NOTHING);
}

static void a_call_that_is_made_is_answered_before_the_next_message(void **state)
{
	struct shepherd *s = away(2);

	(void)state;
	s->stopped = &two;
	s->mail = true;
	now.messages = 1;
	after_event(s, "look mail read");
}

static void a_stop_is_looked_at_before_the_next_message(void **state)
{
	struct shepherd *s = away(1);

	(void)state;
	after_event(s, "");
	s->stopped = &one;
	now.messages = 2;
	after_event(s, "look read read");
}

static void an_end_that_a_handler_has_met_is_not_forgotten(void **state)
{
	struct shepherd *s = away(1);

	(void)state;
	now.messages = 2;
	now.killed = true;
	shepherd_step(s);
	assert_string_equal(now.did, "read end");
}

static void no_step_follows_a_lost_host(void **state)
{
	struct shepherd *s = away(1);

	now.messages = 2;
	now.news = 1;
	now.waited = now.lost = now.orders[ORDER_PUT_OFF] = true;
	shepherd_step(s);
	assert_string_equal(now.did, "read");
}

static void a_stream_of_messages_pauses_for_other_events(void **state)
{
	struct shepherd *s = away(1);

	(void)state;
	now.messages = 5;
	now.turn = 2;
	now.news = 1;
	s->stop_pending = true;
	after_event(s, "read read look again");
}

static void a_call_for_home_is_the_last_that_is_taken(void **state)
{
	struct shepherd *s = away(1);

	(void)state;
	now.messages = 3;
	now.home_at = 2;
	after_event(s, "read read home read"); /* it stays away, for a moment */
	assert_int_equal(s->counts[1].brought_home, 1);
	s->retry->timer = nullptr;
	after_event(s, "home");
}

static void who_has_lent_its_memory_waits_for_it(void **state)
{
	struct shepherd *s = away(1);

	(void)state;
	s->lent = 1;
	shepherd_want_home(s, REASON_SIGNAL, 0);
	now.messages = 1;
	after_event(s, "read");
	s->lent = 0;
	after_event(s, "home");
}

static void a_new_reason_does_not_wait_for_the_next_try(void **state)
{
	struct shepherd *s = away(1);

	(void)state;
	shepherd_want_home(s, REASON_CALL_HOME, 1);
	after_event(s, "home");
	shepherd_want_home(s, REASON_CALL_HOME, 1);
	after_event(s, "");
	shepherd_want_home_now(s, REASON_LEAVING);
	after_event(s, "home");
	assert_int_equal(s->request->reason, REASON_CALL_HOME); /* which is what it needs */
}

static void of_several_deputies_none_is_forgotten(void **state)
{
	struct shepherd *s = away(2);

	(void)state;
	now.waited = true;
	after_event(s, "");
	now.waited = true;
	now.news = 2;
	now.messages = 1;
	after_event(s, "read look look");
	s = away(1);
	now.news = 1;
	now.waited = true; /* for the end of the other one */
	after_event(s, "look");
}

/* Whoever gave the order was told that it failed; what has come of the memory is there for the next event. */
static void an_ordered_return_is_tried_once_for_an_event(void **state)
{
	struct shepherd *s = away(1);

	(void)state;
	static_assert(PRECOPY_STATE__MAX == 5, "a new state needs its case");
	for (s->precopy->state = PRECOPY_NONE; s->precopy->state != PRECOPY_READY; s->precopy->state++)
		after_event(s, "");
	after_event(s, "ordered");
	now.news = 1; /* of a deputy that stops meanwhile */
	after_event(s, "ordered look");
}

static void an_order_waits_for_the_memory(void **state)
{
	struct shepherd *s = away(1);

	(void)state;
	now.orders[ORDER_PUT_OFF] = true;
	s->postcopy->kept = true;
	after_event(s, "");
	s->postcopy->kept = false;
	after_event(s, "order");
}

static void a_new_order_is_first_and_the_step_brings_the_process_home(void **state)
{
	struct shepherd *s = away(1);

	(void)state;
	now.orders[ORDER_NEW] = now.for_home = true;
	now.messages = 1;
	after_event(s, "order ordered read");
	assert_int_equal(s->request->last_reason, REASON_REQUESTED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_call_that_is_made_is_answered_before_the_next_message),
	    cmocka_unit_test(a_stop_is_looked_at_before_the_next_message),
	    cmocka_unit_test(an_end_that_a_handler_has_met_is_not_forgotten),
	    cmocka_unit_test(no_step_follows_a_lost_host),
	    cmocka_unit_test(a_stream_of_messages_pauses_for_other_events),
	    cmocka_unit_test(a_call_for_home_is_the_last_that_is_taken),
	    cmocka_unit_test(who_has_lent_its_memory_waits_for_it),
	    cmocka_unit_test(a_new_reason_does_not_wait_for_the_next_try),
	    cmocka_unit_test(of_several_deputies_none_is_forgotten),
	    cmocka_unit_test(an_ordered_return_is_tried_once_for_an_event),
	    cmocka_unit_test(an_order_waits_for_the_memory),
	    cmocka_unit_test(a_new_order_is_first_and_the_step_brings_the_process_home),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
