/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The processes that godwit top shows: which, in what order, and which one is chosen.
 * Promise: the choice stays with its process, wherever that stands in the list. Must not: draw.
 */
#include <stdlib.h>
#include <string.h>
#include "cli/core/out.h"
#include "top.h"

#define TRACE_MS 5000

const char *const top_sort_names[SORT__MAX] = {"waits", "CPU", "memory", "pid", "name", "place"};

struct top_id top_id_of(const json_t *p)
{
	struct top_id id = {.pid = (int64_t)out_num(p, "pid"), .start = (int64_t)out_num(p, "start")};

	(void)snprintf(id.home, sizeof(id.home), "%s", out_str(p, "home"));
	return id;
}

static bool same(const struct top_id *a, const struct top_id *b)
{
	return a->pid == b->pid && a->start == b->start && !strcmp(a->home, b->home);
}

bool top_is_away(const json_t *p)
{
	return strcmp(out_str(p, "home"), out_str(p, "node")) != 0;
}

bool top_is_lost(const json_t *p)
{
	return json_object_get(p, "event");
}

bool top_is_slow(const json_t *p)
{
	return out_bool(p, "slow");
}

static bool is_moving(const json_t *p)
{
	return !strcmp(out_str(p, "state"), "moving");
}

const char *top_name(const json_t *p, bool arguments, char *buf, size_t cap)
{
	bool event = !json_object_get(p, "comm"); /* which has the command only */
	const char *command = out_str(p, arguments || event ? "command" : "comm");
	const char *end, *slash, *s;
	size_t n = 0;

	command = *command ? command : out_str(p, "comm");
	end = command + strcspn(command, " ");
	for (s = slash = command; *command != '[' && s < end; s++)
		slash = *s == '/' ? s + 1 : slash;
	for (s = slash; *s && n + 3 < cap; s++) {
		unsigned char c = (unsigned char)*s;

		if (c == 0x1b)
			buf[n++] = '^';
		buf[n++] = c == 0x1b ? '[' : c == '\n' || c == '\t' ? ' ' : c < ' ' || c == 0x7f ? '?' : (char)c;
		if (c == 0xc2 && (unsigned char)s[1] >= 0x80 && (unsigned char)s[1] < 0xa0) { /* controls in UTF-8 */
			buf[n - 1] = '?';
			s++;
		}
	}
	buf[n] = '\0';
	if (!arguments && event)
		buf[strcspn(buf, " ")] = '\0';
	return buf;
}

const struct top_trace *top_trace_of(const struct top *t, const json_t *p)
{
	struct top_id id = top_id_of(p);

	for (size_t i = 0; i < TOP_TRACES; i++)
		if (t->traces[i].until_ms > t->now_ms && same(&t->traces[i].id, &id))
			return &t->traces[i];
	return nullptr;
}

/* ---- what has moved ---------------------------------------------------------------------------------------------- */

static int compare_ids(const void *a, const void *b)
{
	const json_t *p = ((const struct top_row *)a)->p, *q = ((const struct top_row *)b)->p;
	double d = out_num(p, "pid") - out_num(q, "pid");

	return d < 0 ? -1 : d > 0 ? 1 : strcmp(out_str(p, "home"), out_str(q, "home"));
}

static struct top_row *sorted_ids(const json_t *list, size_t *ret_n)
{
	struct top_row *rows = calloc(json_array_size(list) + 1, sizeof(*rows));
	const json_t *p;
	size_t i;

	*ret_n = rows ? json_array_size(list) : 0;
	if (!rows)
		return nullptr;
	json_array_foreach(list, i, p) rows[i].p = p;
	qsort(rows, *ret_n, sizeof(*rows), compare_ids);
	return rows;
}

static void trace(struct top *t, const json_t *before, const json_t *p)
{
	struct top_trace *oldest = t->traces;

	for (size_t i = 1; i < TOP_TRACES; i++)
		oldest = t->traces[i].until_ms < oldest->until_ms ? &t->traces[i] : oldest;
	*oldest = (struct top_trace){.id = top_id_of(p), .until_ms = t->now_ms + TRACE_MS};
	(void)snprintf(oldest->from, sizeof(oldest->from), "%s", out_str(before, "node"));
	(void)snprintf(oldest->to, sizeof(oldest->to), "%s", out_str(p, "node"));
}

/* So many at once can be followed with the eyes. */
#define FLIGHTS 3

static void let_fly(struct top *t, size_t moved)
{
	if (!moved)
		return;
	t->flight_until_ms = !t->still && moved <= FLIGHTS ? t->now_ms + TOP_FLIGHT_MS : 0;
	for (size_t i = 0; i < TOP_TRACES; i++)
		t->traces[i].flies = t->traces[i].until_ms == t->now_ms + TRACE_MS;
}

bool top_in_flight(const struct top *t, const struct top_trace *trace)
{
	return trace->flies && t->now_ms < t->flight_until_ms;
}

static int compare_keys(const void *a, const void *b)
{
	double d = ((const struct top_row *)a)->key - ((const struct top_row *)b)->key;

	return d < 0 ? -1 : d > 0 ? 1 : compare_ids(a, b);
}

/* Who arrives last stands last: people remember where things are. */
static void order_by_arrival(json_t *view, struct top_row *rows, size_t n)
{
	json_t *list = json_array();

	qsort(rows, n, sizeof(*rows), compare_keys);
	for (size_t i = 0; i < n; i++)
		(void)json_array_append(list, (json_t *)rows[i].p);
	(void)json_object_set_new(view, "processes", list);
}

/* Adds to each process what takes two views to know: "slow", and "came", which stays the same while it is there. */
static void note_moves(struct top *t, json_t *new)
{
	const json_t *list = json_object_get(new, "processes");
	_cleanup_free_ struct top_row *old = nullptr, *rows = calloc(json_array_size(list) + 1, sizeof(*rows));
	size_t n, i, moved = 0;
	json_t *p;

	if (!rows)
		return;
	old = sorted_ids(json_object_get(t->view, "processes"), &n);
	json_array_foreach(list, i, p)
	{
		const struct top_row *found;

		rows[i] = (struct top_row){.p = p, .key = out_num(new, "time") - out_num(p, "there_s")};
		found = n ? bsearch(&rows[i], old, n, sizeof(*old), compare_ids) : nullptr;
		if (found && is_moving(found->p) && is_moving(p))
			(void)json_object_set_new(p, "slow", json_true());
		if (found && !strcmp(out_str(found->p, "node"), out_str(p, "node"))) {
			rows[i].key = out_num(found->p, "came");
		} else if (found) {
			rows[i].key = out_num(new, "time");
			trace(t, found->p, p);
			moved++;
		}
		(void)json_object_set_new(p, "came", json_real(rows[i].key));
	}
	let_fly(t, moved);
	order_by_arrival(new, rows, i);
}

/* ---- order ------------------------------------------------------------------------------------------------------- */

static bool wanted(const struct top *t, const json_t *p)
{
	char pid[24], name[300];
	const json_t *there = json_object_get(p, "why_there");

	if (!*t->filter)
		return true;
	(void)snprintf(pid, sizeof(pid), "%.0f", out_num(p, "pid"));
	return strcasestr(top_name(p, true, name, sizeof(name)), t->filter) || strstr(pid, t->filter) ||
	       strcasestr(out_str(p, "node"), t->filter) || strcasestr(out_str(p, "home"), t->filter) ||
	       strcasestr(out_str(p, "user"), t->filter) || strcasestr(out_str(there, "short"), t->filter);
}

static int compare_rows(const void *a, const void *b, void *arg)
{
	const struct top_row *x = a, *y = b;
	const struct top *t = arg;
	int r = x->key > y->key ? -1 : x->key < y->key;

	if (top_is_lost(x->p) != top_is_lost(y->p))
		return top_is_lost(x->p) ? -1 : 1;
	if (t->sort == SORT_NAME)
		r = strcasecmp(out_str(x->p, "comm"), out_str(y->p, "comm"));
	else if (t->sort == SORT_PLACE)
		r = strverscmp(out_str(x->p, "node"), out_str(y->p, "node"));
	if (r)
		return t->reverse ? -r : r;
	return compare_ids(a, b);
}

static double key_of(const struct top *t, const json_t *p)
{
	double cpu = out_num(p, "cpu");

	switch (t->sort) {
	case SORT_WAITS: /* in steps, so that rows do not dance */
		return (double)(int)(out_num(p, "waits") * 10) * 1e6 + (double)(int)(cpu * 4);
	case SORT_CPU:
		return cpu;
	case SORT_MEMORY:
		return out_num(p, "memory");
	case SORT_PID:
		return -out_num(p, "pid");
	case SORT_NAME:
	case SORT_PLACE:
	case SORT__MAX:
		break;
	}
	return 0;
}

/* While rows rest, each stays where it was; new ones come last. */
static void keep_order(struct top *t, const struct top_id *old, size_t n_old)
{
	for (size_t i = 0; i < t->n_rows; i++) {
		struct top_id id = top_id_of(t->rows[i].p);
		size_t k;

		for (k = 0; k < n_old && !same(&old[k], &id); k++)
			;
		t->rows[i].key = -(double)k;
	}
}

static void fill(struct top *t)
{
	const json_t *list = json_object_get(t->view, "processes"), *lost = json_object_get(t->view, "lost");
	size_t living = json_array_size(list), n = living + json_array_size(lost);

	t->n_rows = 0;
	if (n > t->cap) {
		struct top_row *more = reallocarray(t->rows, n, sizeof(*more));

		if (!more)
			return;
		t->rows = more;
		t->cap = n;
	}
	for (size_t i = 0; i < n; i++) {
		const json_t *p = i < living ? json_array_get(list, i) : json_array_get(lost, i - living);

		if (wanted(t, p))
			t->rows[t->n_rows++] = (struct top_row){.p = p, .key = key_of(t, p), .order = i};
	}
}

void top_sort(struct top *t)
{
	fill(t);
	if (t->n_rows)
		qsort_r(t->rows, t->n_rows, sizeof(*t->rows), compare_rows, t);
}

void top_take(struct top *t, json_t *view)
{
	bool rest = t->now_ms < t->rest_until_ms && t->n_rows <= 500;
	size_t n = rest ? t->n_rows : 0;
	struct top_id *old = n ? calloc(n, sizeof(*old)) : nullptr;
	struct top by_key = {.sort = SORT_CPU};

	for (size_t i = 0; old && i < n; i++)
		old[i] = top_id_of(t->rows[i].p);
	note_moves(t, view);
	json_decref(t->view);
	t->view = view;
	top_note_loads(t);
	t->lost[0] = '\0';
	top_sort(t);
	if (old) {
		keep_order(t, old, n);
		qsort_r(t->rows, t->n_rows, sizeof(*t->rows), compare_rows, &by_key);
	}
	free(old);
}

void top_release(struct top *t)
{
	json_decref(t->view);
	json_decref(t->events);
	json_decref(t->loads);
	free(t->rows);
	free(t->text);
	*t = (struct top){.n_rows = 0};
}

/* ---- the choice -------------------------------------------------------------------------------------------------- */

ssize_t top_chosen_row(const struct top *t)
{
	for (size_t i = 0; t->chosen.pid && i < t->n_rows; i++) {
		struct top_id id = top_id_of(t->rows[i].p);

		if (same(&id, &t->chosen))
			return (ssize_t)i;
	}
	return -1;
}

const json_t *top_chosen(const struct top *t)
{
	ssize_t i = top_chosen_row(t);

	return i < 0 ? nullptr : t->rows[i].p;
}

void top_choose(struct top *t, ssize_t row)
{
	if (!t->n_rows)
		return;
	row = row < 0 ? 0 : (size_t)row >= t->n_rows ? (ssize_t)t->n_rows - 1 : row;
	t->chosen = top_id_of(t->rows[row].p);
}
