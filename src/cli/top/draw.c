/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The screen of godwit top, from any answer of the daemon and for any size.
 * Promise: nothing but the given state is looked at; text of others cannot leave its place. Must not: talk to a
 * terminal.
 *
 * From above: title, three answers, nodes (nodes.c, gauges.c), processes and the chosen one (processes.c), the last
 * hour (hour.c), keys.
 */
#include <stdlib.h>
#include <string.h>
#include "base/say.h"
#include "cli/core/out.h"
#include "cli/core/signal_process.h"
#include "pen.h"

#define AIRY 20 /* rows from which on some may stay empty */
#define GAUGES_W 100 /* columns and rows from which on memory and load are drawn, */
#define GAUGES_H 30
#define LIST_ROWS 8 /* as far as so many rows are left */
#define SAID_ROWS 4
#define DETAILS_X 86 /* right of the last hour */
#define SMALL_W 40
#define SMALL_H 10

/* ---- title and answers ------------------------------------------------------------------------------------------- */

/* "3 nodes did not answer: n7, n41, n60"; "" when all did. */
static void missing_text(const struct pen *p, char *buf, size_t cap)
{
	const json_t *list = json_object_get(p->t->view, "missing"), *m;
	size_t i, n = json_array_size(list), len;
	char name[100];

	buf[0] = '\0';
	if (!n)
		return;
	len = (size_t)snprintf(buf, cap, "%zu node%s did not answer:", n, n == 1 ? "" : "s");
	json_array_foreach(list, i, m)
	{
		if (len + 80 > cap || i == 4) {
			(void)snprintf(buf + len, cap - len, " ...");
			return;
		}
		len += (size_t)snprintf(buf + len, cap - len, "%s %s", i ? "," : "",
					pen_node_name(p, out_str(m, "node"), name, sizeof(name)));
	}
}

static void draw_title(struct pen *p)
{
	const json_t *view = p->t->view, *node;
	char left[200], right[300], clock[TOP_CLOCK_MAX], name[100];
	double cpus = 0;
	size_t i, n = json_array_size(json_object_get(view, "nodes"));
	int x;

	(void)top_clock(out_num(view, "time"), clock);
	json_array_foreach(json_object_get(view, "nodes"), i, node) cpus += out_num(node, "cpus");
	(void)snprintf(left, sizeof(left), "godwit top  %s  %s",
		       pen_node_name(p, out_str(view, "self"), name, sizeof(name)),
		       p->t->all ? "all users" : out_str(view, "user"));
	x = pen_put(p, 0, 0, LOOK_BOLD, left);
	missing_text(p, right, sizeof(right));
	if (p->t->lost[0])
		pen_put_right(p, 0, p->s->w, LOOK_TROUBLE, p->t->lost);
	else if (p->t->frozen) {
		(void)snprintf(right, sizeof(right), "frozen at %s", clock);
		pen_put_right(p, 0, p->s->w, LOOK_CHOSEN, right);
	} else {
		if (!*right)
			(void)snprintf(right, sizeof(right), "%zu node%s  %s processor%s", n, n == 1 ? "" : "s",
				       say_milli((uint64_t)(cpus * 1000 + 0.5)).s, cpus == 1 ? "" : "s");
		if (x + top_width(right) + 12 <= p->s->w)
			pen_put_right(p, 0, p->s->w - 10, LOOK_DIM, right);
		if (x + 10 <= p->s->w)
			pen_put_right(p, 0, p->s->w, LOOK_DIM, clock);
	}
}

/* "7 run, 4 away" */
static void count_text(const struct top *t, char *buf, size_t cap)
{
	const json_t *row;
	unsigned all = 0, away = 0;
	size_t i;

	json_array_foreach(json_object_get(t->view, "processes"), i, row)
	{
		if (!out_bool(row, "own") || out_bool(row, "silent") || out_bool(row, "queued") ||
		    !strcmp(out_str(row, "state"), "stopped"))
			continue;
		all++;
		away += top_is_away(row);
	}
	(void)snprintf(buf, cap, "%u run, %u away", all, away);
}

/* Of the i-th answer, in so many columns: a first one that was cut would say something else. */
static const char *answer_text(const struct top *t, size_t i, int room, char *buf, size_t cap)
{
	const json_t *a = json_array_get(json_object_get(t->view, "answers"), i);

	if (i > 0 || top_width(out_str(a, "text")) <= room)
		return out_str(a, "text");
	count_text(t, buf, cap);
	return buf;
}

/* Returns the next row. How long a silent node is waited for is worth one of its own. */
static int draw_answer(struct pen *p, int y, size_t i, const json_t *a)
{
	char brief[60];
	const char *text = answer_text(p->t, i, p->s->w - 10, brief, sizeof(brief)), *more = out_str(a, "more");
	enum top_look look = strcmp(out_str(a, "state"), "trouble") ? LOOK_BOLD : LOOK_TROUBLE;
	int x = pen_put(p, y, 0, LOOK_DIM, out_str(a, "short"));
	char whole[500];
	size_t n;

	x = x < 10 ? 10 : x + 1;
	pen_words(p, y, x, look, text);
	x += top_width(text) + 1;
	n = pen_fits(more, p->s->w > x ? p->s->w - x : 0);
	while (n && more[n] && (more[n - 1] != '.' || more[n] != ' ')) /* the sentences that fit */
		n--;
	if (!n && *more && i == 1 && look == LOOK_TROUBLE && p->s->h >= AIRY)
		return pen_paragraph(p, y + 1, 10, 1, LOOK_PLAIN, more);
	(void)snprintf(whole, sizeof(whole), "%.*s", (int)n, more);
	(void)pen_put(p, y, x, LOOK_PLAIN, whole);
	return y + 1;
}

/* Too small for anything else: the answers, as far as there is room. */
static void draw_small(struct pen *p)
{
	const json_t *a;
	char brief[60];
	size_t i;
	int y = 0;

	y = pen_paragraph(p, y, 0, 2, LOOK_TROUBLE, p->t->lost);
	json_array_foreach(json_object_get(p->t->view, "answers"), i, a)
	{
		const char *text = answer_text(p->t, i, p->s->w, brief, sizeof(brief));

		y = pen_paragraph(p, y, 0, p->s->h - y,
				  strcmp(out_str(a, "state"), "trouble") ? LOOK_PLAIN : LOOK_TROUBLE, text);
	}
}

/* ---- keys, menus, texts ------------------------------------------------------------------------------------------ */

/* "m Move|h Home": keys stand out. As many as fit. */
static void draw_keys(struct pen *p, int y, const char *text)
{
	int x = 0;

	while (*text) {
		size_t key = strcspn(text, " "), n = strcspn(text, "|");
		char word[40];

		(void)snprintf(word, sizeof(word), "%.*s", (int)key, text);
		if (x + (int)n > p->s->w)
			return;
		x = pen_put(p, y, x, LOOK_KEY, word);
		(void)snprintf(word, sizeof(word), "%.*s", (int)(n - key), text + key);
		x = pen_put(p, y, x, LOOK_PLAIN, word) + (p->s->w >= WIDE ? 3 : 1);
		text += n + (text[n] == '|');
	}
}

/* Bytes of the next row of a text: a line, or as many words as fit. A trace has long lines, of which the end is cut. */
static size_t text_row(const struct pen *p, const char *text)
{
	size_t line = strcspn(text, "\n"), n = pen_fits(text, p->s->w), word;

	if (n >= line || p->t->mode == MODE_TRACE)
		return line;
	for (word = n; word && text[word] != ' '; word--)
		;
	return word ? word : n ? n : line;
}

static void draw_text(struct pen *p)
{
	const char *text = p->t->text ? p->t->text : "", *s;
	int rows = 0, room = p->s->h - 1, y = 0;
	size_t n;

	for (s = text; *s; s += n + (s[n] == '\n' || s[n] == ' '), rows++)
		n = text_row(p, s);
	if (p->t->at > rows - room)
		p->t->at = rows > room ? rows - room : 0;
	for (s = text, rows = 0; *s && y < room; s += n + (s[n] == '\n' || s[n] == ' '), rows++) {
		char row[1200];

		n = text_row(p, s);
		(void)snprintf(row, sizeof(row), "%.*s", (int)n, s);
		if (rows >= p->t->at)
			(void)pen_put(p, y++, 0, LOOK_PLAIN, row);
	}
	draw_keys(p, p->s->h - 1, "Esc Back");
}

static void draw_menu(struct pen *p)
{
	const json_t *row = top_chosen(p->t);
	int n = p->t->n_menu, y = p->s->h - n - 2, i;
	char text[400];

	pen_clear(p, y, n + 2);
	(void)snprintf(text, sizeof(text), "Move %s %.0f from %s to", out_str(row, "comm"), out_num(row, "pid"),
		       out_str(row, "node"));
	(void)pen_put(p, y++, 0, LOOK_BOLD, text);
	for (i = 0; i < n; i++, y++) {
		const struct top_menu *m = &p->t->menu[i];
		char number[16] = "  ", name[100];

		if (m->possible)
			(void)snprintf(number, sizeof(number), "%d ", i + 1);
		(void)snprintf(text, sizeof(text), "%s %s %-*s  %s", i == p->t->at ? ">" : " ", number, p->node_w,
			       pen_node_name(p, m->node, name, sizeof(name)), m->text);
		(void)pen_put(p, y, 0, i == p->t->at ? LOOK_CHOSEN : m->possible ? LOOK_PLAIN : LOOK_DIM, text);
		if (i == p->t->at)
			p->s->cursor = y;
	}
	draw_keys(p, y, "Enter Move|Esc Leave it");
}

/* Who cannot see all keys sees how to get them. */
static const char *list_keys(const struct pen *p)
{
	if (*p->t->back)
		return "b Move it back|m Move|h Home|w Why|? Help|q Quit";
	if (p->s->w >= WIDE)
		return "m Move|h Bring home|p Pin|w Why|t Trace|k Signal|/ Filter|s Sort|u All users|z Freeze|"
		       "? Help|q Quit";
	if (p->s->w >= 74)
		return "m Move|h Home|p Pin|w Why|t Trace|k Signal|/ Filter|z Freeze|? Help|q Quit";
	return "m Move|h Home|w Why|? Help|q Quit";
}

/* What came of the last key: above the keys, on `rows` rows or as many as it takes. */
static void draw_said(struct pen *p, int rows)
{
	const char *said = p->t->said;
	int needed = 0;

	for (const char *s = said; *s && needed < SAID_ROWS; needed++) {
		s += pen_fits_words(s, p->s->w);
		s += *s == ' ';
	}
	rows = needed > rows ? needed : rows;
	pen_clear(p, p->s->h - 1 - rows, rows);
	(void)pen_paragraph(p, p->s->h - 1 - rows, 0, rows, p->t->said_trouble ? LOOK_TROUBLE : LOOK_BOLD, said);
}

static void draw_bottom(struct pen *p)
{
	struct top *t = p->t;
	int y = p->s->h - 1, x = 0;

	switch (t->mode) {
	case MODE_FILTER:
		x = pen_put(p, y, 0, LOOK_KEY, "/");
		x = pen_put(p, y, x + 1, LOOK_BOLD, t->filter);
		(void)pen_put(p, y, x, LOOK_CHOSEN, " ");
		(void)pen_put(p, y, x + 3, LOOK_DIM, "Enter keeps it, Esc clears it");
		break;
	case MODE_SORT:
	case MODE_SIGNAL: {
		const char *const *words = t->mode == MODE_SORT ? top_sort_names : signal_names;

		x = pen_put(p, y, 0, LOOK_BOLD, t->mode == MODE_SORT ? "Sort by" : "Signal") + 2;
		for (int i = 0; i < 6; i++)
			x = pen_put(p, y, x, i == t->at ? LOOK_CHOSEN : LOOK_PLAIN, words[i]) + 2;
		(void)pen_put(p, y, x, LOOK_DIM, "Enter  Esc");
		break;
	}
	case MODE_CONFIRM:
		draw_keys(p, y, "y End it|Enter Leave it");
		break;
	case MODE_LIST:
	case MODE_HELP:
	case MODE_WHY:
	case MODE_MOVE:
	case MODE_TRACE:
		draw_keys(p, y, list_keys(p));
		break;
	}
}

/* ---- all of it --------------------------------------------------------------------------------------------------- */

static void draw_all(struct pen *p)
{
	const json_t *a;
	int h = p->s->h, y = 1, most = h / 3 - (h < 30), bottom = h >= 16 ? 4 : 1;
	bool airy = h >= AIRY, hour = p->s->w >= WIDE && h >= TALL;
	size_t i;

	pen_learn_names(p);
	draw_title(p);
	json_array_foreach(json_object_get(p->t->view, "answers"), i, a) y = draw_answer(p, y, i, a);
	y += airy;
	if (h >= 14)
		y = top_draw_nodes(p, y, most > 1 ? most : 1) + airy;
	if (hour)
		bottom = HOUR_ROWS + 3;
	if (p->s->w >= GAUGES_W && h >= GAUGES_H)
		y = top_draw_gauges(p, y, h - y - 1 - bottom - LIST_ROWS);
	top_draw_list(p, y, h - y - 1 - bottom);
	if (bottom > 1)
		pen_line(p, h - bottom);
	if (hour) {
		top_draw_hour(p, h - bottom + 1);
		top_draw_details(p, h - bottom + 1, DETAILS_X);
		pen_line(p, h - 2);
	} else if (bottom > 1) {
		top_draw_chosen(p, h - 3);
	}
	if (*p->t->said)
		draw_said(p, bottom > 1 && !hour ? 2 : 1);
	draw_bottom(p);
	if (p->t->mode == MODE_MOVE)
		draw_menu(p);
}

bool top_is_small(const struct top_screen *s)
{
	return s->w < SMALL_W || s->h < SMALL_H;
}

void top_draw(struct top *t, struct top_screen *s)
{
	struct pen p = {.t = t, .s = s};
	int i;

	s->cursor = s->list = -1;
	free(s->cells);
	s->cells = calloc((size_t)s->w * (size_t)s->h, sizeof(*s->cells));
	if (!s->cells)
		return;
	for (i = 0; i < s->w * s->h; i++)
		s->cells[i].c = ' ';
	if (top_is_small(s))
		draw_small(&p);
	else if (t->mode == MODE_HELP || t->mode == MODE_WHY || t->mode == MODE_TRACE)
		draw_text(&p);
	else
		draw_all(&p);
	for (i = 0; *t->lost && i < s->w * s->h; i++) /* what is old is faint */
		if (s->cells[i].look != LOOK_TROUBLE)
			s->cells[i].look = LOOK_DIM;
}

void top_screen_free(struct top_screen *s)
{
	free(s->cells);
	s->cells = nullptr;
}
