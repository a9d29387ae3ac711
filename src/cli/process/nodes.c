/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit nodes: the cluster as this node's daemon knows it, and who does not answer it now.
 * Must not: make old figures look new (AGE).
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "wire/reasons.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/out.h"
#include "cli/top/top.h"

static const struct out_column columns[] = {{"NODE"},       {"STATE"},     {"CPUS", true}, {"SPEED", true},
					    {"LOAD", true}, {"MEM", true}, {"FREE", true}, {"GUESTS", true},
					    {"AGE", true},  {"VERSION"}};

static void age_text(char *buf, size_t cap, const json_t *n)
{
	double s = out_num(n, "age_ms") / 1000;

	if (s < 0)
		(void)snprintf(buf, cap, "-");
	else if (s < 1)
		(void)snprintf(buf, cap, "now");
	else if (s < 120)
		(void)snprintf(buf, cap, "%.0f s", s);
	else
		(void)snprintf(buf, cap, s < 7200 ? "%.0f min" : "%.0f h", s < 7200 ? s / 60 : s / 3600);
}

/* On a terminal there is no place for a column that says the same everywhere. */
static size_t columns_for(const json_t *nodes)
{
	const char *first = out_str(json_array_get(nodes, 0), "version");
	const json_t *n;
	size_t i;

	json_array_foreach(nodes, i, n) if (strcmp(out_str(n, "version"), first) != 0) return ARRAY_SIZE(columns);
	return ARRAY_SIZE(columns) - (out_width(stdout) > 0);
}

static void add_row(struct out_table *t, const json_t *n)
{
	char state[64], cpus[24], speed[24], load[24], mem[24], spare[24], guests[24], age[24];
	const char *word = out_str(n, "state");
	bool lost = !strcmp(word, "unreachable") || !strcmp(word, "dead"); /* what it gave and took last says nothing */

	(void)snprintf(state, sizeof(state), "%s%s%s%s%s",
		       json_is_false(json_object_get(n, "reachable")) ? "sends only" : word,
		       !lost && out_bool(n, "stay") ? ",stay" : "", !lost && out_bool(n, "blocked") ? ",blocked" : "",
		       out_is_foreign(n) ? "," : "", out_is_foreign(n) ? out_str(n, "kind") : "");
	(void)snprintf(cpus, sizeof(cpus), "%.4g", out_num(n, "cpus"));
	(void)snprintf(speed, sizeof(speed), "%.0f", out_num(n, "speed"));
	(void)snprintf(load, sizeof(load), "%.2f", out_wanting(n));
	age_text(age, sizeof(age), n);
	(void)snprintf(guests, sizeof(guests), "%.0f", out_num(n, "guests"));
	out_row(t, (const char *const[]){
		       out_str(n, "name"), state, cpus, speed, load, out_size(mem, sizeof(mem), out_num(n, "memory")),
		       out_size(spare, sizeof(spare), out_num(n, "free")), guests, age, out_str(n, "version")});
}

/* Many of these sentences begin with the node's name by themselves. */
static void say_why(const json_t *n)
{
	_cleanup_free_ char *why = out_safe(out_str(n, "why"));
	const char *name = out_str(n, "name");
	size_t len = strlen(name);

	if (!why || !*why || !strcmp(why, "-"))
		return;
	if (!strncmp(why, name, len) && why[len] == ' ')
		(void)fprintf(stderr, "%s\n", why);
	else
		(void)fprintf(stderr, "%s: %s\n", name, why);
}

/* Of a node that seemed well until it was asked, only the view of the cluster knows. */
static void say_missing(const json_t *view, const json_t *n)
{
	const json_t *m;
	size_t i;

	json_array_foreach(json_object_get(view, "missing"), i, m)
	{
		if (strcmp(out_str(m, "node"), out_str(n, "name")) != 0)
			continue;
		_cleanup_free_ char *sentence = out_safe(out_str(m, "sentence"));

		(void)fprintf(stderr, "%s\n", sentence ? sentence : out_str(m, "node"));
	}
}

static int compare(const void *a, const void *b)
{
	return top_compare_nodes(*(const json_t *const *)a, *(const json_t *const *)b);
}

int verb_nodes(struct cli *cx)
{
	_cleanup_(out_table_release) struct out_table t = {.columns = columns, .n = ARRAY_SIZE(columns)};
	_cleanup_json_ json_t *view = nullptr, *reply = nullptr;
	_cleanup_free_ const json_t **sorted = nullptr;
	bool json = cli_given(cx, "json");
	struct err e = {0};
	const json_t *list;
	size_t i, n;

	/* The view may be a second old, so the rows are asked for after it. A daemon whose name service hangs has none.
	 */
	if ((!json && client_ask(cx->at, "Cluster", nullptr, 5, &view, &e) < 0 && e.reason != REASON_BUSY) ||
	    client_ask(cx->at, "Nodes", nullptr, 5, &reply, &e) < 0)
		return cli_fail(&e);
	if (json) {
		out_json(reply);
		return CLI_OK;
	}
	list = json_object_get(reply, "nodes");
	n = json_array_size(list);
	sorted = calloc(n + 1, sizeof(*sorted));
	if (!sorted) {
		(void)err_set(&e, -ENOMEM, "out of memory");
		return cli_fail(&e);
	}
	for (i = 0; i < n; i++)
		sorted[i] = json_array_get(list, i);
	qsort(sorted, n, sizeof(*sorted), compare);
	t.n = columns_for(list);
	for (i = 0; i < n; i++)
		add_row(&t, sorted[i]);
	out_table_print(&t, stdout);
	for (i = 0; i < n; i++) {
		if (json_object_get(sorted[i], "why"))
			say_why(sorted[i]);
		else
			say_missing(view, sorted[i]);
	}
	return CLI_OK;
}
