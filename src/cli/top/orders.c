/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the user of godwit top orders: moves, pins and signals.
 * Promise: it is done to the process that was chosen, never to another that has got its number. Must not: know keys.
 */
#include <stdlib.h>
#include <string.h>
#include "base/say.h"
#include "cli/core/out.h"
#include "cli/core/reason.h"
#include "cli/core/signal_process.h"
#include "live.h"

/* The chosen process, if this node can give orders about it. */
const json_t *live_target_or_lost(struct live *l)
{
	const json_t *p = top_chosen(&l->t);
	const char *home = out_str(p, "home"), *self = out_str(l->t.view, "self");
	char text[300], name[100];

	if (*l->t.lost) {
		live_say(l, true, "Nothing can be done until this node's godwitd answers again.");
		return nullptr;
	}
	if (!p) {
		live_say(l, false, "Choose a process first, with the arrow keys.");
		return nullptr;
	}
	if (!strcmp(home, self))
		return p;
	(void)snprintf(text, sizeof(text), "%s was started on %s: what is to become of it is said there.",
		       top_name(p, false, name, sizeof(name)), home);
	live_say(l, false, text);
	return nullptr;
}

const json_t *live_target(struct live *l)
{
	const json_t *p = live_target_or_lost(l);

	if (!top_is_lost(p))
		return p;
	live_say(l, false, "It is not there any more; w tells what became of it.");
	return nullptr;
}

/* Another order would take the place of its answer, which may be a refusal. */
static bool awaits_move(struct live *l)
{
	if (l->act.kind == JOB_MOVE)
		live_say(l, false, "The last move is still under way.");
	return l->act.kind == JOB_MOVE;
}

const json_t *live_target_to_move(struct live *l)
{
	const json_t *p = awaits_move(l) ? nullptr : live_target(l);

	if (!json_object_get(p, "kept_until"))
		return p;
	live_say(l, true, "It cannot be moved until its node answers again.");
	return nullptr;
}

static json_t *params_for(const json_t *p)
{
	return json_pack("{s:O, s:O}", "pid", json_object_get(p, "pid"), "start", json_object_get(p, "start"));
}

void live_order_move(struct live *l, const json_t *p, const char *to)
{
	json_t *params = params_for(p);
	struct err e = {0};
	char text[200];

	(void)json_object_set_new(params, "to", json_string(to));
	l->moved = top_id_of(p);
	l->t.back[0] = '\0';
	if (!live_job_begin(l, &l->act, JOB_MOVE, "Migrate", params, 60000, &e)) {
		live_say(l, true, e.text);
		return;
	}
	(void)snprintf(text, sizeof(text), "%s is being moved to %s.", out_str(p, "comm"), to);
	live_say(l, false, text);
}

void live_order_pin(struct live *l, const json_t *p)
{
	struct err e = {0};
	json_t *params;

	if (awaits_move(l))
		return;
	params = params_for(p);
	(void)json_object_set_new(params, "pinned", json_boolean(!out_bool(p, "pinned")));
	if (live_job_begin(l, &l->act, JOB_PIN, "Pin", params, ANSWER_MS, &e))
		live_say(l, false,
			 out_bool(p, "pinned") ? "It may move again."
					       : "It stays where it is until you press p again.");
	else
		live_say(l, true, e.text);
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
	if (live_job_begin(l, &l->act, JOB_LOOK, "Migrate", params, 5000, &e))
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
void live_open_menu(struct live *l)
{
	const json_t *p = live_target_to_move(l), *nodes = json_object_get(l->t.view, "nodes"), *node;
	size_t n = json_array_size(nodes), i, k = 0;
	const json_t **list = p ? calloc(n + 1, sizeof(*list)) : nullptr;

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
		live_say(l, false, "There is no other node.");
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
		live_say(l, true, text);
		return;
	}
	(void)snprintf(text, sizeof(text), "%s is on %s now. It stood still for %s.", out_str(answer, "comm"),
		       out_str(answer, "where"), say_us((uint64_t)out_num(answer, "freeze_us")).s);
	live_say(l, false, text);
	(void)snprintf(l->t.back, sizeof(l->t.back), "%s", out_str(answer, "from"));
	l->back_until_ms = l->said_until_ms;
	l->next_ms = 0;
}

void live_act_came(struct live *l)
{
	_cleanup_json_ json_t *answer = nullptr;
	enum job_kind kind = l->act.kind;
	int line = l->act.line;
	struct err e = {0};
	int r = live_job_answer(&l->act, &answer, &e);

	if (r == 0)
		return;
	if (kind == JOB_MOVE)
		moved(l, answer, &e);
	else if (kind == JOB_LOOK)
		looked(l, line, answer, &e);
	else if (r < 0)
		live_say(l, true, e.text);
	l->next_ms = 0;
}

void live_move_back(struct live *l)
{
	struct err e = {0};
	json_t *params = json_pack("{s:I, s:I, s:s}", "pid", (json_int_t)l->moved.pid, "start",
				   (json_int_t)l->moved.start, "to", l->t.back);

	l->t.back[0] = '\0';
	if (live_job_begin(l, &l->act, JOB_MOVE, "Migrate", params, 60000, &e))
		live_say(l, false, "It is being moved back.");
	else
		live_say(l, true, e.text);
}

void live_send_signal(struct live *l)
{
	const char *name = signal_names[l->t.signal];
	const json_t *p = live_target(l);
	char text[100];
	struct err e = {0};

	if (!p)
		return;
	(void)snprintf(text, sizeof(text), "%s was sent to %s %.0f.", name, out_str(p, "comm"), out_num(p, "pid"));
	if (signal_process(l->cx->at, p, name, &e) < 0)
		live_say(l, true, e.text);
	else
		live_say(l, false, text);
}

void live_choose_signal(struct live *l, int at)
{
	const json_t *p = top_chosen(&l->t);
	char text[400];

	l->t.signal = at;
	l->t.mode = MODE_LIST;
	if (at == 3 || at == 4) { /* nothing is lost by these */
		live_send_signal(l);
		return;
	}
	(void)snprintf(text, sizeof(text), "End %s %.0f on %s (%s)? Its %s of computing would be lost.",
		       out_str(p, "comm"), out_num(p, "pid"), out_str(p, "node"), signal_names[at],
		       say_us((uint64_t)out_num(p, "cpu_us")).s);
	live_say(l, false, text);
	l->t.mode = MODE_CONFIRM;
}
