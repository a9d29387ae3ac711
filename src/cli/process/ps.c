/* SPDX-License-Identifier: GPL-2.0-or-later */
/* godwit ps: the processes of this node that matter to Godwit. Must not: hide a row that the daemon gives. */
#include <stdlib.h>
#include <string.h>
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/events.h"
#include "cli/core/out.h"

static const struct {
	struct out_column c;
	bool always; /* on a terminal too, when it is the same in all rows */
} columns[] = {{{"PID", true}, true},    {{"USER"}, false},          {{"HOME"}, false},     {{"NODE"}, true},
	       {{"STATE"}, false},       {{"SAFE"}, false},          {{"CPU", true}, true}, {{"MEM", true}, true},
	       {{"MOVES", true}, false}, {{"CALLS/s", true}, false}, {{"REASON"}, false},   {{"COMMAND"}, true}};

#define COLUMNS ARRAY_SIZE(columns)
enum { HOME = 2, STATE = 4, SAFE = 5 }; /* of them */

struct row {
	char pid[24], cpu[24], mem[24], moves[24], calls[24];
	const char *cells[COLUMNS];
};

static void fill(struct row *r, const json_t *p)
{
	const char *command = out_str(p, "command"), *reason = out_str(p, "reason");

	if (out_width(stdout) == 0 && out_bool(p, "safe") && !strcmp(reason, "-"))
		reason = "safe";
	(void)snprintf(r->pid, sizeof(r->pid), "%.0f", out_num(p, "pid"));
	(void)snprintf(r->cpu, sizeof(r->cpu), "%.2f", out_num(p, "cpu"));
	(void)snprintf(r->moves, sizeof(r->moves), "%.0f", out_num(p, "moves"));
	(void)snprintf(r->calls, sizeof(r->calls), "%.0f", out_num(p, "calls_per_s"));
	memcpy(r->cells,
	       (const char *const[COLUMNS]){
		   r->pid, out_str(p, "user"), out_str(p, "home"), out_str(p, "node"), out_str(p, "state"),
		   out_yes_no(p, "safe"), r->cpu, out_size(r->mem, sizeof(r->mem), out_num(p, "memory")), r->moves,
		   r->calls, out_bool(p, "pinned") ? "pinned" : reason, *command ? command : out_str(p, "comm")},
	       sizeof(r->cells));
}

/* People see what tells processes apart, so that the command has room; a script gets the columns of version 0.1.0. */
static void choose(const struct row *rows, size_t n, bool *shown)
{
	for (size_t c = 0; c < COLUMNS; c++) {
		bool empty = true, equal = n > 1;

		for (size_t i = 0; i < n; i++) {
			/* NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): fill() has set each cell */
			empty &= !strcmp(rows[i].cells[c], "-") || !strcmp(rows[i].cells[c], "0");
			equal &= !strcmp(rows[i].cells[c], rows[0].cells[c]);
		}
		shown[c] = out_width(stdout) == 0 || columns[c].always || !(empty || equal);
	}
	shown[SAFE] = false;
	for (size_t i = 0; i < n; i++) {
		shown[HOME] |= !strcmp(rows[i].cells[STATE], "guest"); /* else guests look like programs of this node */
		shown[SAFE] |= out_width(stdout) && strcmp(rows[i].cells[SAFE], "-") != 0;
	}
}

static size_t print(const json_t *list)
{
	struct out_column heads[COLUMNS];
	_cleanup_(out_table_release) struct out_table t = {.columns = heads};
	size_t n = json_array_size(list), i;
	_cleanup_free_ struct row *rows = calloc(n + 1, sizeof(*rows));
	bool shown[COLUMNS];
	const json_t *p;

	if (!rows)
		return 0;
	json_array_foreach(list, i, p) fill(&rows[i], p);
	choose(rows, n, shown);
	for (size_t c = 0; c < COLUMNS; c++)
		if (shown[c])
			heads[t.n++] = columns[c].c;
	for (i = 0; i < n; i++) {
		const char *cells[COLUMNS];
		size_t k = 0;

		for (size_t c = 0; c < COLUMNS; c++)
			if (shown[c])
				cells[k++] = rows[i].cells[c];
		out_row(&t, cells);
	}
	out_table_print(&t, stdout);
	return n;
}

/* Since when a host is silent, and until when its process waits. */
static void tell_unreachable(const json_t *list)
{
	const json_t *p;
	size_t i;

	json_array_foreach(list, i, p)
	{
		_cleanup_free_ char *why = out_safe(out_str(p, "why"));

		if (!strcmp(out_str(p, "reason"), "unreachable"))
			(void)fprintf(stderr, "%.0f: %s\n", out_num(p, "pid"), why ? why : "");
	}
}

static const struct out_column ended_columns[] = {{"PID", true},   {"USER"}, {"ENDED"}, {"RAN", true}, {"CPU", true},
						  {"MOVES", true}, {"NODE"}, {"HOW"},   {"COMMAND"}};

static void add_ended(struct out_table *t, const json_t *e)
{
	char pid[24], at[32], ran[40], cpu[40], moves[24], how[24];
	double used = 0;
	const char *node;
	const json_t *us;

	json_object_foreach((json_t *)json_object_get(e, "used"), node, us) used += json_number_value(us);
	(void)snprintf(pid, sizeof(pid), "%.0f", out_num(e, "pid"));
	(void)snprintf(moves, sizeof(moves), "%.0f", out_num(e, "moves"));
	out_row(t, (const char *const[]){pid, out_str(e, "user"), event_time(at, sizeof(at), out_num(e, "time_us")),
					 event_span(ran, sizeof(ran), out_num(e, "time_us") - out_num(e, "begun_us")),
					 event_span(cpu, sizeof(cpu), used), moves, out_str(e, "node"),
					 event_end(how, sizeof(how), e), out_str(e, "command")});
}

/* Those of the history, the newest last. */
static int ps_ended(struct cli *cx)
{
	_cleanup_(out_table_release) struct out_table t = {.columns = ended_columns, .n = ARRAY_SIZE(ended_columns)};
	_cleanup_json_ json_t *reply = nullptr;
	struct err e = {0};
	const json_t *event;
	size_t i;

	if (client_ask(cx->at, "History", json_pack("{s:b}", "ended", 1), 5, &reply, &e) < 0)
		return cli_fail(&e);
	if (cli_given(cx, "json")) {
		out_json(reply);
		return CLI_OK;
	}
	json_array_foreach(json_object_get(reply, "events"), i, event) add_ended(&t, event);
	out_table_print(&t, stdout);
	if (t.rows == 0)
		(void)fprintf(stderr, "no program of yours that godwit run began here has ended\n");
	return CLI_OK;
}

int verb_ps(struct cli *cx)
{
	bool cluster = cli_given(cx, "cluster");
	_cleanup_json_ json_t *reply = nullptr;
	struct err e = {0};
	const json_t *missing;
	size_t i;

	if (cli_given(cx, "ended") && cluster)
		(void)fprintf(stderr,
			      "godwit: --ended shows only what was started on this node, also with --cluster\n");
	if (cli_given(cx, "ended"))
		return ps_ended(cx);
	if (client_ask(cx->at, cluster ? "Cluster" : "Processes", json_pack("{s:b}", "all", (int)cli_given(cx, "all")),
		       5, &reply, &e) < 0)
		return cli_fail(&e);
	if (cli_given(cx, "json")) {
		out_json(reply);
		return CLI_OK;
	}
	if (print(json_object_get(reply, "processes")) == 0 && !json_array_size(json_object_get(reply, "missing")))
		(void)fprintf(stderr,
			      cluster ? "none of your processes is under Godwit\n"
				      : "nothing was started with godwit run here; godwit ps --all lists what could be "
					"moved by hand\n");
	tell_unreachable(json_object_get(reply, "processes"));
	json_array_foreach(json_object_get(reply, "missing"), i, missing)(void)
	    fprintf(stderr, "godwit: not all is shown: %s\n", out_str(missing, "sentence"));
	return CLI_OK;
}
