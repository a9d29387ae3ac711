/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See feed.h.
 * Promise: across a restart, no event comes twice, and those that the new daemon has noted meanwhile come first. Must
 * not: wait for a daemon that has never answered.
 */
#include "feed.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include "base/clock.h"
#include "out.h"
#include "reason.h"

#define RESTART_SECONDS 60
#define ANSWER_SECONDS 10
#define RETRY_MS 100

static int ask_history(struct feed *f, bool follow, struct err *e)
{
	int r = client_open(&f->c, f->at, e);

	if (r < 0)
		return r;
	return client_send(&f->c, "History", json_incref(f->params), follow, e);
}

int feed_open(struct feed *f, const char *at, json_t *params, bool follow, struct err *e)
{
	*f = (struct feed){.c = CLIENT_INIT, .at = at, .params = params, .begun_us = clock_real_ns() / NSEC_PER_USEC};
	return ask_history(f, follow, e);
}

void feed_close(struct feed *f)
{
	client_close(&f->c);
	json_decref(take_ptr(f->params));
	json_decref(take_ptr(f->last));
}

static bool is_same_event(const json_t *a, const json_t *b)
{
	static const char *const names[] = {"time_us", "pid", "event"};

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		if (!json_equal(json_object_get(a, names[i]), json_object_get(b, names[i])))
			return false;
	}
	return true;
}

/* The history is in the order in which the daemon has learned of events, which may not be that of their times. */
static size_t first_unseen(const struct feed *f, const json_t *events)
{
	double seen_us = f->last ? out_num(f->last, "time_us") : (double)f->begun_us;
	size_t i = json_array_size(events);

	for (size_t k = i; f->last && k > 0; k--) {
		if (is_same_event(json_array_get(events, k - 1), f->last))
			return k;
	}
	if (f->last)
		(void)fprintf(stderr,
			      "godwit: its history does not reach back to the last event shown; some may be missing\n");
	while (i > 0 && out_num(json_array_get(events, i - 1), "time_us") > seen_us)
		i--;
	return i;
}

/* Waits for a new daemon, and gives its first reply in *ret. */
static int await_daemon(struct feed *f, json_t **ret, bool *ret_more, struct err *e)
{
	uint64_t deadline = clock_mono_ns() + RESTART_SECONDS * NSEC_PER_SEC;
	bool is_absent;
	int r;

	assert(f->answered);
	(void)fflush(stdout);
	(void)fprintf(stderr, "godwit: godwitd has stopped; waiting up to %d s for it, or for Ctrl-C\n",
		      RESTART_SECONDS);
	(void)json_object_set_new(f->params, "last", json_integer(FEED_EVENTS_MOST));
	do {
		client_close(&f->c);
		(void)poll(nullptr, 0, RETRY_MS);
		*e = (struct err){0};
		r = ask_history(f, true, e);
		if (r == 0)
			r = client_receive(&f->c, clock_mono_ns() + ANSWER_SECONDS * NSEC_PER_SEC, ret, ret_more, e);
		is_absent = r < 0 && (e->reason == CLI_REASON_NO_DAEMON || e->reason == CLI_REASON_TIMEOUT);
	} while (is_absent && clock_mono_ns() < deadline);
	if (r < 0 && e->reason == CLI_REASON_TIMEOUT) /* Callers take a timeout for "no event yet". */
		e->reason = CLI_REASON_NO_DAEMON;
	if (r == 0)
		(void)fprintf(stderr, "godwit: godwitd answers again\n");
	return r;
}

int feed_next(struct feed *f, uint64_t deadline, json_t **ret, bool *ret_more, struct err *e)
{
	_cleanup_json_ json_t *reply = nullptr;
	int r = client_receive(&f->c, deadline, &reply, ret_more, e);
	bool restarted = r < 0 && f->answered && e->reason == CLI_REASON_NO_DAEMON;
	const json_t *events;

	if (restarted)
		r = await_daemon(f, &reply, ret_more, e);
	if (r < 0)
		return r;
	f->answered = true;
	events = json_object_get(reply, "events");
	*ret = json_array();
	for (size_t i = restarted ? first_unseen(f, events) : 0; i < json_array_size(events); i++) {
		json_decref(f->last);
		f->last = json_incref(json_array_get(events, i));
		if (json_array_append(*ret, f->last) < 0)
			return err_set(e, -ENOMEM, "out of memory");
	}
	return 0;
}
