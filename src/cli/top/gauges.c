/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A big screen of godwit top: for each node a bar of its memory, and a graph of its load since top began.
 * Promise: all graphs have one scale, so that nodes can be compared. Must not: draw a load that nobody has told.
 */
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include "base/say.h"
#include "cli/core/out.h"
#include "pen.h"

#define KEPT 400 /* loads of a node: one for each answer, and so for each second */
#define HEIGHT_MOST 3 /* rows of a graph */
#define FIGURES_W 19 /* "1.2 GB of 15.6 GB" */
#define FULL_BLOCK 0x2588 /* the seven characters before it are its lower eighths */

struct gauges {
	int bar_w, graph_x, graph_w, height;
	double most; /* programs for a processor, at the top of a graph */
};

static bool is_heard(const json_t *node)
{
	const char *state = out_str(node, "state");

	return (!strcmp(state, "up") || !strcmp(state, "single") || !strcmp(state, "leaving")) &&
	       out_num(node, "silent_s") <= 0 && out_num(node, "cpus") > 0;
}

void top_note_loads(struct top *t)
{
	json_t *loads = json_object();
	const json_t *node;
	size_t i;

	json_array_foreach(json_object_get(t->view, "nodes"), i, node)
	{
		json_t *past = json_incref(json_object_get(t->loads, out_str(node, "name")));

		past = past ? past : json_array();
		if (json_array_size(past) == KEPT)
			(void)json_array_remove(past, 0);
		(void)json_array_append_new(
		    past, is_heard(node) ? json_real(out_num(node, "programs") / out_num(node, "cpus")) : json_null());
		(void)json_object_set_new(loads, out_str(node, "name"), past);
	}
	json_decref(t->loads);
	t->loads = loads;
}

/* So many answers ago; nullptr or null: not known. */
static const json_t *load_of(const struct top *t, const json_t *node, int ago)
{
	const json_t *past = json_object_get(t->loads, out_str(node, "name"));

	return (size_t)ago < json_array_size(past) ? json_array_get(past, json_array_size(past) - 1 - (size_t)ago)
						   : nullptr;
}

static void draw_memory(struct pen *p, int y, int x, const struct gauges *g, const json_t *node)
{
	double total = out_num(node, "memory"), used = fmax(total - out_num(node, "free"), 0);
	int full = (int)(used / total * g->bar_w + 0.5);
	char text[60];

	for (int i = 0; i < g->bar_w; i++)
		(void)pen_put(p, y, x + i, used > 0.9 * total ? LOOK_BOLD : LOOK_DIM, i < full ? "\u2588" : "\u00b7");
	(void)snprintf(text, sizeof(text), "%s of %s", say_bytes((uint64_t)used).s, say_bytes((uint64_t)total).s);
	pen_put_right(p, y, x + g->bar_w + FIGURES_W, LOOK_PLAIN, text);
}

/* y: its lowest row. An idle node has a line there; more than the node has stands out. */
static void draw_graph(struct pen *p, int y, int x, const struct gauges *g, const json_t *node)
{
	for (int ago = 0; ago < g->graph_w; ago++) {
		const json_t *load = load_of(p->t, node, ago);
		double v = json_number_value(load);
		int eighths = json_is_number(load) ? (int)fmax(v / g->most * g->height * 8 + 0.5, 1) : 0;

		for (int row = 0; row < g->height && eighths > 8 * row; row++) {
			wchar_t c = (wchar_t)(FULL_BLOCK - (eighths >= 8 * row + 8 ? 0 : 8 * row + 8 - eighths));

			pen_sign(p, y - row, x + g->graph_w - 1 - ago, c, v > 1.05 ? LOOK_BOLD : LOOK_DIM);
		}
	}
}

static void draw_gauge(struct pen *p, int y, int x, const struct gauges *g, const json_t *node)
{
	char name[100];

	y += g->height - 1;
	(void)pen_put(p, y, x, LOOK_BOLD, pen_node_name(p, out_str(node, "name"), name, sizeof(name)));
	if (is_heard(node) && out_num(node, "memory") > 0)
		draw_memory(p, y, x + p->node_w + 6, g, node);
	draw_graph(p, y, x + g->graph_x, g, node);
}

static void draw_heading(struct pen *p, int y, int x, const struct gauges *g)
{
	char text[100];

	(void)pen_put(p, y, x + p->node_w + 6, LOOK_DIM, "MEMORY IN USE");
	(void)snprintf(text, sizeof(text), "LOAD IN %d S, UP TO %.0f PER PROCESSOR", g->graph_w, g->most);
	(void)pen_put_until(p, y, x + g->graph_x, x + g->graph_x + g->graph_w, LOOK_DIM, text);
}

static int compare_nodes(const void *a, const void *b)
{
	return top_compare_nodes(*(const json_t *const *)a, *(const json_t *const *)b);
}

int top_draw_gauges(struct pen *p, int y, int rows)
{
	const json_t *list = json_object_get(p->t->view, "nodes");
	int n = (int)json_array_size(list), columns = n >= rows && p->s->w >= WIDE ? 2 : 1, w = p->s->w / columns;
	int from = p->t->on_nodes && n > (rows - 1) * columns ? (int)p->t->first_node : 0, lines;
	_cleanup_free_ const json_t **nodes = calloc((size_t)n + 1, sizeof(const json_t *));
	struct gauges g = {.bar_w = columns > 1 ? 12 : 24, .most = 1};

	g.graph_x = p->node_w + 6 + g.bar_w + FIGURES_W + 2;
	g.graph_w = (int)fmin(w - g.graph_x - 3 * (columns - 1), KEPT);
	if (!nodes || from >= n || rows < 2 || g.graph_w < 10)
		return y;
	for (int i = 0; i < n; i++)
		nodes[i] = json_array_get(list, (size_t)i);
	qsort(nodes, (size_t)n, sizeof(const json_t *), compare_nodes);
	n = (int)fmin(n - from, (rows - 1) * columns);
	lines = (n + columns - 1) / columns;
	g.height = (int)fmin((rows - 1.0) / lines, HEIGHT_MOST);
	for (int i = 0; i < n; i++)
		for (int ago = 0; ago < g.graph_w; ago++)
			g.most = fmax(g.most, ceil(json_number_value(load_of(p->t, nodes[from + i], ago)) - 0.05));
	for (int i = 0; i < columns; i++)
		draw_heading(p, y, i * w, &g);
	for (int i = 0; i < n; i++)
		draw_gauge(p, y + 1 + i % lines * g.height, i / lines * w, &g, nodes[from + i]);
	return y + 2 + lines * g.height;
}
