/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writing on the screen of godwit top, and names of nodes in columns; see pen.h. */
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include "base/text.h"
#include "cli/core/out.h"
#include "pen.h"

const char *top_clock(double seconds, char buf[static TOP_CLOCK_MAX])
{
	time_t at = (time_t)seconds;
	struct tm tm;

	if (!localtime_r(&at, &tm) || !strftime(buf, TOP_CLOCK_MAX, "%H:%M:%S", &tm))
		buf[0] = '\0';
	return buf;
}

int top_width(const char *s)
{
	return (int)text_width(s);
}

/* Bytes of the longest beginning that takes at most w columns. */
size_t pen_fits(const char *s, int w)
{
	return w < 0 ? 0 : text_fitting(s, (size_t)w);
}

const char *top_fit(const char *s, int w, bool end, bool ascii, char *buf, size_t cap)
{
	const char *dots = ascii ? ".." : "\u2026", *tail;
	int all = top_width(s), left = w - (ascii ? 2 : 1), behind = end ? 0 : left / 2;
	size_t front;

	if (all <= w || left < 1) {
		(void)snprintf(buf, cap, "%.*s", (int)pen_fits(s, w > 0 ? w : 0), s);
		return buf;
	}
	front = pen_fits(s, left - behind);
	tail = s + pen_fits(s, all - behind);
	while (top_width(tail) > behind)
		(void)text_next(&tail);
	(void)snprintf(buf, cap, "%.*s%s%s", (int)front, s, dots, tail);
	return buf;
}

/* For terminals that have nothing else. As wide as the character, so that all that is reckoned holds. */
static wchar_t plain(wchar_t c)
{
	static const wchar_t signs[][2] = {{0x2192, '>'}, {0x2190, '<'}, {0x25a0, '='}, {0x25ba, '>'}, {0x2502, '|'},
					   {0x2592, '%'}, {0x2588, '#'}, {0x258c, '#'}, {0x2026, '~'}, {0xd7, 'x'},
					   {0x25bc, 'v'}, {0x25b2, '^'}, {0x2500, '-'}, {0x2550, '='}, {0xb7, '.'},
					   {0x2581, '_'}, {0x2582, '_'}, {0x2583, '.'}, {0x2584, ':'}, {0x2585, ':'},
					   {0x2586, '|'}, {0x2587, '|'}};

	for (size_t i = 0; i < ARRAY_SIZE(signs); i++)
		if (signs[i][0] == c)
			return signs[i][1];
	return '?';
}

void pen_cell(struct top_screen *s, int y, int x, wchar_t c, enum top_look look)
{
	if (x >= 0 && x < s->w && y >= 0 && y < s->h)
		s->cells[y * s->w + x] = (struct top_cell){.c = c, .look = (uint8_t)look};
}

void pen_sign(struct pen *p, int y, int x, wchar_t c, enum top_look look)
{
	pen_cell(p->s, y, x, p->t->ascii ? plain(c) : c, look);
}

/* Writes as much as fits before column `until`; returns the column behind it. */
int pen_put_until(struct pen *p, int y, int x, int until, enum top_look look, const char *text)
{
	until = until < p->s->w ? until : p->s->w;
	while (*text) {
		wchar_t c = (wchar_t)text_next(&text);
		int w = (int)text_char_width((char32_t)c);

		if (c < ' ' || (c >= 0x7f && c < 0xa0))
			c = '?';
		if (x + w > until)
			break;
		if (w == 0)
			continue;
		pen_cell(p->s, y, x, p->t->ascii && c >= 0x7f ? plain(c) : c, look);
		if (w == 2)
			pen_cell(p->s, y, x + 1, p->t->ascii ? '?' : 0, look);
		x += w;
	}
	return x;
}

int pen_put(struct pen *p, int y, int x, enum top_look look, const char *text)
{
	return pen_put_until(p, y, x, p->s->w, look, text);
}

void pen_put_right(struct pen *p, int y, int end, enum top_look look, const char *text)
{
	(void)pen_put(p, y, end - top_width(text), look, text);
}

void pen_line(struct pen *p, int y)
{
	for (int x = 0; x < p->s->w; x++)
		(void)pen_put(p, y, x, LOOK_DIM, "\u2500");
}

/* Bytes of the words that fit; of a word that is longer than all the room, what fits. */
size_t pen_fits_words(const char *text, int room)
{
	size_t all = pen_fits(text, room > 0 ? room : 0), n = all;

	while (text[all] && n && text[n] != ' ')
		n--;
	return n ? n : all;
}

int pen_paragraph(struct pen *p, int y, int x, int lines, enum top_look look, const char *text)
{
	for (; lines > 0 && *text; lines--, y++) {
		size_t n = pen_fits_words(text, p->s->w - x);
		bool cut = lines == 1 && text[n];
		char buf[1200];

		n = cut ? pen_fits_words(text, p->s->w - x - 1) : n;
		(void)snprintf(buf, sizeof(buf), "%.*s%s", (int)n, text, cut ? "\u2026" : "");
		(void)pen_put(p, y, x, look, buf);
		text += n + (text[n] == ' ');
	}
	return y;
}

void pen_words(struct pen *p, int y, int x, enum top_look look, const char *text)
{
	(void)pen_paragraph(p, y, x, 1, look, text);
}

void pen_clear(struct pen *p, int y, int rows)
{
	for (int i = 0; i < rows * p->s->w; i++)
		pen_cell(p->s, y + i / p->s->w, i % p->s->w, ' ', LOOK_PLAIN);
}

enum top_look pen_look_of(const json_t *process)
{
	if (out_bool(process, "silent") || top_is_lost(process))
		return LOOK_TROUBLE;
	return top_is_away(process) ? LOOK_AWAY : LOOK_HOME;
}

const char *pen_sign_of(const json_t *process)
{
	enum top_look look = pen_look_of(process);

	return look == LOOK_TROUBLE ? "!" : look == LOOK_AWAY ? "\u25ba" : "\u25a0";
}

/* ---- names of nodes ---------------------------------------------------------------------------------------------- */

void pen_learn_names(struct pen *p)
{
	const json_t *nodes = json_object_get(p->t->view, "nodes"), *node;
	const char *first = nullptr;
	size_t i;
	int most = p->s->w >= 160 ? 20 : 12;

	p->domain = 0;
	json_array_foreach(nodes, i, node)
	{
		const char *name = out_str(node, "name"), *dot = strchr(name, '.');
		size_t n = strlen(name);

		if (!first) {
			first = name;
			p->domain = dot ? strlen(dot) : 0;
			continue;
		}
		while (p->domain &&
		       (n <= p->domain || strcmp(name + n - p->domain, first + strlen(first) - p->domain) != 0)) {
			dot = strchr(first + strlen(first) - p->domain + 1, '.');
			p->domain = dot ? strlen(dot) : 0;
		}
	}
	if (json_array_size(nodes) < 2)
		p->domain = 0;
	p->node_w = 2;
	json_array_foreach(nodes, i, node)
	{
		int w = top_width(out_str(node, "name")) - (int)p->domain;

		p->node_w = w > p->node_w ? w : p->node_w;
	}
	p->node_w = p->node_w < most ? p->node_w : most;
}

const char *pen_node_name(const struct pen *p, const char *name, char *buf, size_t cap)
{
	char bare[TOP_NAME_MAX + 1];
	size_t n = strlen(name);

	(void)snprintf(bare, sizeof(bare), "%.*s", (int)(n > p->domain ? n - p->domain : n), name);
	return top_fit(bare, p->node_w, false, p->t->ascii, buf, cap);
}
