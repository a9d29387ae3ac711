/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit top: the terminal, the keys, and what they order.
 * Promise: no key waits for the daemon; what is asked for is done to the process that was chosen, never to another that
 * has got its number; the terminal is as before at the end. Must not: draw or word anything that top_draw.c can.
 *
 * What `w` shows is what godwit why prints, run as a child.
 */
#include <curses.h>
#include <errno.h>
#include <fcntl.h>
#include <langinfo.h>
#include <locale.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/file.h"
#include "base/say.h"
#include "cli.h"
#include "client.h"
#include "out.h"
#include "reason.h"
#include "signal_process.h"
#include "top.h"
#include "trace_watch.h"

#define EVERY_MS 1000
#define SHARE 140 /* reading an answer takes so small a part of the time: with the drawing, less than 1 % */
#define ANSWER_MS 5000 /* without an answer for so long there is no news */
#define REST_MS 5000 /* after an arrow key rows keep their places */
#define SAID_MS 8000
#define TRACE_MS 500
#define FRAME_MS 80
#define SLOW_MS 100 /* a terminal that takes longer for a screen gets no flights */
#define TEXT_MAX (64U << 10)

enum job_kind { JOB_NONE, JOB_VIEW, JOB_EVENTS, JOB_MOVE, JOB_PIN, JOB_LOOK };

struct job { /* a request under way */
	enum job_kind kind;
	struct client c;
	uint64_t until_ms;
	int line; /* JOB_LOOK: of the menu */
};

struct live {
	struct top t;
	const struct cli *cx;
	struct job view, events, act;
	uint64_t next_ms, events_ms, said_until_ms, back_until_ms;
	struct top_id moved; /* the process that `b` brings back */
	pid_t child; /* that prints a text; 0: none */
	int child_fd;
	struct watch watch; /* of MODE_TRACE */
	uint64_t trace_ms; /* when it is shown anew */
	bool quit, dirty;
};

static uint64_t now_ms(void)
{
	return clock_mono_ns() / NSEC_PER_MSEC;
}

static void say(struct live *l, bool trouble, const char *text)
{
	(void)snprintf(l->t.said, sizeof(l->t.said), "%s", text);
	l->t.said_trouble = trouble;
	l->said_until_ms = now_ms() + SAID_MS;
	l->dirty = true;
}

/* ---- requests --------------------------------------------------------------------------------------------------- */

static void job_end(struct job *j)
{
	client_close(&j->c);
	*j = (struct job){.c = CLIENT_INIT};
}

static bool job_begin(struct live *l, struct job *j, enum job_kind kind, const char *method, json_t *params,
		      unsigned ms, struct err *e)
{
	_cleanup_json_ json_t *owned = params;

	job_end(j);
	if (client_open(&j->c, l->cx->at, e) < 0 || client_send(&j->c, method, json_incref(owned), false, e) < 0) {
		job_end(j);
		return false;
	}
	j->kind = kind;
	j->until_ms = now_ms() + ms;
	return true;
}

/* 1: *ret is the answer; 0: it has not come yet; -errno: there will be none. */
static int job_answer(struct job *j, json_t **ret, struct err *e)
{
	int r = client_receive(&j->c, clock_mono_ns(), ret, NULL, e);

	if (r < 0 && e->reason == CLI_REASON_TIMEOUT && now_ms() < j->until_ms)
		return 0;
	job_end(j);
	return r < 0 ? r : 1;
}

static void no_news(struct live *l)
{
	char clock[TOP_CLOCK_MAX];

	(void)snprintf(l->t.lost, sizeof(l->t.lost), "No news since %s. Trying again.",
		       top_clock(out_num(l->t.view, "time"), clock));
	l->dirty = true;
}

static void ask_view(struct live *l)
{
	struct err e = {0};

	l->next_ms = now_ms() + EVERY_MS;
	if (!job_begin(l, &l->view, JOB_VIEW, "Cluster", json_pack("{s:b}", "all", l->t.all), ANSWER_MS, &e) &&
	    !*l->t.lost)
		no_news(l);
}

static void view_came(struct live *l)
{
	clock_t began = clock(); /* of the processor: a busy machine is no reason to look less often */
	uint64_t cost;
	json_t *view = NULL;
	struct err e = {0};
	int r = job_answer(&l->view, &view, &e);

	if (r == 0)
		return;
	l->dirty = true;
	if (r < 0) {
		no_news(l);
		return;
	}
	if (l->t.frozen || l->t.mode == MODE_MOVE || l->t.mode == MODE_SIGNAL || l->t.mode == MODE_CONFIRM) {
		l->t.lost[0] = '\0';
		json_decref(view);
		return;
	}
	l->t.now_ms = now_ms();
	top_take(&l->t, view);
	cost = (uint64_t)(clock() - began) * 1000 / CLOCKS_PER_SEC;
	if (cost * SHARE > EVERY_MS)
		l->next_ms = now_ms() + cost * SHARE;
}

static void events_came(struct live *l)
{
	_cleanup_json_ json_t *answer = NULL;
	struct err e = {0};

	if (job_answer(&l->events, &answer, &e) <= 0)
		return;
	json_decref(l->t.events);
	l->t.events = json_incref(json_object_get(answer, "events"));
	l->dirty = true;
}

/* ---- orders ----------------------------------------------------------------------------------------------------- */

/* The chosen process, if this node can give orders about it. */
static const json_t *target_or_lost(struct live *l)
{
	const json_t *p = top_chosen(&l->t);
	const char *home = out_str(p, "home"), *self = out_str(l->t.view, "self");
	char text[300], name[100];

	if (*l->t.lost) {
		say(l, true, "Nothing can be done until this node's godwitd answers again.");
		return NULL;
	}
	if (!p) {
		say(l, false, "Choose a process first, with the arrow keys.");
		return NULL;
	}
	if (!strcmp(home, self))
		return p;
	(void)snprintf(text, sizeof(text), "%s was started on %s: what is to become of it is said there.",
		       top_name(p, false, name, sizeof(name)), home);
	say(l, false, text);
	return NULL;
}

static const json_t *target(struct live *l)
{
	const json_t *p = target_or_lost(l);

	if (!top_is_lost(p))
		return p;
	say(l, false, "It is not there any more; w tells what became of it.");
	return NULL;
}

static const json_t *target_to_move(struct live *l)
{
	const json_t *p = target(l);

	if (!json_object_get(p, "kept_until"))
		return p;
	say(l, true, "It cannot be moved until its node answers again.");
	return NULL;
}

static json_t *params_for(const json_t *p)
{
	return json_pack("{s:O, s:O}", "pid", json_object_get(p, "pid"), "start", json_object_get(p, "start"));
}

static void order_move(struct live *l, const json_t *p, const char *to)
{
	json_t *params = params_for(p);
	struct err e = {0};
	char text[200];

	(void)json_object_set_new(params, "to", json_string(to));
	l->moved = top_id_of(p);
	l->t.back[0] = '\0';
	if (!job_begin(l, &l->act, JOB_MOVE, "Migrate", params, 60000, &e)) {
		say(l, true, e.text);
		return;
	}
	(void)snprintf(text, sizeof(text), "%s is being moved to %s.", out_str(p, "comm"), to);
	say(l, false, text);
}

static void order_pin(struct live *l, const json_t *p)
{
	json_t *params = params_for(p);
	struct err e = {0};

	(void)json_object_set_new(params, "pinned", json_boolean(!out_bool(p, "pinned")));
	if (job_begin(l, &l->act, JOB_PIN, "Pin", params, ANSWER_MS, &e))
		say(l, false,
		    out_bool(p, "pinned") ? "It may move again." : "It stays where it is until you press p again.");
	else
		say(l, true, e.text);
}

/* Asks what would become of a move to the next node of the menu. */
static void look_next(struct live *l, int line)
{
	const json_t *p = top_chosen(&l->t);
	struct err e = {0};
	json_t *params;

	if (line >= l->t.n_menu || !p || l->t.mode != MODE_MOVE)
		return;
	params = params_for(p);
	(void)json_object_set_new(params, "to", json_string(l->t.menu[line].node));
	(void)json_object_set_new(params, "dry_run", json_true());
	if (job_begin(l, &l->act, JOB_LOOK, "Migrate", params, 5000, &e))
		l->act.line = line;
	else
		(void)snprintf(l->t.menu[line].text, sizeof(l->t.menu[line].text), "no: %s", e.text);
}

static void looked(struct live *l, int line, const json_t *answer, const struct err *e)
{
	struct top_menu *m = &l->t.menu[line];
	const json_t *refusal = json_array_get(json_object_get(answer, "refusals"), 0);
	double gain = out_num(answer, "gain");
	struct said times = say_milli((uint64_t)(gain * 1000 + 0.5));
	char speed[60] = "", fast[50];

	(void)snprintf(fast, sizeof(fast), "%s times as fast", times.s);
	if (gain > 0)
		(void)snprintf(speed, sizeof(speed), "%s   ", strcmp(times.s, "1") ? fast : "as fast as here");
	m->possible = answer && out_bool(answer, "possible");
	if (m->possible)
		(void)snprintf(m->text, sizeof(m->text), "%sstands still about %s", speed,
			       say_us((uint64_t)out_num(answer, "freeze_us")).s);
	else
		(void)snprintf(m->text, sizeof(m->text), "no: %s", refusal ? out_str(refusal, "sentence") : e->text);
	l->dirty = true;
	look_next(l, line + 1);
}

static int compare_room(const void *a, const void *b)
{
	const json_t *x = *(const json_t *const *)a, *y = *(const json_t *const *)b;
	double rx = out_num(x, "cpus") - out_num(x, "programs"), ry = out_num(y, "cpus") - out_num(y, "programs");

	return rx > ry ? -1 : rx < ry;
}

/* The nodes with the most room. */
static void open_menu(struct live *l)
{
	const json_t *p = target_to_move(l), *nodes = json_object_get(l->t.view, "nodes"), *node;
	size_t n = json_array_size(nodes), i, k = 0;
	const json_t **list = p ? calloc(n + 1, sizeof(*list)) : NULL;

	if (!list)
		return;
	json_array_foreach(nodes, i, node)
	{
		if (strcmp(out_str(node, "name"), out_str(p, "node")) != 0 && !strcmp(out_str(node, "state"), "up"))
			list[k++] = node;
	}
	qsort(list, k, sizeof(*list), compare_room);
	l->t.n_menu = k < TOP_MENU_MAX ? (int)k : TOP_MENU_MAX;
	for (i = 0; i < (size_t)l->t.n_menu; i++) {
		l->t.menu[i] = (struct top_menu){.text = "..."};
		(void)snprintf(l->t.menu[i].node, sizeof(l->t.menu[i].node), "%s", out_str(list[i], "name"));
	}
	free(list);
	l->t.at = 0;
	if (!l->t.n_menu) {
		say(l, false, "There is no other node.");
		return;
	}
	l->t.mode = MODE_MOVE;
	look_next(l, 0);
}

static void moved(struct live *l, const json_t *answer, const struct err *e)
{
	char text[sizeof(l->t.said)];

	if (!answer) {
		(void)snprintf(text, sizeof(text), "%s. %s", e->text, cli_advice(e->reason));
		say(l, true, text);
		return;
	}
	(void)snprintf(text, sizeof(text), "%s is on %s now. It stood still for %s.", out_str(answer, "comm"),
		       out_str(answer, "where"), say_us((uint64_t)out_num(answer, "freeze_us")).s);
	say(l, false, text);
	(void)snprintf(l->t.back, sizeof(l->t.back), "%s", out_str(answer, "from"));
	l->back_until_ms = l->said_until_ms;
	l->next_ms = 0;
}

static void act_came(struct live *l)
{
	_cleanup_json_ json_t *answer = NULL;
	enum job_kind kind = l->act.kind;
	int line = l->act.line;
	struct err e = {0};
	int r = job_answer(&l->act, &answer, &e);

	if (r == 0)
		return;
	if (kind == JOB_MOVE)
		moved(l, answer, &e);
	else if (kind == JOB_LOOK)
		looked(l, line, answer, &e);
	else if (r < 0)
		say(l, true, e.text);
	l->next_ms = 0;
}

static void move_back(struct live *l)
{
	struct err e = {0};
	json_t *params = json_pack("{s:I, s:I, s:s}", "pid", (json_int_t)l->moved.pid, "start",
				   (json_int_t)l->moved.start, "to", l->t.back);

	l->t.back[0] = '\0';
	if (job_begin(l, &l->act, JOB_MOVE, "Migrate", params, 60000, &e))
		say(l, false, "It is being moved back.");
	else
		say(l, true, e.text);
}

static void send_signal(struct live *l)
{
	const char *name = signal_names[l->t.signal];
	const json_t *p = target(l);
	char text[100];
	struct err e = {0};

	if (!p)
		return;
	(void)snprintf(text, sizeof(text), "%s was sent to %s %.0f.", name, out_str(p, "comm"), out_num(p, "pid"));
	if (signal_process(l->cx->at, p, name, &e) < 0)
		say(l, true, e.text);
	else
		say(l, false, text);
}

static void choose_signal(struct live *l, int at)
{
	const json_t *p = top_chosen(&l->t);
	char text[400];

	l->t.signal = at;
	l->t.mode = MODE_LIST;
	if (at == 3 || at == 4) { /* nothing is lost by these */
		send_signal(l);
		return;
	}
	(void)snprintf(text, sizeof(text), "End %s %.0f on %s (%s)? Its %s of computing would be lost.",
		       out_str(p, "comm"), out_num(p, "pid"), out_str(p, "node"), signal_names[at],
		       say_us((uint64_t)out_num(p, "cpu_us")).s);
	say(l, false, text);
	l->t.mode = MODE_CONFIRM;
}

/* ---- texts of other verbs --------------------------------------------------------------------------------------- */

static void text_close(struct live *l)
{
	if (l->child > 0) {
		(void)kill(l->child, SIGTERM);
		(void)close(l->child_fd);
		(void)waitpid(l->child, NULL, 0);
	}
	l->child = 0;
	l->child_fd = -1;
	watch_end(&l->watch);
	free(l->t.text);
	l->t.text = NULL;
}

static void why_open(struct live *l)
{
	const json_t *p = target_or_lost(l);
	char pid[24], at[300];
	int fds[2];

	if (!p || pipe2(fds, O_CLOEXEC) < 0)
		return;
	text_close(l);
	(void)snprintf(pid, sizeof(pid), "%.0f", out_num(p, "pid"));
	(void)snprintf(at, sizeof(at), "--at=%s", l->cx->at ? l->cx->at : "");
	l->child = fork();
	if (l->child == 0) {
		int null = open("/dev/null", O_RDONLY);

		(void)dup2(null, 0);
		(void)dup2(fds[1], 1);
		(void)dup2(fds[1], 2);
		(void)execl("/proc/self/exe", "godwit", "why", pid, l->cx->at ? at : NULL, NULL);
		_exit(127);
	}
	(void)close(fds[1]);
	(void)fcntl(fds[0], F_SETFL, O_NONBLOCK);
	l->child_fd = fds[0];
	l->t.mode = MODE_WHY;
	l->t.at = 0;
	l->t.text = strdup("");
}

static void trace_show(struct live *l)
{
	free(l->t.text);
	l->t.text = watch_text(&l->watch);
	l->trace_ms = now_ms() + TRACE_MS;
	l->dirty = true;
}

static void trace_open(struct live *l)
{
	const json_t *p = target(l);
	struct err e = {0};

	if (!p)
		return;
	text_close(l);
	if (watch_begin(&l->watch, l->cx->at, p, &e) < 0) {
		say(l, true, e.text);
		watch_end(&l->watch);
		return;
	}
	l->t.mode = MODE_TRACE;
	l->t.at = 0;
	trace_show(l);
}

static void text_came(struct live *l)
{
	char buf[8192];
	ssize_t n = read(l->child_fd, buf, sizeof(buf) - 1);
	size_t old = l->t.text ? strlen(l->t.text) : 0;
	char *more;

	if (n <= 0) {
		if (n == 0 || errno != EAGAIN) {
			(void)close(l->child_fd);
			l->child_fd = -1;
		}
		return;
	}
	buf[n] = '\0';
	more = old + (size_t)n > TEXT_MAX ? NULL : realloc(l->t.text, old + (size_t)n + 1);
	if (!more)
		return;
	memcpy(more + old, buf, (size_t)n + 1);
	l->t.text = more;
	l->dirty = true;
}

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

/* ---- keys ------------------------------------------------------------------------------------------------------- */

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
		why_open(l);
		break;
	case 't':
		trace_open(l);
		break;
	case 'm':
		open_menu(l);
		break;
	case 'h':
		p = target_to_move(l);
		if (p)
			order_move(l, p, "home");
		break;
	case 'b':
		if (*l->t.back)
			move_back(l);
		break;
	case 'p':
		p = target(l);
		if (p)
			order_pin(l, p);
		break;
	case 'k':
		if (target(l)) {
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

static void key_filter(struct live *l, int key)
{
	size_t n = strlen(l->t.filter);

	if (key == 27)
		l->t.filter[0] = '\0';
	else if ((key == KEY_BACKSPACE || key == 127 || key == 8) && n)
		l->t.filter[n - 1] = '\0';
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
		text_close(l);
		l->t.mode = MODE_LIST;
	}
}

static void on_key(struct live *l, int key)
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
			choose_signal(l, taken);
		break;
	case MODE_MOVE:
		taken = key_menu(l, key, l->t.n_menu);
		if (taken >= 0) {
			l->t.mode = MODE_LIST;
			if (top_chosen(&l->t))
				order_move(l, top_chosen(&l->t), l->t.menu[taken].node);
		}
		break;
	case MODE_CONFIRM: /* anything but y leaves it */
		l->t.mode = MODE_LIST;
		l->t.said[0] = '\0';
		if (key == 'y')
			send_signal(l);
		break;
	case MODE_WHY:
	case MODE_HELP:
	case MODE_TRACE:
		key_text(l, key);
		break;
	}
}

static void on_mouse(struct live *l, const struct top_screen *s)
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

/* ---- the terminal ----------------------------------------------------------------------------------------------- */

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
		(void)setcchar(&c, text, attrs[s->cells[i].look], pairs[s->cells[i].look], NULL);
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
		view_came(l);
	if (l->act.kind && (fds[2].revents || now_ms() >= l->act.until_ms))
		act_came(l);
	if (l->events.kind && (fds[3].revents || now_ms() >= l->events.until_ms))
		events_came(l);
	if (fds[4].revents)
		text_came(l);
	(void)watch_look(&l->watch);
	if (l->t.mode == MODE_TRACE && now_ms() >= l->trace_ms)
		trace_show(l);
	if (fds[0].revents & (POLLHUP | POLLERR))
		l->quit = true;
}

static void ask(struct live *l, const struct top_screen *s)
{
	struct err e = {0};

	if (!l->view.kind && now_ms() >= l->next_ms)
		ask_view(l);
	if (s->w >= 140 && s->h >= 40 && !l->events.kind && now_ms() >= l->events_ms) {
		l->events_ms = now_ms() + 5000;
		(void)job_begin(l, &l->events, JOB_EVENTS, "History",
				json_pack("{s:I}", "since_us", (json_int_t)(clock_real_ns() / 1000 - 3600000000ULL)),
				5000, &e);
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
	(void)sigaction(SIGINT, &end, NULL);
	(void)sigaction(SIGTERM, &end, NULL);
	(void)sigaction(SIGHUP, &end, NULL);
	(void)cbreak();
	(void)noecho();
	(void)nonl();
	(void)keypad(stdscr, TRUE);
	(void)nodelay(stdscr, TRUE);
	(void)set_escdelay(25);
	(void)mousemask(BUTTON1_PRESSED | BUTTON1_CLICKED, NULL);
	looks();
	l->dirty = true;
	while (!l->quit && !told_to_end) {
		ask(l, &s);
		if (l->dirty || s.w != COLS || s.h != LINES)
			show(l, &s);
		wait_for_news(l);
		while ((key = getch()) != ERR) {
			if (key == KEY_MOUSE)
				on_mouse(l, &s);
			if (top_is_small(&s)) /* no question could be seen */
				l->quit |= key == 'q' || key == KEY_F(10);
			else
				on_key(l, key == '\r' ? '\n' : key);
			l->dirty = true;
		}
	}
	(void)endwin();
	text_close(l);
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
	else
		r = run(&l);
	job_end(&l.view);
	job_end(&l.act);
	job_end(&l.events);
	top_release(&l.t);
	return r;
}
