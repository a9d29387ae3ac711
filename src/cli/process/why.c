/* SPDX-License-Identifier: GPL-2.0-or-later */
/* godwit why: what keeps a process where it is, in words. Must not: shorten the list. */
#include <string.h>
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/events.h"
#include "cli/core/out.h"
#include "cli/core/reason.h"

/* A shepherd may have to look at the process first. */
#define WHY_SECONDS 15

static const struct out_column call_columns[] = {
    {"CALL"}, {"FORWARDED", true}, {"BROUGHT HOME", true}, {"KEPT", true}, {"DIRECT", true}};

static void print_calls(const json_t *calls)
{
	_cleanup_(out_table_release) struct out_table t = {.columns = call_columns, .n = ARRAY_SIZE(call_columns)};
	const json_t *c;
	double bytes = 0;
	char size[24];
	size_t i;

	json_array_foreach(calls, i, c)
	{
		char forwarded[24], home[24], kept[24], direct[24];

		(void)snprintf(forwarded, sizeof(forwarded), "%.0f", out_num(c, "forwarded"));
		(void)snprintf(home, sizeof(home), "%.0f", out_num(c, "brought_home"));
		(void)snprintf(kept, sizeof(kept), "%.0f", out_num(c, "kept"));
		(void)snprintf(direct, sizeof(direct), "%.0f", out_num(c, "direct"));
		out_row(&t, (const char *const[]){out_str(c, "call"), forwarded, home, kept, direct});
		bytes += out_num(c, "uncounted_bytes");
	}
	if (t.rows) {
		(void)printf("\n");
		out_table_print(&t, stdout);
	}
	if (bytes)
		(void)printf("It has read or written another %s in calls that stay inside the process.\n",
			     out_size(size, sizeof(size), bytes));
}

static const struct out_column channel_columns[] = {{"CHANNEL", true}, {"TYPE"}, {"PEER"}, {"ITS BYTES GO"}};

static void print_channels(const json_t *channels)
{
	_cleanup_(out_table_release) struct out_table t = {.columns = channel_columns,
							   .n = ARRAY_SIZE(channel_columns)};
	const json_t *c;
	size_t i;

	json_array_foreach(channels, i, c)
	{
		_cleanup_free_ char *peer = out_safe(out_str(c, "peer")), *node = out_safe(out_str(c, "node"));
		char fd[24], way[200] = "by way of home";

		(void)snprintf(fd, sizeof(fd), "%.0f", out_num(c, "fd"));
		if (node && json_object_get(c, "node"))
			(void)snprintf(way, sizeof(way), "directly to process %.0f on %s", out_num(c, "pid"), node);
		out_row(&t, (const char *const[]){fd, out_str(c, "type"), peer ? peer : "?", way});
	}
	if (t.rows) {
		(void)printf("\n");
		out_table_print(&t, stdout);
	}
}

static void print_usage(const json_t *usage)
{
	char sent[24], received[24];
	const json_t *io;
	size_t i;

	if (!json_is_object(usage))
		return;
	(void)printf("Lately: %.2f processors, %.0f forwarded calls/s", out_num(usage, "cpu"),
		     out_num(usage, "calls_per_s"));
	json_array_foreach(json_object_get(usage, "io"), i, io)(void)
	    printf("; to %s %s/s, from there %s/s", out_str(io, "node"),
		   out_size(sent, sizeof(sent), out_num(io, "sent_per_s")),
		   out_size(received, sizeof(received), out_num(io, "received_per_s")));
	(void)printf("\n");
}

static void print_safety(const json_t *reply)
{
	_cleanup_free_ char *sentence = out_safe(out_str(reply, "safety"));

	if (json_object_get(reply, "safe"))
		(void)printf("It is %s: %s.\n", out_bool(reply, "safe") ? "safe" : "not safe",
			     sentence ? sentence : "?");
}

static void print_spill(const json_t *spill)
{
	const json_t *place;
	char size[24];
	size_t i;

	if (!spill)
		return;
	(void)printf("It has spilled %s; %.0f blocks of 64 KiB travel each second. Its store has",
		     out_size(size, sizeof(size), out_num(spill, "bytes")), out_num(spill, "blocks_per_s"));
	json_array_foreach(json_object_get(spill, "places"), i, place)
	{
		_cleanup_free_ char *node = out_safe(out_str(place, "node"));

		(void)printf("%s %s on %s", i ? "," : "", out_size(size, sizeof(size), out_num(place, "bytes")),
			     node ? node : "?");
	}
	(void)printf(".\n");
}

static void print_last_home(const json_t *reply)
{
	const char *reason = out_str(reply, "last_home_reason"), *call = out_str(reply, "last_home_call");

	if (strcmp(call, "-") != 0)
		(void)printf("It came home last because of: %s (%s)\n", reason, call);
	else if (*reason && strcmp(reason, "-") != 0)
		(void)printf("It came home last because of: %s\n", reason);
}

/* What became of a process that is not there any more. False: nobody knows of one. */
static bool why_ended(struct cli *cx, int64_t pid)
{
	_cleanup_json_ json_t *reply = nullptr;
	_cleanup_free_ char *command = nullptr, *text = nullptr;
	char at[32], ran[40];
	const json_t *event;
	struct err e = {0};

	if (client_ask(cx->at, "History", json_pack("{s:I, s:b, s:i}", "pid", (json_int_t)pid, "ended", 1, "last", 1),
		       5, &reply, &e) < 0)
		return false;
	event = json_array_get(json_object_get(reply, "events"), 0);
	if (!event)
		return false;
	command = out_safe(out_str(event, "command"));
	text = event_text(event);
	(void)printf("%lld (%s), %s %s\n", (long long)pid, command ? command : "?",
		     event_time(at, sizeof(at), out_num(event, "time_us")), text ? text : "?");
	(void)printf("It ran for %s and moved %.0f time%s; godwit log %lld shows where it was.\n",
		     event_span(ran, sizeof(ran), out_num(event, "time_us") - out_num(event, "begun_us")),
		     out_num(event, "moves"), out_num(event, "moves") == 1 ? "" : "s", (long long)pid);
	return true;
}

int verb_why(struct cli *cx)
{
	_cleanup_json_ json_t *reply = nullptr;
	const json_t *reasons, *reason;
	struct err e = {0};
	int64_t pid;
	size_t i;

	if (cli_pid(cx->argv[0], &pid, &e) < 0)
		return cli_fail(&e);
	if (client_ask(cx->at, "Why", json_pack("{s:I}", "pid", (json_int_t)pid), WHY_SECONDS, &reply, &e) < 0)
		return e.reason == CLI_REASON_NO_SUCH_PROCESS && !cli_given(cx, "json") && why_ended(cx, pid)
			   ? cli_exit_of(&e)
			   : cli_fail(&e);
	if (cli_given(cx, "json")) {
		out_json(reply);
		return CLI_OK;
	}
	/* A guest has the number of its own home, which a process of this node may have had. */
	if (!strcmp(out_str(reply, "state"), "guest") && why_ended(cx, pid))
		(void)printf("A guest of this node has the same number:\n");
	_cleanup_free_ char *comm = out_safe(out_str(reply, "comm"));
	bool waits = !strcmp(out_str(reply, "state"), "frozen");

	reasons = json_object_get(reply, "reasons");
	json_array_foreach(reasons, i, reason) waits |= !strcmp(out_str(reason, "reason"), "waits-memory");
	(void)printf("%lld (%s): home %s, %s on %s (%s)\n", (long long)pid, comm, out_str(reply, "home"),
		     waits ? "waits" : "computes", out_str(reply, "node"), out_str(reply, "state"));
	if (json_array_size(reasons) == 0 && !strcmp(out_str(reply, "state"), "away"))
		(void)printf("It moves on when its host is overloaded; \"godwit why %lld\" on %s compares the nodes.\n",
			     (long long)pid, out_str(reply, "node"));
	else if (json_array_size(reasons) == 0)
		(void)printf(!strcmp(out_str(reply, "state"), "moving") ? "It is being moved.\n"
									: "Nothing keeps it there.\n");
	else
		(void)printf("%s:\n", !strcmp(out_str(reply, "state"), "guest") ? "What this node knows"
				      : out_bool(reply, "movable")              ? "It could move, but"
										: "It cannot move, because");
	json_array_foreach(reasons, i, reason)
	{
		_cleanup_free_ char *sentence = out_safe(out_str(reason, "sentence"));

		(void)printf("  %-14s %s\n", out_str(reason, "reason"), sentence);
	}
	print_safety(reply);
	print_spill(json_object_get(reply, "spill"));
	print_last_home(reply);
	print_usage(json_object_get(reply, "usage"));
	print_calls(json_object_get(reply, "calls"));
	print_channels(json_object_get(reply, "channels"));
	return CLI_OK;
}
