/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The last hour on a big screen of godwit top: a lane for each process, a bar for each of its stays.
 * Must not: be wider in time than what there is to be seen.
 */
#include <string.h>
#include "cli/core/out.h"
#include "pen.h"

#define LANES (HOUR_ROWS - 1)
#define LEFT 22 /* column at which the bars begin */
#define WIDTH 60

struct hour {
	double begin; /* seconds since 1970 */
	unsigned span;
	const json_t *lanes[LANES]; /* the newest event of each, or the process itself if it has none */
	int n;
};

static bool same_process(const json_t *a, const json_t *b)
{
	return out_num(a, "pid") == out_num(b, "pid") && out_num(a, "start") == out_num(b, "start");
}

static bool is_event(const json_t *e, const char *what)
{
	return !strcmp(out_str(e, "event"), what);
}

static bool keeps_place(const json_t *e)
{
	return is_event(e, "refused") || is_event(e, "paused") || is_event(e, "resumed");
}

static void add_lane(struct hour *h, const json_t *of)
{
	for (int i = 0; i < h->n; i++)
		if (same_process(h->lanes[i], of))
			return;
	h->lanes[h->n++] = of;
}

/* The processes that had an event last, then the first ones of the list. */
static struct hour find_lanes(const struct top *t)
{
	double now = out_num(t->view, "time"), since = 0;
	struct hour h = {.n = 0};

	for (size_t i = json_array_size(t->events); i-- > 0 && h.n < LANES;)
		if (!keeps_place(json_array_get(t->events, i)))
			add_lane(&h, json_array_get(t->events, i));
	for (size_t i = 0; i < t->n_rows && h.n < LANES; i++)
		add_lane(&h, t->rows[i].p);
	for (int i = 0; i < h.n; i++) {
		const json_t *of = h.lanes[i];
		double age = json_object_get(of, "event") ? now - out_num(of, "begun_us") / 1e6
							  : out_num(of, "there_s");

		since = age > since ? age : since;
	}
	h.span = since <= 120 ? 120 : since <= 300 ? 300 : since <= 900 ? 900 : 3600;
	h.begin = now - h.span;
	return h;
}

static int column_of(const struct hour *h, double time)
{
	double at = (time - h->begin) * WIDTH / h->span;

	return at < 0 ? 0 : at > WIDTH ? WIDTH : (int)at;
}

/* From then until now; a later stay is drawn over it. node nullptr: the process is no more, and `text` says so. */
static void draw_stay(struct pen *p, int y, int at, const char *node, const char *home, const char *text)
{
	bool away = node && strcmp(node, home) != 0;
	enum top_look look = !node ? LOOK_DIM : away ? LOOK_AWAY : LOOK_HOME;
	char label[120], name[100];

	(void)snprintf(label, sizeof(label), "%s%s",
		       !node  ? ""
		       : away ? "\u25ba"
			      : "\u25a0",
		       node ? pen_node_name(p, node, name, sizeof(name)) : text);
	if (at + top_width(label) > WIDTH)
		at = WIDTH - top_width(label);
	for (int k = at; k < WIDTH; k++)
		(void)pen_put(p, y, LEFT + k, look, !node ? " " : away ? "\u2550" : "\u2500");
	(void)pen_put_until(p, y, LEFT + at, LEFT + WIDTH, look, label);
}

static void draw_lane(struct pen *p, int y, const struct hour *h, const json_t *of)
{
	const char *self = out_str(p->t->view, "self"),
		   *home = json_object_get(of, "home") ? out_str(of, "home") : self;
	char pid[24], name[100], full[300];
	bool begun = false;
	const json_t *e;
	size_t i;

	(void)snprintf(pid, sizeof(pid), " %.0f", out_num(of, "pid"));
	(void)top_fit(top_name(of, false, full, sizeof(full)), LEFT - 1 - top_width(pid), false, p->t->ascii, name,
		      sizeof(name));
	(void)pen_put(p, y, pen_put(p, y, 0, LOOK_PLAIN, name), LOOK_PLAIN, pid);
	json_array_foreach(p->t->events, i, e)
	{
		bool over = is_event(e, "ended") || is_event(e, "lost");

		if (!same_process(e, of) || keeps_place(e))
			continue;
		if (!begun && !is_event(e, "begun")) /* where it was before its first event of this hour */
			draw_stay(p, y, column_of(h, out_num(e, "begun_us") / 1e6), out_str(e, over ? "node" : "from"),
				  home, nullptr);
		draw_stay(p, y, column_of(h, out_num(e, "time_us") / 1e6), over ? nullptr : out_str(e, "node"), home,
			  out_str(e, "event"));
		begun = true;
	}
	if (!begun && !top_is_lost(of))
		draw_stay(p, y, column_of(h, h->begin + h->span - out_num(of, "there_s")), out_str(of, "node"), home,
			  nullptr);
}

void top_draw_hour(struct pen *p, int y)
{
	struct hour h = find_lanes(p->t);
	char text[40], clock[TOP_CLOCK_MAX];

	(void)snprintf(text, sizeof(text), "THE LAST %u MINUTES", h.span / 60);
	(void)pen_put(p, y, 0, LOOK_DIM, h.span == 3600 ? "THE LAST HOUR" : text);
	for (int i = 0; i < 4; i++) {
		(void)snprintf(text, sizeof(text), "%.*s", h.span <= 300 ? 8 : 5,
			       top_clock(h.begin + h.span * i / 4.0, clock));
		(void)pen_put(p, y, LEFT + WIDTH * i / 4, LOOK_DIM, text);
	}
	pen_put_right(p, y, LEFT + WIDTH, LOOK_DIM, "now");
	for (int i = 0; i < h.n; i++)
		draw_lane(p, y + 1 + i, &h, h.lanes[i]);
	if (!h.n)
		(void)pen_put(p, y + 1, 0, LOOK_PLAIN, "Nothing has happened to your processes.");
}
