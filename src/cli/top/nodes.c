/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The nodes on the screen of godwit top: a bar each, and the user's processes on it.
 * Must not: order nodes by load; people remember where they are.
 */
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include "base/say.h"
#include "cli/core/out.h"
#include "pen.h"

#define GROUPS 4 /* programs that are named in the row of a node, when not each process can be */

/* Who gets a row first, when there are not enough. */
enum rank { RANK_SELF, RANK_SILENT_MINE, RANK_SILENT, RANK_MINE, RANK_OTHER, RANK__MAX };

struct node_row {
	const json_t *node;
	bool mine; /* the user has processes there */
	bool shown;
};

int top_compare_nodes(const json_t *x, const json_t *y)
{
	if (out_bool(x, "self") != out_bool(y, "self"))
		return out_bool(x, "self") ? -1 : 1;
	return strverscmp(out_str(x, "name"), out_str(y, "name"));
}

static int compare_rows(const void *a, const void *b)
{
	return top_compare_nodes(((const struct node_row *)a)->node, ((const struct node_row *)b)->node);
}

/* What programs want, from the left; what passes the line is more than there is. */
static void draw_bar(struct pen *p, int y, int x, int w, double programs, double cpus)
{
	double part = cpus > 0 ? programs / cpus : 0;
	int halves = (int)(part * w * 2 + 0.5), over = part > 1 ? (int)ceil((part - 1) * w - 0.05) : 0, i;

	for (i = 0; i < w && 2 * i + 1 < halves + (halves % 2 == 0); i++)
		(void)pen_put(p, y, x + i, LOOK_DIM, 2 * i + 2 <= halves ? "\u2588" : "\u258c");
	(void)pen_put(p, y, x + w, LOOK_BOLD, "\u2502");
	for (i = 0; i < over && i < w / 3; i++)
		(void)pen_put(p, y, x + w + 1 + i, LOOK_BOLD, "\u2592");
}

static bool is_mine_on(const json_t *row, const char *node)
{
	return out_bool(row, "own") && !out_bool(row, "queued") && !strcmp(out_str(row, "node"), node);
}

/* "►xz←n1" for one that is on the node, "xz→n2" for one that has just left it; false: it is neither. */
static bool name_text(const struct pen *p, const json_t *row, const char *node, bool arguments, char *buf, size_t cap)
{
	const struct top_trace *trace = out_bool(row, "own") ? top_trace_of(p->t, row) : nullptr;
	char name[300], other[100];

	if (is_mine_on(row, node))
		(void)snprintf(buf, cap, "%s%s%s%s", pen_sign_of(row),
			       top_name(row, arguments && !trace, name, sizeof(name)), trace ? "\u2190" : "",
			       trace ? pen_node_name(p, trace->from, other, sizeof(other)) : "");
	else if (trace && !strcmp(trace->from, node))
		(void)snprintf(buf, cap, "%s\u2192%s", top_name(row, false, name, sizeof(name)),
			       pen_node_name(p, trace->to, other, sizeof(other)));
	else
		return false;
	return true;
}

static bool names_fit(const struct pen *p, int x, const char *node, bool arguments)
{
	const json_t *row;
	char text[420];
	size_t i;

	json_array_foreach(json_object_get(p->t->view, "processes"), i, row)
	{
		if (!is_mine_on(row, node) || !name_text(p, row, node, arguments, text, sizeof(text)))
			continue;
		x += top_width(text);
		if (x > p->s->w)
			return false;
		x += 1 + (p->s->w >= WIDE);
	}
	return true;
}

/* Those that are there, and behind them those that have left. */
static void draw_names(struct pen *p, int y, int x, const char *node, bool arguments)
{
	const json_t *row;
	char text[420];
	size_t i;

	for (int left = 0; left < 2; left++) {
		json_array_foreach(json_object_get(p->t->view, "processes"), i, row)
		{
			const struct top_trace *trace;

			if (is_mine_on(row, node) == left || !name_text(p, row, node, arguments, text, sizeof(text)))
				continue;
			trace = top_trace_of(p->t, row);
			if (trace)
				(left ? p->left : p->came)[trace - p->t->traces] = (struct pen_place){y, x};
			if (left || !trace || !top_in_flight(p->t, trace))
				(void)pen_put(p, y, x, left ? LOOK_DIM : trace ? LOOK_CAME : pen_look_of(row), text);
			x += top_width(text) + 1 + (p->s->w >= WIDE);
		}
	}
}

/* "►python3 ×14 ►xz", or if that does not fit, "►214 processes". */
static void draw_groups(struct pen *p, int y, int x, const char *node)
{
	struct {
		const json_t *row;
		unsigned count;
		char text[100];
	} groups[GROUPS + 1] = {{nullptr}};
	int n = 0, end = x - 1, k;
	const json_t *row;
	unsigned all = 0;
	size_t i;

	json_array_foreach(json_object_get(p->t->view, "processes"), i, row)
	{
		if (!is_mine_on(row, node))
			continue;
		for (k = 0; k < n && k < GROUPS; k++)
			if (pen_look_of(groups[k].row) == pen_look_of(row) &&
			    !strcmp(out_str(groups[k].row, "comm"), out_str(row, "comm")))
				break;
		n += k == n;
		groups[k].row = row;
		groups[k].count++;
		all++;
	}
	for (k = 0; k < n; k++) {
		(void)snprintf(groups[k].text, sizeof(groups[k].text),
			       groups[k].count > 1 ? "%s%.30s \u00d7%s" : "%s%.30s", pen_sign_of(groups[k].row),
			       out_str(groups[k].row, "comm"), say_count(groups[k].count).s);
		end += top_width(groups[k].text) + 1;
	}
	if (n > GROUPS || end > p->s->w) {
		(void)snprintf(groups[0].text, sizeof(groups[0].text), "%s%s%s", pen_sign_of(groups[0].row),
			       say_count(all).s, all > 1 && x + 16 <= p->s->w ? " processes" : "");
		n = 1;
	}
	for (k = 0; k < n; k++)
		x = pen_put(p, y, x, pen_look_of(groups[k].row), groups[k].text) + 1;
}

/* The user's processes on a node, as fully as there is room for. */
static void draw_mine(struct pen *p, int y, int x, const char *node)
{
	if (p->s->w >= WIDE && names_fit(p, x, node, true))
		draw_names(p, y, x, node, true);
	else if (names_fit(p, x, node, false))
		draw_names(p, y, x, node, false);
	else
		draw_groups(p, y, x, node);
}

/* On its way, straight over the rows between the two nodes. Where something stands, it is not seen. */
static void draw_flight(struct pen *p, const json_t *row, const struct top_trace *trace)
{
	struct pen_place a = p->left[trace - p->t->traces], b = p->came[trace - p->t->traces];
	int left_ms = (int)(p->t->flight_until_ms - p->t->now_ms), y, x, w;
	char name[300], text[310];

	(void)snprintf(text, sizeof(text), "\u25ba%s", top_name(row, false, name, sizeof(name)));
	y = b.y + (a.y - b.y) * left_ms / TOP_FLIGHT_MS;
	x = b.x + (a.x - b.x) * left_ms / TOP_FLIGHT_MS;
	w = top_width(text);
	if (!a.y || !b.y || y == a.y || y == b.y || x + w > p->s->w)
		return;
	for (int i = x - 1; i < x + w; i++)
		if (p->s->cells[y * p->s->w + i].c != ' ')
			return;
	(void)pen_put(p, y, x, LOOK_AWAY, text);
}

static void draw_flights(struct pen *p)
{
	const json_t *row;
	size_t i;

	if (p->t->now_ms >= p->t->flight_until_ms)
		return;
	json_array_foreach(json_object_get(p->t->view, "processes"), i, row)
	{
		const struct top_trace *trace = top_trace_of(p->t, row);

		if (trace && top_in_flight(p->t, trace))
			draw_flight(p, row, trace);
	}
}

struct node_layout {
	int bar, bar_w, wanted, free, mine; /* columns: where a bar begins, where figures end, where names begin */
};

static struct node_layout node_layout(const struct pen *p)
{
	struct node_layout l = {.bar_w = p->s->w >= WIDE ? 24 : p->s->w >= 80 ? 12 : 0};

	l.bar = p->node_w + 6;
	l.wanted = l.bar + l.bar_w + (l.bar_w ? 1 + l.bar_w / 3 : 0) + (p->s->w >= WIDE ? 20 : 9);
	l.free = l.wanted + (p->s->w >= WIDE ? 10 : 6);
	l.mine = l.free + 3;
	return l;
}

/* Where those that fly begin and end, unless their names stand there. */
static void note_places(struct pen *p, int y, int x, const char *node)
{
	for (size_t i = 0; i < TOP_TRACES; i++) {
		if (!strcmp(p->t->traces[i].from, node))
			p->left[i] = (struct pen_place){y, x};
		if (!strcmp(p->t->traces[i].to, node))
			p->came[i] = (struct pen_place){y, x};
	}
}

static void draw_node(struct pen *p, int y, const json_t *node)
{
	struct node_layout l = node_layout(p);
	const char *state = out_str(node, "state");
	bool up = !strcmp(state, "up") || !strcmp(state, "single") || !strcmp(state, "leaving"), wide = p->s->w >= WIDE;
	unsigned silent = (unsigned)out_num(node, "silent_s");
	uint64_t programs = (uint64_t)(out_num(node, "programs") * 1000 + 0.5),
		 cpus = (uint64_t)(out_num(node, "cpus") * 1000 + 0.5);
	char text[300], name[100];
	int x = pen_put(p, y, 0, LOOK_BOLD, pen_node_name(p, out_str(node, "name"), name, sizeof(name)));

	note_places(p, y, l.mine, out_str(node, "name"));
	if (out_bool(node, "self"))
		(void)pen_put(p, y, x + 1, LOOK_DIM, "here");
	if (silent || !up) {
		if (silent)
			(void)snprintf(text, sizeof(text), "! no answer for %s", say_seconds(silent).s);
		else
			(void)snprintf(text, sizeof(text), "! %s",
				       json_object_get(node, "why") ? out_str(node, "why")
				       : !strcmp(state, "unknown")  ? "not heard of yet"
								    : state);
		if (silent && l.bar + top_width(text) >= l.mine)
			(void)snprintf(text, sizeof(text), "! silent %s", say_seconds(silent).s);
		(void)pen_put_until(p, y, l.bar, l.mine - 1, LOOK_TROUBLE, text);
		draw_mine(p, y, l.mine, out_str(node, "name"));
		return;
	}
	if (l.bar_w)
		draw_bar(p, y, l.bar, l.bar_w, out_num(node, "programs"), out_num(node, "cpus"));
	(void)snprintf(text, sizeof(text), wide ? "%s for %s" : "%s/%s", say_milli(programs).s, say_milli(cpus).s);
	pen_put_right(p, y, l.wanted, programs > cpus ? LOOK_BOLD : LOOK_PLAIN, text);
	pen_put_right(p, y, l.free, LOOK_PLAIN,
		      wide ? say_bytes((uint64_t)out_num(node, "free")).s
			   : say_bytes_short((uint64_t)out_num(node, "free")).s);
	draw_mine(p, y, l.mine, out_str(node, "name"));
}

static bool is_silent(const json_t *node)
{
	return strcmp(out_str(node, "state"), "up") != 0 || out_num(node, "silent_s") > 0;
}

/* "and 51 more: 40 with room, 9 full, 2 silent; yours are on 12 of them" */
static void draw_more_nodes(struct pen *p, int y, const struct node_row *rows, size_t n)
{
	size_t room = 0, full = 0, silent = 0, mine = 0;
	char text[200];
	int len;

	for (size_t i = 0; i < n; i++) {
		const json_t *node = rows[i].node;

		if (rows[i].shown)
			continue;
		mine += rows[i].mine;
		if (is_silent(node))
			silent++;
		else if (out_num(node, "programs") + fmin(0.5, out_num(node, "cpus") / 2) <= out_num(node, "cpus"))
			room++;
		else
			full++;
	}
	len = snprintf(text, sizeof(text), "and %zu more: %zu with room", room + full + silent, room);
	if (full)
		len += snprintf(text + len, sizeof(text) - (size_t)len, ", %zu full", full);
	if (silent)
		len += snprintf(text + len, sizeof(text) - (size_t)len, ", %zu silent", silent);
	if (mine)
		(void)snprintf(text + len, sizeof(text) - (size_t)len, "; yours are on %zu of them", mine);
	pen_words(p, y, 0, LOOK_DIM, text);
}

static enum rank rank_of(const struct node_row *row)
{
	if (out_bool(row->node, "self"))
		return RANK_SELF;
	if (is_silent(row->node))
		return row->mine ? RANK_SILENT_MINE : RANK_SILENT;
	return row->mine ? RANK_MINE : RANK_OTHER;
}

static void choose_rows(const struct top *t, struct node_row *rows, size_t n, size_t room)
{
	json_t *used = json_object();
	const json_t *p;
	size_t i;

	json_array_foreach(json_object_get(t->view, "processes"), i, p)
	{
		if (out_bool(p, "own"))
			(void)json_object_set_new(used, out_str(p, "node"), json_true());
	}
	for (i = 0; i < n; i++)
		rows[i].mine = json_object_get(used, out_str(rows[i].node, "name"));
	json_decref(used);
	for (enum rank rank = RANK_SELF; rank < RANK__MAX; rank++) {
		for (i = 0; i < n && room; i++) {
			if (rank_of(&rows[i]) != rank)
				continue;
			rows[i].shown = true;
			room--;
		}
	}
}

int top_draw_nodes(struct pen *p, int y, int most)
{
	const json_t *list = json_object_get(p->t->view, "nodes"), *node;
	size_t n = json_array_size(list), i, shown = 0, from = p->t->on_nodes ? p->t->first_node : 0;
	struct node_row *rows = calloc(n + 1, sizeof(*rows));
	struct node_layout l = node_layout(p);

	if (!rows)
		return y;
	json_array_foreach(list, i, node) rows[i].node = node;
	qsort(rows, n, sizeof(*rows), compare_rows);
	(void)pen_put(p, y, 0, p->t->on_nodes ? LOOK_CHOSEN : LOOK_DIM, "NODE");
	if (l.bar_w)
		(void)pen_put(p, y, l.bar, LOOK_DIM,
			      p->s->w >= WIDE ? "PROCESSORS WANTED       \u2502 more than it has: all wait"
					      : "PROCESSORS WANTED");
	pen_put_right(p, y, l.free, LOOK_DIM, "FREE");
	(void)pen_put(p, y, l.mine, LOOK_DIM, "YOUR PROCESSES");
	if (p->t->on_nodes)
		p->s->cursor = y + 1;
	y++;
	if (from + (size_t)most > n)
		p->t->first_node = from = n > (size_t)most ? n - (size_t)most : 0;
	if (n <= (size_t)most || p->t->on_nodes) {
		for (i = from; i < n && shown < (size_t)most; i++, shown++)
			draw_node(p, y++, rows[i].node);
	} else {
		choose_rows(p->t, rows, n, (size_t)most - 1);
		for (i = 0; i < n; i++)
			if (rows[i].shown)
				draw_node(p, y++, rows[i].node);
		draw_more_nodes(p, y++, rows, n);
	}
	free(rows);
	draw_flights(p);
	return y;
}
