/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit top: the terminal, and the loop that waits for keys and answers.
 * Promise: the terminal is as before at the end. Must not: draw or word anything that draw.c can.
 */
#include <curses.h>
#include <fcntl.h>
#include <langinfo.h>
#include <locale.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "live.h"

#define FRAME_MS 80
#define SLOW_MS 100 /* a terminal that takes longer for a screen gets no flights */

static volatile sig_atomic_t told_to_end;

static void on_end(int nr)
{
	told_to_end = nr;
}

static attr_t attrs[LOOK__MAX];
static short pairs[LOOK__MAX];

static void looks(void)
{
	const char *no = getenv("NO_COLOR");

	attrs[LOOK_BOLD] = A_BOLD;
	attrs[LOOK_DIM] = A_DIM;
	attrs[LOOK_CAME] = A_UNDERLINE;
	attrs[LOOK_CHOSEN] = attrs[LOOK_KEY] = A_REVERSE;
	attrs[LOOK_TROUBLE] = A_BOLD | A_REVERSE;
	if ((no && *no) || !has_colors() || start_color() == ERR || use_default_colors() == ERR)
		return;
	(void)init_pair(1, COLOR_CYAN, -1);
	(void)init_pair(2, COLOR_YELLOW, -1);
	(void)init_pair(3, COLOR_BLACK, COLOR_WHITE);
	(void)init_pair(4, COLOR_WHITE, COLOR_RED);
	pairs[LOOK_HOME] = 1;
	pairs[LOOK_AWAY] = pairs[LOOK_CAME] = 2;
	pairs[LOOK_KEY] = 3;
	pairs[LOOK_TROUBLE] = 4;
	attrs[LOOK_HOME] = attrs[LOOK_AWAY] = attrs[LOOK_TROUBLE] = A_BOLD;
	attrs[LOOK_CAME] = A_BOLD | A_UNDERLINE;
	attrs[LOOK_KEY] = 0;
}

/* curses writes only what has changed. */
static void show(struct live *l, struct top_screen *s)
{
	getmaxyx(stdscr, s->h, s->w);
	l->t.now_ms = now_ms();
	if (l->t.now_ms > l->said_until_ms && l->t.mode != MODE_CONFIRM)
		l->t.said[0] = '\0';
	if (l->t.now_ms > l->back_until_ms)
		l->t.back[0] = '\0';
	top_draw(&l->t, s);
	for (int i = 0; s->cells && i < s->w * s->h; i++) {
		wchar_t text[2] = {s->cells[i].c, 0};
		cchar_t c;

		if (!text[0])
			continue;
		(void)setcchar(&c, text, attrs[s->cells[i].look], pairs[s->cells[i].look], nullptr);
		(void)mvadd_wch(i / s->w, i % s->w, &c);
	}
	(void)move(s->cursor >= 0 ? s->cursor : s->h - 1, 0);
	(void)refresh();
	l->dirty = false;
	l->t.still = cli_given(l->cx, "still") || now_ms() > l->t.now_ms + SLOW_MS;
}

static void wait_for_news(struct live *l)
{
	struct pollfd fds[] = {{.fd = STDIN_FILENO, .events = POLLIN},
			       {.fd = l->view.c.fd, .events = POLLIN},
			       {.fd = l->act.c.fd, .events = POLLIN},
			       {.fd = l->events.c.fd, .events = POLLIN},
			       {.fd = l->child > 0 ? l->child_fd : -1, .events = POLLIN},
			       {.fd = l->watch.c.fd, .events = POLLIN}};
	uint64_t now = now_ms(), next = l->view.kind ? l->view.until_ms : l->next_ms;

	if (now < l->t.flight_until_ms) {
		next = next < now + FRAME_MS ? next : now + FRAME_MS;
		l->dirty = true;
	}
	if (poll(fds, ARRAY_SIZE(fds), next > now ? (int)(next - now) : 0) < 0)
		return;
	if (l->view.kind && (fds[1].revents || now_ms() >= l->view.until_ms))
		live_view_came(l);
	if (l->act.kind && (fds[2].revents || now_ms() >= l->act.until_ms))
		live_act_came(l);
	if (l->events.kind && (fds[3].revents || now_ms() >= l->events.until_ms))
		live_events_came(l);
	if (fds[4].revents)
		live_text_came(l);
	(void)watch_poll(&l->watch);
	if (l->t.mode == MODE_TRACE && now_ms() >= l->trace_ms)
		live_trace_show(l);
	if (fds[0].revents & (POLLHUP | POLLERR))
		l->quit = true;
}

static void ask(struct live *l, const struct top_screen *s)
{
	struct err e = {0};

	if (!l->view.kind && now_ms() >= l->next_ms)
		live_ask_view(l);
	if (s->w >= 140 && s->h >= 40 && !l->events.kind && now_ms() >= l->events_ms) {
		l->events_ms = now_ms() + 5000;
		(void)live_job_begin(
		    l, &l->events, JOB_EVENTS, "History",
		    json_pack("{s:I}", "since_us", (json_int_t)(clock_real_ns() / 1000 - 3600000000ULL)), 5000, &e);
	}
}

static int run(struct live *l)
{
	struct sigaction end = {.sa_handler = on_end}; /* without SA_RESTART: it ends a wait */
	struct top_screen s = {.cursor = -1};
	struct err e = {0};
	int key;

	l->t.now_ms = now_ms();
	if (top_ask(&l->t, l->cx->at, &e) < 0)
		return cli_fail(&e);
	l->next_ms = now_ms() + EVERY_MS;
	if (!initscr())
		return CLI_FAILED;
	(void)sigaction(SIGINT, &end, nullptr);
	(void)sigaction(SIGTERM, &end, nullptr);
	(void)sigaction(SIGHUP, &end, nullptr);
	(void)cbreak();
	(void)noecho();
	(void)nonl();
	(void)keypad(stdscr, TRUE);
	(void)nodelay(stdscr, TRUE);
	(void)set_escdelay(25);
	(void)mousemask(BUTTON1_PRESSED | BUTTON1_CLICKED, nullptr);
	looks();
	l->dirty = true;
	while (!l->quit && !told_to_end) {
		ask(l, &s);
		if (l->dirty || s.w != COLS || s.h != LINES)
			show(l, &s);
		wait_for_news(l);
		while ((key = getch()) != ERR) {
			if (key == KEY_MOUSE)
				live_on_mouse(l, &s);
			if (top_is_small(&s)) /* no question could be seen */
				l->quit |= key == 'q' || key == KEY_F(10);
			else
				live_on_key(l, key == '\r' ? '\n' : key);
			l->dirty = true;
		}
	}
	(void)endwin();
	live_text_close(l);
	top_screen_free(&s);
	return CLI_OK;
}

int verb_top(struct cli *cx)
{
	struct live l = {.cx = cx,
			 .view.c = CLIENT_INIT,
			 .act.c = CLIENT_INIT,
			 .events.c = CLIENT_INIT,
			 .child_fd = -1,
			 .watch.c = CLIENT_INIT};
	const char *term = getenv("TERM"), *plain = getenv("GODWIT_PLAIN");
	int r;

	(void)setlocale(LC_ALL, "");
	l.t.ascii = strcmp(nl_langinfo(CODESET), "UTF-8") != 0;
	l.t.all = cli_given(cx, "all");
	if (cli_given(cx, "json") || cli_given(cx, "once") || !isatty(STDOUT_FILENO))
		r = top_once(&l.t, cx->at, cli_given(cx, "json"));
	else if (cli_given(cx, "plain") || !term || !strcmp(term, "dumb") || (plain && *plain))
		r = top_plain(&l.t, cx->at);
	else if (!isatty(STDIN_FILENO)) /* no key could end it */
		r = top_once(&l.t, cx->at, false);
	else
		r = run(&l);
	live_job_end(&l.view);
	live_job_end(&l.act);
	live_job_end(&l.events);
	top_release(&l.t);
	return r;
}
