/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit log: what has happened to the user's own processes.
 * Promise: a line for each event and its report, the newest last; with --follow each is written at once. Must not: be
 * cut short by a slow terminal without a word.
 */
#include <string.h>
#include <sys/param.h>
#include "base/clock.h"
#include "cli/core/cli.h"
#include "cli/core/events.h"
#include "cli/core/feed.h"
#include "cli/core/out.h"
#include "report.h"

#define LOG_SECONDS 10
#define LAST_DEFAULT 1000

static void print(const json_t *event, bool json)
{
	_cleanup_free_ char *text = json ? nullptr : event_text(event);
	char at[32], program[64];

	if (json) {
		out_json_line(event);
		return;
	}
	(void)printf("%s %7.0f %-12s %s\n", event_time(at, sizeof(at), out_num(event, "time_us")),
		     out_num(event, "pid"), event_program(program, sizeof(program), event), text ? text : "?");
	report_print(stdout, event);
}

static int params(struct cli *cx, json_t **ret, struct err *e)
{
	json_t *p = json_pack("{s:i}", "last", LAST_DEFAULT);
	double last = LAST_DEFAULT;
	uint64_t seconds = 0, now = clock_real_ns() / NSEC_PER_SEC;
	int64_t pid;

	if ((cx->argc && cli_pid(cx->argv[0], &pid, e) < 0) ||
	    (cli_given(cx, "since") && cli_seconds(cli_value(cx, "since"), &seconds, e) < 0) ||
	    (cli_given(cx, "last") &&
	     cli_number(cli_value(cx, "last"), "number of events", 0, FEED_EVENTS_MOST, &last, e) < 0)) {
		json_decref(p);
		return e->code;
	}
	if (cx->argc)
		(void)json_object_set_new(p, "pid", json_integer(pid));
	if (seconds)
		(void)json_object_set_new(p, "since_us", json_integer((json_int_t)(now - MIN(seconds, now)) * 1000000));
	(void)json_object_set_new(p, "last", json_integer((json_int_t)last));
	*ret = p;
	return 0;
}

int verb_log(struct cli *cx)
{
	_cleanup_(feed_close) struct feed feed = FEED_INIT;
	bool follow = cli_given(cx, "follow"), more = true, any = false;
	uint64_t deadline = clock_mono_ns() + LOG_SECONDS * NSEC_PER_SEC;
	struct err e = {0};
	_cleanup_json_ json_t *p = nullptr;

	if (params(cx, &p, &e) < 0 || feed_open(&feed, cx->at, take_ptr(p), follow, &e) < 0)
		return cli_fail(&e);
	while (more) {
		_cleanup_json_ json_t *events = nullptr;
		const json_t *event;
		size_t i;

		/* what comes later may come after days; an interrupt ends the wait */
		if (feed_next(&feed, deadline, &events, &more, &e) < 0)
			return cli_fail(&e);
		deadline = UINT64_MAX;
		json_array_foreach(events, i, event)
		{
			print(event, cli_given(cx, "json"));
			any = true;
		}
		if (fflush(stdout) != 0)
			return CLI_OK; /* core/cli.c says that the output cannot be written, and fails */
	}
	if (!any && !cli_given(cx, "json"))
		(void)fprintf(
		    stderr,
		    "nothing is known%s; the history has the latest events of programs that godwit run has begun\n",
		    cx->argc ? " of this process" : " of programs of yours");
	return CLI_OK;
}
