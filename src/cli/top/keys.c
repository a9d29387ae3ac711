/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What keys and the mouse do in each mode of godwit top.
 * Promise: the help names every key of the list. Must not: draw.
 */
#include <curses.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>
#include "base/text.h"
#include "live.h"

#define REST_MS 5000 /* after an arrow key rows keep their places */

static const char help_text[] =
    "Is my work running? Could it be faster? What just happened? The first lines answer that.\n"
    "\n"
    "A node's bar shows how many processors the programs on it want. The line is what it has: left of it is room, "
    "what passes it has to wait.\n"
    "\n"
    "arrows, PgUp, PgDn, Home, End   choose a process\n"
    "Tab          to the nodes and back\n"
    "Enter, w     everything about it, as godwit why\n"
    "m            move it: choose a node\n"
    "h            bring it home\n"
    "b            move back what was just moved\n"
    "p            pin it where it is; again: unpin\n"
    "t            what it asks of its home, and what that costs\n"
    "k            send a signal\n"
    "/            filter by name, pid, node, user or reason\n"
    "s, < >, r    sort by; the one beside; the other way round\n"
    "u            the processes of all users\n"
    "z            freeze the picture\n"
    "q, F10, ^C   quit\n";

static void step(struct live *l, ssize_t by)
{
	ssize_t at = top_chosen_row(&l->t);

	if (l->t.on_nodes) {
		ssize_t n = (ssize_t)json_array_size(json_object_get(l->t.view, "nodes"));

		at = (ssize_t)l->t.first_node + by;
		l->t.first_node = at < 0 ? 0 : at >= n ? (size_t)(n > 0 ? n - 1 : 0) : (size_t)at;
		return;
	}
	top_choose(&l->t, at + by); /* without a choice, from above the first row */
	l->t.rest_until_ms = now_ms() + REST_MS;
}

static void resort(struct live *l, int sort)
{
	l->t.sort = (enum top_sort)((sort + SORT__MAX) % SORT__MAX);
	l->t.rest_until_ms = 0;
	top_sort(&l->t);
}

static void key_list(struct live *l, int key)
{
	const json_t *p;

	switch (key) {
	case KEY_UP:
		step(l, -1);
		break;
	case KEY_DOWN:
		step(l, 1);
		break;
	case KEY_PPAGE:
		step(l, -10);
		break;
	case KEY_NPAGE:
		step(l, 10);
		break;
	case KEY_HOME:
		step(l, -1000000);
		break;
	case KEY_END:
		step(l, 1000000);
		break;
	case '\t':
		l->t.on_nodes = !l->t.on_nodes;
		break;
	case '\n':
	case KEY_ENTER:
	case 'w':
		live_why_open(l);
		break;
	case 't':
		live_trace_open(l);
		break;
	case 'm':
		live_open_menu(l);
		break;
	case 'h':
		p = live_target_to_move(l);
		if (p)
			live_order_move(l, p, "home");
		break;
	case 'b':
		if (*l->t.back)
			live_move_back(l);
		break;
	case 'p':
		p = live_target(l);
		if (p)
			live_order_pin(l, p);
		break;
	case 'k':
		if (live_target(l)) {
			l->t.mode = MODE_SIGNAL;
			l->t.at = 0;
		}
		break;
	case '/':
		l->t.mode = MODE_FILTER;
		break;
	case 's':
		l->t.mode = MODE_SORT;
		l->t.at = (int)l->t.sort;
		break;
	case '<':
		resort(l, (int)l->t.sort - 1);
		break;
	case '>':
		resort(l, (int)l->t.sort + 1);
		break;
	case 'r':
		l->t.reverse = !l->t.reverse;
		resort(l, (int)l->t.sort);
		break;
	case 'z':
		l->t.frozen = !l->t.frozen;
		break;
	case 'u':
		l->t.all = !l->t.all;
		l->next_ms = 0;
		break;
	case '?':
	case KEY_F(1):
		l->t.text = strdup(help_text);
		l->t.at = 0;
		l->t.mode = MODE_HELP;
		break;
	case 27:
		l->t.filter[0] = '\0';
		top_sort(&l->t);
		break;
	case 'q':
	case KEY_F(10):
		l->quit = true;
		break;
	default:
		break;
	}
}

static void drop_last_character(char *text)
{
	size_t last = 0;

	for (const char *p = text; *p; (void)text_next(&p))
		last = (size_t)(p - text);
	text[last] = '\0';
}

static void key_filter(struct live *l, int key)
{
	size_t n = strlen(l->t.filter);

	if (key == 27)
		l->t.filter[0] = '\0';
	else if (key == KEY_BACKSPACE || key == 127 || key == 8)
		drop_last_character(l->t.filter);
	else if (key >= ' ' && key < 256 && key != 127 && n + 1 < sizeof(l->t.filter))
		(void)snprintf(l->t.filter + n, 2, "%c", key);
	if (key == 27 || key == '\n' || key == KEY_ENTER)
		l->t.mode = MODE_LIST;
	top_sort(&l->t);
}

/* Menus of one line or several: arrows mark, Enter takes. -1: nothing was taken. */
static int key_menu(struct live *l, int key, int n)
{
	if (key == KEY_LEFT || key == KEY_UP)
		l->t.at = (l->t.at + n - 1) % n;
	else if (key == KEY_RIGHT || key == KEY_DOWN)
		l->t.at = (l->t.at + 1) % n;
	else if (key == '\n' || key == KEY_ENTER)
		return l->t.at;
	else if (key == 27 || key == 'q')
		l->t.mode = MODE_LIST;
	else if (key >= '1' && key < '1' + n && l->t.mode == MODE_MOVE)
		return key - '1';
	return -1;
}

static void key_text(struct live *l, int key)
{
	if (key == KEY_UP && l->t.at)
		l->t.at--;
	else if (key == KEY_DOWN)
		l->t.at++;
	else if (key == KEY_PPAGE)
		l->t.at = l->t.at > LINES ? l->t.at - LINES + 2 : 0;
	else if (key == KEY_NPAGE)
		l->t.at += LINES - 2;
	else if (key == 27 || key == 'q' || key == '\n') {
		live_text_close(l);
		l->t.mode = MODE_LIST;
	}
}

void live_on_key(struct live *l, int key)
{
	int taken;

	if (key == KEY_MOUSE || key == KEY_RESIZE)
		return;
	if (l->t.mode != MODE_CONFIRM && key != KEY_UP && key != KEY_DOWN)
		l->t.said[0] = '\0';
	switch (l->t.mode) {
	case MODE_LIST:
		key_list(l, key);
		break;
	case MODE_FILTER:
		key_filter(l, key);
		break;
	case MODE_SORT:
		taken = key_menu(l, key, SORT__MAX);
		if (taken >= 0) {
			l->t.mode = MODE_LIST;
			resort(l, taken);
		}
		break;
	case MODE_SIGNAL:
		taken = key_menu(l, key, 6);
		if (taken >= 0)
			live_choose_signal(l, taken);
		break;
	case MODE_MOVE:
		taken = key_menu(l, key, l->t.n_menu);
		if (taken >= 0) {
			l->t.mode = MODE_LIST;
			if (top_chosen(&l->t))
				live_order_move(l, top_chosen(&l->t), l->t.menu[taken].node);
		}
		break;
	case MODE_CONFIRM: /* anything but y leaves it */
		l->t.mode = MODE_LIST;
		l->t.said[0] = '\0';
		if (key == 'y')
			live_send_signal(l);
		break;
	case MODE_WHY:
	case MODE_HELP:
	case MODE_TRACE:
		key_text(l, key);
		break;
	}
}

void live_on_mouse(struct live *l, const struct top_screen *s)
{
	MEVENT m;

	if (getmouse(&m) != OK || l->t.mode != MODE_LIST || s->list < 0 || m.y < s->list - 1)
		return;
	if (m.y == s->list - 1) { /* a heading sorts, and again the other way round */
		for (int i = 0; i < SORT__MAX; i++) {
			if (m.x < s->heads[i].from || m.x >= s->heads[i].to)
				continue;
			l->t.reverse = (int)l->t.sort == i && !l->t.reverse;
			resort(l, i);
		}
		return;
	}
	if ((size_t)(m.y - s->list) + l->t.first < l->t.n_rows) {
		top_choose(&l->t, m.y - s->list + (ssize_t)l->t.first);
		l->t.rest_until_ms = now_ms() + REST_MS;
	}
}
