/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The processes on the screen of godwit top, and two lines about the chosen one.
 * What a narrow terminal has no room for goes in the order of the table `columns`; where a process is and why it is
 * there stay longest.
 */
#include <string.h>
#include "base/say.h"
#include "cli/core/out.h"
#include "cli/core/reason.h"
#include "pen.h"

/* ---- processes --------------------------------------------------------------------------------------------------- */

enum column {
	COL_PID,
	COL_USER,
	COL_NAME,
	COL_HOME,
	COL_NODE,
	COL_WHERE,
	COL_CPU,
	COL_WAITS,
	COL_MEM,
	COL_CALLS,
	COL_AWAY,
	COL_SAFE,
	COL_WHY,
	COL__MAX
};

static const struct {
	const char *heading;
	int width, from; /* from: columns of the terminal from which on it is there */
	bool right;
} columns[COL__MAX] = {
    [COL_PID] = {"PID", 7, 60, true},        [COL_USER] = {"USER", 8, 60, false},
    [COL_NAME] = {"PROCESS", 12, 0, false},  [COL_HOME] = {"HOME", 4, WIDE, false},
    [COL_NODE] = {"NODE", 4, WIDE, false},   [COL_WHERE] = {"WHERE", 6, 0, false},
    [COL_CPU] = {"CPU", 5, 50, true},        [COL_WAITS] = {"WAITS", 7, 60, true},
    [COL_MEM] = {"MEM", 6, 80, true},        [COL_CALLS] = {"CALLS/s", 8, WIDE, true},
    [COL_AWAY] = {"AWAY", 10, WIDE, true},   [COL_SAFE] = {"SAFE", 5, 80, true},
    [COL_WHY] = {"WHY THERE", 20, 0, false},
};

struct layout {
	int x[COL__MAX], w[COL__MAX]; /* w 0: it is not shown */
};

/* Where a process is: "n1" or "n1→n2". */
static void where_text(const struct pen *p, const json_t *row, char *buf, size_t cap)
{
	char home[100], node[100];

	(void)pen_node_name(p, out_str(row, "home"), home, sizeof(home));
	if (top_is_away(row))
		(void)snprintf(buf, cap, "%s\u2192%s", home,
			       pen_node_name(p, out_str(row, "node"), node, sizeof(node)));
	else
		(void)snprintf(buf, cap, "%s", home);
}

/* Leaves out the columns that would be the same in all rows. Those to sort by stay. */
static void drop_equal(const struct top *t, struct layout *l)
{
	bool users = false, homes = false, calls = false, away = false, safe = false;

	for (size_t i = 0; i < t->n_rows; i++) {
		const json_t *row = t->rows[i].p;

		users |= strcmp(out_str(row, "user"), out_str(t->view, "user")) != 0;
		homes |= strcmp(out_str(row, "home"), out_str(t->view, "self")) != 0;
		calls |= out_num(row, "calls_per_s") >= 1;
		away |= top_is_away(row);
		safe |= json_object_get(row, "safe") != nullptr;
	}
	l->w[COL_USER] *= users;
	l->w[COL_HOME] *= homes;
	l->w[COL_CALLS] *= calls;
	l->w[COL_AWAY] *= away;
	l->w[COL_SAFE] *= safe;
}

static struct layout lay_out(const struct pen *p)
{
	bool alone = json_array_size(json_object_get(p->t->view, "nodes")) < 2, wide = p->s->w >= WIDE;
	struct layout l = {.w = {0}};
	bool last_right = false;
	int x = 2, i, rest;
	char text[300];

	for (i = 0; i < COL__MAX; i++)
		l.w[i] = p->s->w >= columns[i].from ? columns[i].width : 0;
	if (!p->t->all)
		l.w[COL_USER] = 0;
	if (wide || alone)
		l.w[COL_WHERE] = 0;
	if (alone)
		l.w[COL_HOME] = l.w[COL_NODE] = l.w[COL_AWAY] = l.w[COL_CALLS] = 0;
	if (l.w[COL_HOME])
		l.w[COL_HOME] = l.w[COL_NODE] = p->node_w > 5 ? p->node_w : 5;
	drop_equal(p->t, &l);
	for (size_t r = 0; l.w[COL_WHERE] && r < p->t->n_rows && r < 1000; r++) {
		where_text(p, p->t->rows[r].p, text, sizeof(text));
		if (top_width(text) > l.w[COL_WHERE])
			l.w[COL_WHERE] = top_width(text);
	}
	if (wide) {
		l.w[COL_NAME] = 20;
		l.w[COL_MEM] = 8;
		l.w[COL_WHY] = 40;
	}
	for (rest = p->s->w - x, i = 0; i < COL__MAX; i++) {
		if (!l.w[i])
			continue;
		rest -= l.w[i] + (columns[i].right ? 0 : 2) + (!columns[i].right && last_right ? 2 : 0);
		last_right = columns[i].right;
	}
	rest += 2;
	last_right = false;
	if (rest > 0) {
		l.w[COL_NAME] += wide ? rest / 3 : rest;
		l.w[COL_WHY] += wide ? rest - rest / 3 : 0;
	} else { /* the reason is cut rather than left out */
		l.w[COL_WHY] += rest;
	}
	for (i = 0; i < COL__MAX; i++) {
		bool gap = l.w[i] > 0 && !columns[i].right && last_right;

		l.x[i] = x + (gap ? 2 : 0);
		x = l.w[i] > 0 ? l.x[i] + l.w[i] + (columns[i].right ? 0 : 2) : x;
		last_right = l.w[i] > 0 ? columns[i].right : last_right;
	}
	return l;
}

static void put_cell(struct pen *p, int y, const struct layout *l, enum column c, enum top_look look, const char *text)
{
	char buf[500];

	if (l->w[c] <= 0)
		return;
	(void)top_fit(text, l->w[c], c != COL_NAME, p->t->ascii, buf, sizeof(buf));
	if (columns[c].right)
		pen_put_right(p, y, l->x[c] + l->w[c], look, buf);
	else
		(void)pen_put_until(p, y, l->x[c], l->x[c] + l->w[c], look, buf);
}

static void draw_headings(struct pen *p, int y, const struct layout *l)
{
	const enum column of[SORT__MAX] = {COL_WAITS, COL_CPU,  COL_MEM,
					   COL_PID,   COL_NAME, l->w[COL_NODE] ? COL_NODE : COL_WHERE};
	const char *arrow = p->t->reverse ? "\u25b2" : "\u25bc";
	char text[120];

	for (int i = 0; i < SORT__MAX; i++) {
		int x = l->x[of[i]], w = l->w[of[i]];

		p->s->heads[i].from = x;
		p->s->heads[i].to = x + (w > 0 ? w : 0);
	}
	for (int i = 0; i < COL__MAX; i++) {
		bool sorted = of[p->t->sort] == (enum column)i, filtered = i == COL_NAME && *p->t->filter;

		(void)snprintf(text, sizeof(text), "%s%s%s%s",
			       i == COL_MEM && l->w[i] > 6 ? "MEMORY" : columns[i].heading, sorted ? arrow : "",
			       filtered ? " /" : "", filtered ? p->t->filter : "");
		put_cell(p, y, l, (enum column)i, sorted || filtered ? LOOK_BOLD : LOOK_DIM, text);
	}
}

static bool is_stopped(const json_t *row)
{
	return !strcmp(out_str(row, "state"), "stopped");
}

static void draw_figures(struct pen *p, int y, const struct layout *l, const json_t *row, enum top_look look)
{
	double calls = out_num(row, "calls_per_s"), waits = out_num(row, "waits");
	uint64_t memory = (uint64_t)out_num(row, "memory");
	bool wide = p->s->w >= WIDE;
	char cpu[40];

	(void)snprintf(cpu, sizeof(cpu), wide ? "%.2f" : "%.1f", out_num(row, "cpu"));
	put_cell(p, y, l, COL_CPU, look, cpu);
	put_cell(p, y, l, COL_WAITS, look, waits >= 0.005 ? say_percent((uint32_t)(waits * 1000)).s : "-");
	put_cell(p, y, l, COL_MEM, look, wide ? say_bytes(memory).s : say_bytes_short(memory).s);
	put_cell(p, y, l, COL_CALLS, look, calls >= 1 ? say_count((uint64_t)calls).s : "-");
	put_cell(p, y, l, COL_AWAY, look, top_is_away(row) ? say_seconds((uint64_t)out_num(row, "there_s")).s : "-");
	put_cell(p, y, l, COL_SAFE, look, out_yes_no(row, "safe"));
}

static void why_cell(const json_t *row, bool wide, char *buf, size_t cap)
{
	const json_t *there = json_object_get(row, "why_there");
	const char *brief = out_str(there, "short"), *sentence = out_str(there, "sentence");
	char clock[TOP_CLOCK_MAX];

	if (top_is_lost(row))
		(void)snprintf(buf, cap, "lost at %s%s%s", top_clock(out_num(row, "time_us") / 1e6, clock),
			       wide ? ": " : "", wide ? out_str(row, "why") : "");
	else if (top_is_slow(row))
		(void)snprintf(buf, cap, "moving\u2026");
	else if (is_stopped(row))
		(void)snprintf(buf, cap, "stopped");
	else if (wide && *sentence && !strstr(sentence, brief) && !out_bool(row, "pinned") &&
		 strcmp(out_str(there, "reason"), "balanced") != 0)
		(void)snprintf(buf, cap, "%s: %s", brief, sentence);
	else
		(void)snprintf(buf, cap, "%s", brief);
}

static void draw_process(struct pen *p, int y, const struct layout *l, const json_t *row, bool chosen)
{
	bool trouble = out_bool(row, "silent") || top_is_lost(row);
	enum top_look look = chosen ? LOOK_CHOSEN : out_bool(row, "own") || top_is_lost(row) ? LOOK_PLAIN : LOOK_DIM;
	char text[700], name[300];

	for (int x = 0; chosen && x < p->s->w; x++)
		pen_cell(p->s, y, x, ' ', LOOK_CHOSEN);
	if (chosen) {
		(void)pen_put(p, y, 0, look, p->t->ascii ? "*" : ">");
		p->s->cursor = y;
	}
	(void)pen_put(p, y, 1, chosen ? look : pen_look_of(row), pen_sign_of(row));
	(void)snprintf(text, sizeof(text), "%.0f", out_num(row, "pid"));
	put_cell(p, y, l, COL_PID, look, text);
	put_cell(p, y, l, COL_USER, look, out_str(row, "user"));
	put_cell(p, y, l, COL_NAME, look, top_name(row, true, name, sizeof(name)));
	where_text(p, row, text, sizeof(text));
	put_cell(p, y, l, COL_WHERE, look, text);
	put_cell(p, y, l, COL_HOME, look, pen_node_name(p, out_str(row, "home"), text, sizeof(text)));
	put_cell(p, y, l, COL_NODE, look, pen_node_name(p, out_str(row, "node"), text, sizeof(text)));
	if (!trouble)
		draw_figures(p, y, l, row, look);
	why_cell(row, p->s->w >= WIDE, text, sizeof(text));
	put_cell(p, y, l, COL_WHY, look, text);
}

void top_draw_list(struct pen *p, int y, int rows)
{
	struct layout l = lay_out(p);
	struct top *t = p->t;
	ssize_t at = top_chosen_row(t);
	size_t room = rows > 0 ? (size_t)rows : 0, i;
	char text[100];

	draw_headings(p, y++, &l);
	p->s->list = y;
	if (!room)
		return;
	if (!t->n_rows && (*t->filter || !json_array_size(json_object_get(t->view, "missing")))) {
		(void)pen_paragraph(p, y, 1, rows, LOOK_PLAIN,
				    *t->filter
					? "No process fits the filter. Esc clears it."
					: "None of your processes is under Godwit. Start one:  godwit run PROGRAM");
		return;
	}
	if (t->n_rows > room)
		room--; /* for what is below */
	if (at >= 0 && (size_t)at < t->first)
		t->first = (size_t)at;
	if (at >= 0 && (size_t)at >= t->first + room)
		t->first = (size_t)at - room + 1;
	if (t->first + room > t->n_rows)
		t->first = t->n_rows > room ? t->n_rows - room : 0;
	for (i = t->first; i < t->n_rows && i < t->first + room; i++)
		draw_process(p, y++, &l, t->rows[i].p, (ssize_t)i == at && !t->on_nodes);
	if (t->n_rows > (size_t)rows) {
		(void)snprintf(text, sizeof(text), "%s more below", say_count(t->n_rows - i).s);
		(void)pen_put(p, y, l.x[COL_NAME], LOOK_DIM, i < t->n_rows ? text : "the end");
	}
}

/* ---- the chosen process ------------------------------------------------------------------------------------------ */

static const json_t *node_of(const struct top *t, const char *name)
{
	const json_t *node;
	size_t i;

	json_array_foreach(json_object_get(t->view, "nodes"), i, node)
	{
		if (!strcmp(out_str(node, "name"), name))
			return node;
	}
	return nullptr;
}

/* What follows the name of the process. */
static void why_text(const json_t *row, char *buf, size_t cap)
{
	const json_t *there = json_object_get(row, "why_there");
	const char *sentence = out_str(there, "sentence");
	bool away = top_is_away(row);

	if (top_is_lost(row))
		(void)snprintf(buf, cap, "was lost on %s: %s.", out_str(row, "node"), out_str(row, "why"));
	else if (!away && !strcmp(out_str(there, "kind"), "confine"))
		(void)snprintf(buf, cap, "must stay at home: %s.", sentence);
	else
		(void)snprintf(buf, cap, "is %s%s%s%s.", away ? "on " : "at home", away ? out_str(row, "node") : "",
			       *sentence ? ": " : "", sentence);
}

static void speed_text(const struct top *t, const json_t *row, char *buf, size_t cap)
{
	double waits = out_num(row, "waits"), home = out_num(row, "waits_home");
	const json_t *node = node_of(t, out_str(row, "node"));
	struct said programs = say_milli((uint64_t)(out_num(node, "programs") * 1000)),
		    cpus = say_milli((uint64_t)(out_num(node, "cpus") * 1000));

	if (top_is_lost(row))
		(void)snprintf(buf, cap, "Unless --retry has, start it again: godwit run %s", out_str(row, "command"));
	else if (out_bool(row, "silent"))
		(void)snprintf(buf, cap, "Nothing is known of its speed.");
	else if (!strcmp(out_str(row, "state"), "frozen"))
		(void)snprintf(buf, cap, "It is frozen, and does not compute.");
	else if (is_stopped(row))
		(void)snprintf(buf, cap, "It is stopped; k and CONT let it go on.");
	else if (waits >= 0.05 && out_num(node, "programs") > out_num(node, "cpus") && strcmp(programs.s, cpus.s) != 0)
		(void)snprintf(buf, cap, "It waits for a processor %s of the time: %s program%s %s processor%s.",
			       say_percent((uint32_t)(waits * 1000)).s, programs.s,
			       strcmp(programs.s, "1") ? "s share" : " has only", cpus.s,
			       strcmp(cpus.s, "1") ? "s" : "");
	else if (waits >= 0.05)
		(void)snprintf(buf, cap, "It waits for a processor %s of the time.",
			       say_percent((uint32_t)(waits * 1000)).s);
	else if (home >= 0.05)
		(void)snprintf(buf, cap, "It waits for its home %s of the time: %s calls a second are done there.",
			       say_percent((uint32_t)(home * 1000)).s,
			       say_count((uint64_t)out_num(row, "calls_per_s")).s);
	else if (!json_is_number(json_object_get(row, "waits")) && out_num(row, "cpu") > 0)
		(void)snprintf(buf, cap, "It is not known whether it waits for a processor.");
	else
		(void)snprintf(buf, cap, "It has all the processors it wants, and has computed for %s.",
			       say_us((uint64_t)out_num(row, "cpu_us")).s);
}

void top_draw_chosen(struct pen *p, int y)
{
	const json_t *row = top_chosen(p->t);
	char text[800], why[600], name[100];
	int next;

	if (!row) {
		if (p->t->n_rows)
			(void)pen_put(p, y, 0, LOOK_DIM, "Arrows choose a process.");
		return;
	}
	why_text(row, why, sizeof(why));
	(void)snprintf(text, sizeof(text), "%s %.0f %s", top_name(row, false, name, sizeof(name)), out_num(row, "pid"),
		       why);
	next = pen_paragraph(p, y, 0, top_is_lost(row) ? 1 : 2, LOOK_BOLD, text);
	speed_text(p->t, row, text, sizeof(text));
	(void)pen_paragraph(p, next, 0, y + 2 - next, LOOK_PLAIN, text);
}

/* On the rows before `end`; returns the next one. */
static int draw_detail(struct pen *p, int y, int x, int end, const char *question, const char *text)
{
	if (y >= end || !*text)
		return y;
	(void)pen_put(p, y, x, LOOK_DIM, question);
	return pen_paragraph(p, y, x + 12, end - y, LOOK_PLAIN, text);
}

void top_draw_details(struct pen *p, int y, int x)
{
	const json_t *row = top_chosen(p->t), *there = json_object_get(row, "why_there");
	char text[800], why[600], name[300], fit[300];
	int end = y + HOUR_ROWS;

	(void)pen_put(p, y++, x, LOOK_DIM, "CHOSEN");
	if (!row) {
		(void)pen_put(p, y, x, LOOK_DIM, p->t->n_rows ? "Arrows choose a process." : "");
		return;
	}
	(void)snprintf(text, sizeof(text), "  process %.0f of %s", out_num(row, "pid"), out_str(row, "user"));
	(void)top_fit(top_name(row, true, name, sizeof(name)), p->s->w - x - top_width(text), false, p->t->ascii, fit,
		      sizeof(fit));
	(void)pen_put(p, y, pen_put(p, y, x, LOOK_BOLD, fit), LOOK_PLAIN, text);
	why_text(row, why, sizeof(why));
	(void)snprintf(text, sizeof(text), "It %s", why);
	y = draw_detail(p, y + 1, x, end, top_is_lost(row) ? "Why gone?" : "Why there?", text);
	speed_text(p->t, row, text, sizeof(text));
	y = draw_detail(p, y, x, end, top_is_lost(row) ? "What helps?" : "Full speed?", text);
	(void)snprintf(text, sizeof(text), "%s: %s.", out_bool(row, "safe") ? "Yes" : "No", out_str(row, "safety"));
	if (json_object_get(row, "safe"))
		y = draw_detail(p, y, x, end, "Safe?", text);
	if (!strcmp(out_str(there, "kind"), "confine") || out_bool(row, "silent") || out_num(row, "waits") >= 0.05)
		(void)draw_detail(p, y, x, end, "What helps?", cli_advice_for(out_str(there, "reason")));
}
