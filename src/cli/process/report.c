/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See report.h. */
#include "report.h"

#include <errno.h>
#include <string.h>
#include "base/clock.h"
#include "base/say.h"
#include "cli/core/client.h"
#include "cli/core/out.h"

#define WORD_NS (5 * NSEC_PER_SEC) /* from the end of the command until the daemon has noted it */

static struct said span(double us)
{
	return say_us(us > 0 ? (uint64_t)us : 0);
}

static struct said processors(const json_t *report, const char *key)
{
	return say_milli((uint64_t)(out_num(report, key) * 1000));
}

static void print_used(FILE *f, const json_t *report)
{
	double rest = out_num(report, "cpu_us");
	const char *node, *between = "";
	const json_t *us;

	(void)fputs("  CPU time    ", f);
	json_object_foreach((json_t *)json_object_get(report, "used"), node, us)
	{
		_cleanup_free_ char *name = out_safe(node);

		(void)fprintf(f, "%s%s on %s", between, span(json_number_value(us)).s, name ? name : "?");
		rest -= json_number_value(us);
		between = ", ";
	}
	if (rest > 0)
		(void)fprintf(f, ", %s on other nodes", span(rest).s);
	(void)fputc('\n', f);
}

static void print_stay(FILE *f, const char *heading, const json_t *stay)
{
	_cleanup_free_ char *program = out_safe(out_str(stay, "program")), *why = out_safe(out_str(stay, "why"));

	(void)fprintf(f, "  %-11s %s ", heading, span(out_num(stay, "cpu_us")).s);
	if (program && *program)
		(void)fprintf(f, "of %s: %s\n", program, why ? why : "?");
	else
		(void)fputs("of processes that ended within a second, or in their last second\n", f);
}

void report_print(FILE *f, const json_t *event)
{
	const json_t *report = json_object_get(event, "report"), *stay;
	_cleanup_free_ char *home = out_safe(out_str(report, "home")), *advice = out_safe(out_str(report, "advice"));
	size_t i;

	if (!report || !home || !advice)
		return;
	(void)fprintf(f, "  wall time   %s\n", span(out_num(report, "wall_us")).s);
	print_used(f, report);
	(void)fprintf(f, "  processors  %s on average; %s alone has %s, the cluster %s\n",
		      processors(report, "processors").s, home, processors(report, "home_cpus").s,
		      processors(report, "cluster_cpus").s);
	json_array_foreach(json_object_get(report, "stayed"), i, stay)
	{
		print_stay(f, i ? "" : "at home", stay);
	}
	(void)fprintf(f, "  try next    %s\n", advice);
}

/* nullptr with e. */
static json_t *last_event(const char *at, pid_t pid, uint64_t since_us, struct err *e)
{
	_cleanup_(client_close) struct client c = CLIENT_INIT;
	uint64_t deadline = clock_mono_ns() + WORD_NS;

	if (client_open(&c, at, e) < 0 ||
	    client_send(&c, "History", json_pack("{s:i, s:I}", "pid", pid, "since_us", (json_int_t)since_us), true, e) <
		0)
		return nullptr;
	for (;;) {
		_cleanup_json_ json_t *reply = nullptr;
		json_t *event;
		size_t i;

		if (client_receive(&c, deadline, &reply, nullptr, e) < 0) {
			(void)err_set(e, -ENODATA, "the node's history lacks the command's end; see [history] size");
			return nullptr;
		}
		json_array_foreach(json_object_get(reply, "events"), i, event)
		{
			if (!strcmp(out_str(event, "event"), "ended") || !strcmp(out_str(event, "event"), "lost"))
				return json_incref(event);
		}
	}
}

void report_await(const char *at, pid_t pid, uint64_t since_us)
{
	struct err e = {0};
	_cleanup_json_ json_t *event = last_event(at, pid, since_us, &e);

	if (!json_object_get(event, "report")) {
		(void)fprintf(stderr, "godwit: there is no report: %s\n",
			      event ? "godwitd was restarted meanwhile" : e.text);
		return;
	}
	(void)fprintf(stderr, "godwit: report of process %d\n", pid);
	report_print(stderr, event);
}
