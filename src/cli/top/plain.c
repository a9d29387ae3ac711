/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit top without a screen: once for a pipe, or line by line for screen readers, which say each line that comes.
 * Promise: after the answers a line comes for an event, or when an answer turns to another state. Must not: speak
 * because a figure has changed.
 */
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/clock.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/events.h"
#include "cli/core/feed.h"
#include "cli/core/out.h"
#include "cli/core/reason.h"
#include "top.h"

#define ASK_SECONDS 5
#define EVERY_NS (5 * NSEC_PER_SEC)
#define STATES_MAX 64

static int ask_view(const struct top *t, const char *at, json_t **ret, struct err *e)
{
	return client_ask(at, "Cluster", json_pack("{s:b}", "all", t->all), ASK_SECONDS, ret, e);
}

int top_ask(struct top *t, const char *at, struct err *e)
{
	json_t *view = nullptr;
	int r = ask_view(t, at, &view, e);

	if (r == 0)
		top_take(t, view);
	return r;
}

int top_once(struct top *t, const char *at, bool json)
{
	_cleanup_json_ json_t *view = nullptr;
	struct err e = {0};

	if (ask_view(t, at, &view, &e) < 0)
		return cli_fail(&e);
	if (json) {
		out_json(view);
		return CLI_OK;
	}
	top_take(t, take_ptr(view));
	top_answers(t, stdout);
	(void)printf("\n");
	top_print_nodes(t, stdout);
	(void)printf("\n");
	top_print_processes(t, stdout);
	return CLI_OK;
}

static void run_verb(const char *at, const char *verb, const char *pid, const char *to)
{
	const char *argv[] = {"godwit", verb, pid, to, nullptr};
	sighandler_t before = signal(SIGINT, SIG_IGN); /* Ctrl-C ends a trace, and only that */
	pid_t child;

	(void)fflush(stdout);
	child = fork();
	if (child == 0) {
		(void)signal(SIGINT, before);
		if (at)
			(void)setenv("GODWIT_SOCKET", at, 1);
		(void)execv("/proc/self/exe", (char *const *)argv);
		_exit(127);
	}
	if (child > 0)
		(void)waitpid(child, nullptr, 0);
	(void)signal(SIGINT, before);
}

/* Reads a line and does what it says. False: the end. */
static bool typed(struct top *t, const char *at)
{
	static const struct {
		const char *word, *verb, *to;
	} verbs[] = {{"why", "why", nullptr},
		     {"move", "migrate", nullptr},
		     {"home", "migrate", "home"},
		     {"trace", "trace", nullptr}};
	char line[300], word[16] = "", pid[24] = "", to[TOP_NAME_MAX + 1] = "";
	struct err e = {0};

	if (!fgets(line, sizeof(line), stdin))
		return false;
	if (sscanf(line, "%15s %23s %64s", word, pid, to) < 1)
		return true;
	if (!strcmp(word, "quit") || !strcmp(word, "q"))
		return false;
	if (!strcmp(word, "list") || !strcmp(word, "nodes")) {
		if (top_ask(t, at, &e) < 0)
			(void)cli_fail(&e);
		else
			(!strcmp(word, "list") ? top_print_processes : top_print_nodes)(t, stdout);
		return true;
	}
	for (size_t i = 0; *pid && i < ARRAY_SIZE(verbs); i++) {
		if (strcmp(verbs[i].word, word) != 0)
			continue;
		run_verb(at, verbs[i].verb, pid, verbs[i].to ? verbs[i].to : *to ? to : nullptr);
		return true;
	}
	(void)printf("list, nodes, why PID, move PID NODE, home PID, trace PID, quit\n");
	return true;
}

/* Those that have come. -errno: no more will. */
static int tell_events(const struct top *t, struct feed *feed, struct err *e)
{
	for (;;) {
		_cleanup_json_ json_t *events = nullptr;
		int r = feed_next(feed, clock_mono_ns(), &events, nullptr, e);
		const json_t *event;
		size_t i;

		if (r < 0)
			return e->reason == CLI_REASON_TIMEOUT ? 0 : r;
		json_array_foreach(events, i, event)
		{
			_cleanup_free_ char *text = event_text(event);
			char clock[TOP_CLOCK_MAX], program[64];

			if (t->all || out_num(event, "uid") == (double)getuid())
				(void)printf("%s %s %.0f %s\n", top_clock(out_num(event, "time_us") / 1e6, clock),
					     event_program(program, sizeof(program), event), out_num(event, "pid"),
					     text ? text : "?");
		}
	}
}

/* Prints the answers if their states are not those in `before`, which then they are. */
static void tell_answers(const struct top *t, char before[static STATES_MAX])
{
	const json_t *answers = json_object_get(t->view, "answers");
	char states[STATES_MAX];

	(void)snprintf(states, sizeof(states), "%.15s %.15s %.15s", out_str(json_array_get(answers, 0), "state"),
		       out_str(json_array_get(answers, 1), "state"), out_str(json_array_get(answers, 2), "state"));
	if (!strcmp(states, before))
		return;
	memcpy(before, states, sizeof(states));
	top_answers(t, stdout);
}

int top_plain(struct top *t, const char *at)
{
	_cleanup_(feed_close) struct feed feed = FEED_INIT;
	char states[STATES_MAX] = "";
	struct err e = {0};
	uint64_t next = 0;

	(void)setvbuf(stdin, nullptr, _IONBF, 0); /* poll() would not see a line that waits in a buffer */
	if (feed_open(&feed, at, json_pack("{s:i}", "last", 0), true, &e) < 0)
		return cli_fail(&e);
	for (;;) {
		struct pollfd fds[] = {{.fd = STDIN_FILENO, .events = POLLIN}, {.fd = feed.c.fd, .events = POLLIN}};

		if (clock_mono_ns() >= next) {
			if (top_ask(t, at, &e) == 0)
				tell_answers(t, states);
			else if (!next || e.reason != CLI_REASON_NO_DAEMON) /* else the feed waits for a new one */
				return cli_fail(&e);
			next = clock_mono_ns() + EVERY_NS;
		}
		(void)fflush(stdout);
		(void)poll(fds, ARRAY_SIZE(fds), clock_ms_until(next));
		if (fds[1].revents && tell_events(t, &feed, &e) < 0)
			return cli_fail(&e);
		if (fds[0].revents && !typed(t, at))
			return CLI_OK;
	}
}
