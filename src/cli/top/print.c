/* SPDX-License-Identifier: GPL-2.0-or-later */
/* godwit top for pipes and screen readers: lines, never a screen. Must not: repeat what has not changed. */
#include <stdlib.h>
#include <string.h>
#include "base/say.h"
#include "cli/core/out.h"
#include "top.h"

static void line(FILE *f, const char *head, const char *text, const char *more)
{
	_cleanup_free_ char *first = out_safe(text), *second = out_safe(more);

	if (first && second)
		(void)fprintf(f, "%-8s %s%s%s\n", head, first, *second ? " " : "", second);
}

void top_answers(const struct top *t, FILE *f)
{
	const json_t *a;
	size_t i;

	json_array_foreach(json_object_get(t->view, "answers"), i, a)
	    line(f, out_str(a, "short"), out_str(a, "text"), out_str(a, "more"));
	json_array_foreach(json_object_get(t->view, "missing"), i, a) line(f, "Missing", out_str(a, "sentence"), "");
}

static int compare(const void *a, const void *b)
{
	return top_compare_nodes(*(const json_t *const *)a, *(const json_t *const *)b);
}

void top_print_nodes(const struct top *t, FILE *f)
{
	static const struct out_column columns[] = {
	    {"NODE"}, {"STATE"}, {"WANTED", true}, {"PROCESSORS", true}, {"FREE", true}};
	_cleanup_(out_table_release) struct out_table table = {.columns = columns, .n = ARRAY_SIZE(columns)};
	const json_t *list = json_object_get(t->view, "nodes"), *n;
	size_t count = json_array_size(list), i;
	const json_t **sorted = calloc(count + 1, sizeof(*sorted));

	json_array_foreach(list, i, n) if (sorted) sorted[i] = n;
	if (sorted)
		qsort(sorted, count, sizeof(*sorted), compare);
	for (i = 0; sorted && i < count; i++) {
		n = sorted[i];
		struct said wanted = say_milli((uint64_t)(out_num(n, "programs") * 1000)),
			    cpus = say_milli((uint64_t)(out_num(n, "cpus") * 1000 + 0.5)),
			    free = say_bytes((uint64_t)out_num(n, "free"));
		bool silent = out_num(n, "silent_s") > 0;

		out_row(&table, (const char *const[]){out_str(n, "name"), out_str(n, "state"), silent ? "-" : wanted.s,
						      cpus.s, silent ? "-" : free.s});
	}
	free(sorted);
	out_table_print(&table, f);
}

void top_print_processes(const struct top *t, FILE *f)
{
	static const struct out_column columns[] = {{"PID", true},   {"HOME"},      {"NODE"},      {"CPU", true},
						    {"WAITS", true}, {"MEM", true}, {"WHY THERE"}, {"PROCESS"}};
	static const struct out_column of_all[] = {{"PID", true}, {"USER"},      {"HOME"},
						   {"NODE"},      {"CPU", true}, {"WAITS", true},
						   {"MEM", true}, {"WHY THERE"}, {"PROCESS"}};
	_cleanup_(out_table_release) struct out_table table = {.columns = t->all ? of_all : columns,
							       .n = ARRAY_SIZE(columns) + t->all};
	char pid[24], cpu[24], name[300];

	for (size_t i = 0; i < t->n_rows; i++) {
		const json_t *p = t->rows[i].p, *waits = json_object_get(p, "waits");
		struct said w = say_percent((uint32_t)(json_number_value(waits) * 1000)),
			    mem = say_bytes((uint64_t)out_num(p, "memory"));
		bool known = !top_is_lost(p) && !out_bool(p, "silent");
		const char *why = top_is_lost(p) ? "lost" : out_str(json_object_get(p, "why_there"), "short");

		(void)snprintf(pid, sizeof(pid), "%.0f", out_num(p, "pid"));
		(void)snprintf(cpu, sizeof(cpu), "%.2f", out_num(p, "cpu"));
		const char *cells[] = {pid,
				       t->all ? out_str(p, "user") : pid,
				       out_str(p, "home"),
				       out_str(p, "node"),
				       known ? cpu : "-",
				       known && json_is_number(waits) ? w.s : "-",
				       known ? mem.s : "-",
				       why,
				       top_name(p, true, name, sizeof(name))};

		out_row(&table, cells + !t->all);
	}
	out_table_print(&table, f);
}
