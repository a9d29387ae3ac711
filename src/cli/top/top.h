/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit top: the parts of it.
 * Promise: what is drawn follows from the daemon's answer and struct top alone, so that a test compares whole screens.
 * Must not: word an answer or a reason; the daemon does. Only top.c and keys.c know the terminal.
 */
#ifndef GODWIT_CLI_TOP_H
#define GODWIT_CLI_TOP_H

#include <jansson.h>
#include <stdint.h>
#include <stdio.h>
#include <wchar.h>
#include "base/err.h"

#define TOP_NAME_MAX 64
#define TOP_TRACES 32
#define TOP_FLIGHT_MS 400 /* that a process takes to its new place on the screen */
#define TOP_MENU_MAX 9
#define TOP_CLOCK_MAX 16

enum top_look { /* of a character */
		LOOK_PLAIN,
		LOOK_BOLD,
		LOOK_DIM,
		LOOK_HOME, /* a process at home */
		LOOK_AWAY,
		LOOK_CAME, /* away, and since a moment ago */
		LOOK_CHOSEN,
		LOOK_KEY,
		LOOK_TROUBLE,
		LOOK__MAX
};

struct top_cell {
	wchar_t c; /* 0: the right half of a wide character */
	uint8_t look;
};

enum top_sort { SORT_WAITS, SORT_CPU, SORT_MEMORY, SORT_PID, SORT_NAME, SORT_PLACE, SORT__MAX };

struct top_screen {
	int w, h;
	struct top_cell *cells;
	int list; /* row of the first process; -1: there is no list */
	int cursor; /* row of what is chosen, for who reads by a braille display; -1: none */
	struct {
		int from, to;
	} heads[SORT__MAX]; /* columns of the headings, above the list */
};

enum top_mode {
	MODE_LIST,
	MODE_FILTER,
	MODE_SORT,
	MODE_HELP,
	MODE_WHY,
	MODE_MOVE,
	MODE_SIGNAL,
	MODE_CONFIRM,
	MODE_TRACE
};

struct top_row {
	const json_t *p;
	double key;
	size_t order; /* in the answer: what is equal keeps its place */
};

/* A process by what no other one ever has. */
struct top_id {
	char home[TOP_NAME_MAX + 1];
	int64_t pid, start;
};

struct top_trace { /* a process that has just moved */
	struct top_id id;
	char from[TOP_NAME_MAX + 1], to[TOP_NAME_MAX + 1];
	uint64_t until_ms;
	bool flies; /* at first */
};

struct top_menu { /* a node that the chosen process may go to */
	char node[TOP_NAME_MAX + 1], text[160];
	bool possible;
};

struct top {
	json_t *view; /* the daemon's last answer */
	json_t *events; /* of the last hour, for a big screen; nullptr: none */
	json_t *loads; /* of each node by its name, at each answer so far; nullptr: none */
	struct top_row *rows; /* those that are shown, in their order */
	size_t n_rows, cap;
	size_t first; /* row at the top of the list */
	struct top_id chosen; /* pid 0: nothing */
	bool on_nodes; /* arrows move among the nodes */
	size_t first_node;
	enum top_sort sort;
	bool reverse, all, frozen;
	bool still; /* nothing flies */
	uint64_t rest_until_ms; /* until then rows keep their places */
	char filter[64];
	enum top_mode mode;
	int at; /* the marked line of a menu */
	int signal;
	struct top_menu menu[TOP_MENU_MAX];
	int n_menu;
	struct top_trace traces[TOP_TRACES];
	uint64_t flight_until_ms; /* of those that fly */
	char said[800]; /* what came of the last key; "" nothing */
	bool said_trouble;
	char back[TOP_NAME_MAX + 1]; /* where `b` brings the process of the last move; "" nowhere */
	char lost[200]; /* why there is no news; "" there is */
	char *text; /* of MODE_WHY and MODE_TRACE */
	bool ascii; /* the terminal has no UTF-8 */
	uint64_t now_ms; /* monotonic */
};

/* ---- rows.c ---- */

/* Takes over the answer; notes what has moved since the last one, and sorts. */
void top_take(struct top *t, json_t *view);
void top_sort(struct top *t); /* after a change of filter or order */
void top_release(struct top *t);
const json_t *top_chosen(const struct top *t); /* nullptr: it is not shown */
ssize_t top_chosen_row(const struct top *t); /* -1: none */
void top_choose(struct top *t, ssize_t row); /* the nearest one that there is */
struct top_id top_id_of(const json_t *p);
const struct top_trace *top_trace_of(const struct top *t, const json_t *p); /* nullptr: it has not just moved */
bool top_is_away(const json_t *p);
bool top_is_lost(const json_t *p); /* then it is no process, but the event of its loss */
bool top_is_slow(const json_t *p); /* its move has taken a second already */
bool top_in_flight(const struct top *t, const struct top_trace *trace);
/* The command without its program's directory; control characters as ^[ and ?. Returns buf. */
const char *top_name(const json_t *p, bool arguments, char *buf, size_t cap);
extern const char *const top_sort_names[SORT__MAX];

/* ---- draw.c ---- */

bool top_is_small(const struct top_screen *s); /* it has room for the answers only */
/* Draws all of it; s->w and s->h are given, the cells made. */
void top_draw(struct top *t, struct top_screen *s);
void top_screen_free(struct top_screen *s);

/* ---- nodes.c ---- */

int top_compare_nodes(const json_t *x, const json_t *y); /* one's own first, the others by name */

/* ---- gauges.c ---- */

void top_note_loads(struct top *t); /* of a new view */

/* ---- print.c ---- */

void top_answers(const struct top *t, FILE *f);
void top_print_nodes(const struct top *t, FILE *f);
void top_print_processes(const struct top *t, FILE *f);

/* ---- plain.c: without a screen. Both return an exit code ---- */

int top_once(struct top *t, const char *at, bool json);
int top_plain(struct top *t, const char *at);
int top_ask(struct top *t, const char *at, struct err *e); /* waits for a view, and takes it; -errno */

/* ---- pen.c: text in columns of the terminal ---- */

const char *top_clock(double seconds, char buf[static TOP_CLOCK_MAX]); /* since 1970, as "14:32:07" */
int top_width(const char *s);
/* Copies text so that it takes at most w columns: what is too long is cut in the middle, or with `end` at its end. */
const char *top_fit(const char *s, int w, bool end, bool ascii, char *buf, size_t cap);

#endif
