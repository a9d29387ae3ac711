/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The three answers; see summary.h. */
#include "summary.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include "base/cleanup.h"
#include "base/say.h"
#include "wire/reasons.h"
#include "wire/wire.h"
#include "node/core/json.h"

#define WAITS_MUCH 0.05 /* share of its time for which a process waits for a processor, from which on it is said */
#define HOME_MUCH 0.10 /* the same, for calls that are done at home */
#define WAITS_VERY 0.30 /* either share from which on it is no little matter */
#define CROWDED 1.4 /* programs for a processor from which on it is no little matter */
#define LONG_AGO 3600 /* seconds */
#define TEXT_MAX 400
#define ARGUMENTS_MAX 24 /* bytes of them that stand beside a program's name */
#define MANY_MOVES 10 /* of more in 10 s, no single one is worth the sentence */

struct text {
	char s[TEXT_MAX];
	size_t len;
};

_printf_(2, 3) static void put(struct text *t, const char *fmt, ...)
{
	va_list ap;
	int n;

	va_start(ap, fmt);
	n = vsnprintf(t->s + t->len, sizeof(t->s) - t->len, fmt, ap);
	va_end(ap);
	if (n > 0)
		t->len = t->len + (size_t)n < sizeof(t->s) ? t->len + (size_t)n : sizeof(t->s) - 1;
}

static const char *get_string(const json_t *o, const char *key)
{
	const char *s = json_string_value(json_object_get(o, key));

	return s ? s : "";
}

static double get_number(const json_t *o, const char *key)
{
	return json_number_value(json_object_get(o, key));
}

static bool get_bool(const json_t *o, const char *key)
{
	return json_is_true(json_object_get(o, key));
}

static uint64_t to_milli(double v)
{
	return v > 0 ? (uint64_t)(v * 1000 + 0.5) : 0;
}

static const json_t *node_named(const json_t *view, const char *name)
{
	const json_t *node;
	size_t i;

	json_array_foreach(json_object_get(view, "nodes"), i,
			   node) if (!strcmp(get_string(node, "name"), name)) return node;
	return nullptr;
}

static const char *plural_ending(struct said number)
{
	return strcmp(number.s, "1") ? "s" : "";
}

static void put_clock(struct text *t, time_t at)
{
	struct tm tm;
	char buf[16];

	if (localtime_r(&at, &tm) && strftime(buf, sizeof(buf), "%H:%M:%S", &tm))
		put(t, "%s", buf);
}

static json_t *make_answer(const char *question, const char *brief, const char *state, const struct text *text,
			   const struct text *more)
{
	return json_pack("{s:s, s:s, s:s, s:o, s:o}", "question", question, "short", brief, "state", state, "text",
			 json_text(text->s), "more", json_text(more->s));
}

/* ---- is my work running? ----------------------------------------------------------------------------------------- */

struct mine {
	unsigned all, away, stopped, silent, nodes;
	unsigned queued; /* they have yet to begin, and count nowhere else */
	unsigned paused; /* they wait for room, and count nowhere else either */
	unsigned unmeasured; /* nobody knows whether they wait */
	double cpu; /* of those that are heard of */
	const char *on; /* a node of those that are away */
};

static void count_own(const json_t *view, struct mine *m)
{
	json_t *nodes = json_object();
	const json_t *p;
	size_t i;

	*m = (struct mine){0};
	json_array_foreach(json_object_get(view, "processes"), i, p)
	{
		m->queued += get_bool(p, "own") && get_bool(p, "queued");
		m->paused += get_bool(p, "own") && get_bool(p, "paused");
		if (!get_bool(p, "own") || get_bool(p, "queued") || get_bool(p, "paused"))
			continue;
		m->all++;
		m->silent += get_bool(p, "silent");
		m->unmeasured += get_bool(p, "silent") ||
				 (get_number(p, "cpu") > 0 && !json_is_number(json_object_get(p, "waits")));
		m->cpu += get_bool(p, "silent") ? 0 : get_number(p, "cpu");
		m->stopped += !get_bool(p, "silent") &&
			      (!strcmp(get_string(p, "state"), "stopped") || !strcmp(get_string(p, "node"), HOST_DISK));
		if (!strcmp(get_string(p, "node"), get_string(p, "home")) || !strcmp(get_string(p, "node"), HOST_DISK))
			continue;
		m->away++;
		m->on = get_string(p, "node");
		(void)json_object_set_new(nodes, m->on, json_true());
	}
	m->nodes = (unsigned)json_object_size(nodes);
	json_decref(nodes);
}

static void put_places(struct text *t, const struct mine *m)
{
	if (m->all == 1 && m->away)
		put(t, "1 process, away on %s.", m->on);
	else if (m->all == 1)
		put(t, "1 process, at home.");
	else if (!m->away)
		put(t, "%s processes, all at home.", say_count(m->all).s);
	else if (m->away == m->all && m->nodes == 1)
		put(t, "%s processes, all on %s.", say_count(m->all).s, m->on);
	else if (m->away == m->all)
		put(t, "%s processes, all away on %u nodes.", say_count(m->all).s, m->nodes);
	else
		put(t, "%s processes: %s at home, %s away", say_count(m->all).s, say_count(m->all - m->away).s,
		    say_count(m->away).s);
	if (m->away && m->away < m->all && m->nodes > 2)
		put(t, " on %u nodes", m->nodes);
	if (m->away && m->away < m->all)
		put(t, ".");
}

static void put_queued(struct text *t, const struct mine *m)
{
	if (m->queued)
		put(t, " %s more wait%s to begin.", say_count(m->queued).s, m->queued == 1 ? "s" : "");
}

static json_t *answer_running(const json_t *view, const struct mine *m)
{
	double here = get_number(node_named(view, get_string(view, "self")), "cpus");
	struct text text = {.len = 0}, more = {.len = 0};
	struct said cpu = say_milli(to_milli(m->cpu)), alone = say_milli(to_milli(here));
	unsigned heard = m->all - m->silent;
	const char *gets = heard == 1 ? "It gets" : "They get";

	if (!m->all && m->paused) {
		put(&text,
		    m->paused == 1 ? "No. Your process is paused until there is room."
				   : "No. Your %s processes are paused until there is room.",
		    say_count(m->paused).s);
		put_queued(&text, m);
		return make_answer("Is my work running?", "Running?", "attention", &text, &more);
	}
	if (!m->all && m->queued) {
		put(&text,
		    m->queued == 1 ? "Not yet. Your job waits to begin." : "Not yet. Your %s jobs wait to begin.",
		    say_count(m->queued).s);
		return make_answer("Is my work running?", "Running?", "attention", &text, &more);
	}
	if (!m->all && json_array_size(json_object_get(view, "missing"))) {
		put(&text, "None of your processes is on the nodes that answer.");
		return make_answer("Is my work running?", "Running?", "none", &text, &more);
	}
	if (!m->all) {
		put(&text, "None of your processes is under Godwit.");
		put(&more, "Start one: godwit run PROGRAM");
		return make_answer("Is my work running?", "Running?", "none", &text, &more);
	}
	if (m->stopped == m->all) {
		put(&text, m->all == 1 ? "No. Your process is stopped." : "No. All %u processes are stopped.", m->all);
		put(&more, "SIGCONT lets %s go on.", m->all == 1 ? "it" : "them");
		return make_answer("Is my work running?", "Running?", "attention", &text, &more);
	}
	if (!heard) {
		put(&text, m->all == 1 ? "Nothing is known of your process." : "Nothing is known of your %s processes.",
		    say_count(m->all).s);
		return make_answer("Is my work running?", "Running?", "attention", &text, &more);
	}
	if (m->silent) {
		put(&text, "%s of your %s processes run%s; of %s nothing is known.", say_count(heard - m->stopped).s,
		    say_count(m->all).s, heard - m->stopped == 1 ? "s" : "", say_count(m->silent).s);
	} else {
		put(&text, "Yes. ");
		put_places(&text, m);
	}
	if (m->paused)
		put(&text, " %s more %s paused.", say_count(m->paused).s, m->paused == 1 ? "is" : "are");
	put_queued(&text, m);
	if (m->stopped)
		put(&more, "%u of them %s stopped. ", m->stopped, m->stopped == 1 ? "is" : "are");
	if (!strcmp(cpu.s, "0"))
		put(&more, heard == 1 ? "It hardly computes." : "They hardly compute.");
	else if (m->cpu > here && here > 0 && strcmp(cpu.s, alone.s) != 0)
		put(&more, "%s %s processor%s; %s alone has %s.", gets, cpu.s, plural_ending(cpu),
		    get_string(view, "self"), alone.s);
	else
		put(&more, "%s %s processor%s.", gets, cpu.s, plural_ending(cpu));
	return make_answer("Is my work running?", "Running?", m->silent ? "attention" : "ok", &text, &more);
}

/* ---- could it be faster? ---------------------------------------------------------------------------------------- */

/* The node that has been silent for longest and has own processes; how many in *ret. */
static const json_t *silent_node(const json_t *view, unsigned *ret)
{
	const json_t *node, *p, *worst = nullptr;
	size_t i, k;

	json_array_foreach(json_object_get(view, "nodes"), i, node)
	{
		unsigned there = 0;

		if (get_number(node, "silent_s") <= 0 ||
		    (worst && get_number(node, "silent_s") <= get_number(worst, "silent_s")))
			continue;
		json_array_foreach(json_object_get(view, "processes"), k, p)
		    there += get_bool(p, "own") && !strcmp(get_string(p, "node"), get_string(node, "name"));
		if (there) {
			worst = node;
			*ret = there;
		}
	}
	return worst;
}

/* Until when the first of them is waited for. Nobody waits where only the daemon is silent: its processes go on. */
static void put_kept(struct text *t, const json_t *view, const char *node, unsigned there)
{
	double first = 0, left;
	const json_t *p;
	size_t i;

	json_array_foreach(json_object_get(view, "processes"), i, p)
	{
		double until = get_bool(p, "own") && !strcmp(get_string(p, "node"), node) ? get_number(p, "kept_until")
											  : 0;

		first = until > 0 && (!first || until < first) ? until : first;
	}
	left = first - get_number(view, "time");
	if (left <= 0) {
		put(t, "godwit doctor looks for the cause.");
		return;
	}
	put(t, there == 1 ? "It is kept " : "They are kept ");
	if (left >= 24 * 3600) {
		put(t, "for %s.", say_seconds((uint64_t)left).s);
		return;
	}
	put(t, "until ");
	put_clock(t, (time_t)first);
	put(t, ".");
}

/* The own process for which the figure is greatest, if that is more than `much`. */
static const json_t *top_process(const json_t *view, const char *figure, double much)
{
	const json_t *p, *best = nullptr;
	size_t i;

	json_array_foreach(json_object_get(view, "processes"), i, p)
	{
		if (get_bool(p, "own") && !get_bool(p, "silent") && get_number(p, figure) > much) {
			much = get_number(p, figure);
			best = p;
		}
	}
	return best;
}

/* Why those that wait on the node do not leave it: one sentence for each kind, two at most. */
static void put_why_not(struct text *t, const json_t *view, const char *node)
{
	const json_t *p, *there;
	bool confined = false, little = false;
	size_t i;

	json_array_foreach(json_object_get(view, "processes"), i, p)
	{
		there = json_object_get(p, "why_there");
		if (!get_bool(p, "own") || strcmp(get_string(p, "node"), node) != 0 ||
		    get_number(p, "waits") <= WAITS_MUCH)
			continue;
		if (!confined && !strcmp(get_string(there, "kind"), "confine")) {
			put(t, "%s%s cannot leave: %s.", *t->s ? " " : "", get_string(p, "comm"),
			    get_string(there, "sentence"));
			confined = true;
		} else if (!little && !strcmp(get_string(there, "reason"), "low-load")) {
			put(t, "%sFor %s a move would gain too little.", *t->s ? " " : "", get_string(p, "comm"));
			little = true;
		}
	}
}

static bool put_alone(struct text *t, const json_t *view)
{
	bool alone = json_array_size(json_object_get(view, "nodes")) < 2;

	if (alone && !strcmp(get_string(node_named(view, get_string(view, "self")), "state"), "single"))
		put(t, "This machine is in no cluster yet: see godwit init and godwit join.");
	else if (alone)
		put(t, "There is no other node yet: godwit token makes an invitation.");
	return alone;
}

static const char *find_crowded(const json_t *view, const json_t *waits, struct text *text, struct text *more)
{
	const char *name = get_string(waits, "node");
	const json_t *node = node_named(view, name), *why = json_object_get(waits, "why_there");
	double programs = get_number(node, "programs"), cpus = get_number(node, "cpus");
	struct said wanted = say_milli(to_milli(programs)), there = say_milli(to_milli(cpus));
	bool much = (cpus > 0 && programs >= CROWDED * cpus) || get_number(waits, "waits") >= WAITS_VERY;
	const char *comm = get_string(waits, "comm");

	put(text, "%s: ", much ? "Yes" : "A little");
	if (programs > cpus && strcmp(wanted.s, there.s) != 0) /* not: 1 program has only 1 processor */
		put(text, "%s is crowded. %s program%s %s processor%s.", name, wanted.s,
		    strcmp(wanted.s, "1") ? "s share" : " has only", there.s, plural_ending(there));
	else
		put(text, "%s waits for a processor of %s for %s of its time.", comm, name,
		    say_percent((uint32_t)to_milli(get_number(waits, "waits"))).s);
	if (!put_alone(more, view))
		put_why_not(more, view, name);
	if (more->len)
		return much ? "attention" : "little";
	if (!strcmp(get_string(waits, "state"), "moving"))
		put(more, "%s is being moved.", comm);
	else if (strcmp(name, get_string(waits, "home")) != 0) /* its reason tells why it came, not why it stays */
		put(more, "%s is a guest of %s; godwit why %lld on %s tells why it stays.", comm, name,
		    (long long)get_number(waits, "pid"), name);
	else if (*get_string(why, "sentence"))
		put(more, "%s stays at home: %s.", comm, get_string(why, "sentence"));
	return much ? "attention" : "little";
}

static double spare_room(const json_t *view, double *ret_cpus)
{
	const json_t *node;
	double free = 0;
	size_t i;

	*ret_cpus = 0;
	json_array_foreach(json_object_get(view, "nodes"), i, node)
	{
		double cpus = get_number(node, "cpus"), programs = get_number(node, "programs");

		if (strcmp(get_string(node, "state"), "up") != 0 && strcmp(get_string(node, "state"), "single") != 0)
			continue;
		if (get_number(node, "silent_s") > 0 || (get_bool(node, "blocked") && !get_bool(node, "self")))
			continue;
		*ret_cpus += cpus;
		free += cpus > programs ? cpus - programs : 0;
	}
	return free;
}

static void put_room(struct text *t, const json_t *view)
{
	double cpus, free = spare_room(view, &cpus);
	struct said spare = say_milli(to_milli(free)), all = say_milli(to_milli(cpus));

	if (!strcmp(spare.s, "0"))
		put(t, "There is no room: no processor is free for your programs.");
	else
		put(t, "There is room: %s of %s processor%s %s free.", spare.s, all.s, plural_ending(all),
		    *plural_ending(spare) && *plural_ending(all) ? "are" : "is");
}

static json_t *answer_faster(const json_t *view, const struct mine *m)
{
	const json_t *waits = top_process(view, "waits", WAITS_MUCH),
		     *calls = top_process(view, "waits_home", HOME_MUCH), *silent;
	struct text text = {.len = 0}, more = {.len = 0};
	const char *state = "ok";
	unsigned there = 0;

	silent = silent_node(view, &there);
	if (silent) {
		state = "trouble";
		put(&text, "%s has not answered for %s. %u of your processes %s there.", get_string(silent, "name"),
		    say_seconds((uint64_t)get_number(silent, "silent_s")).s, there, there == 1 ? "is" : "are");
		put_kept(&more, view, get_string(silent, "name"), there);
	} else if (waits) {
		state = find_crowded(view, waits, &text, &more);
	} else if (calls) {
		bool much = get_number(calls, "waits_home") >= WAITS_VERY;

		state = much ? "attention" : "little";
		put(&text, "%s: %s waits for its home %s of its time.", much ? "Yes" : "A little",
		    get_string(calls, "comm"), say_percent((uint32_t)to_milli(get_number(calls, "waits_home"))).s);
		put(&more, "It computes on %s, but its system calls are made on %s.", get_string(calls, "node"),
		    get_string(calls, "home"));
	} else if (m->all && m->stopped == m->all) {
		put(&text,
		    m->all == 1 ? "It is stopped, and does not compute." : "They are stopped, and do not compute.");
	} else if (m->unmeasured) {
		put(&text, "Not known: %s of your processes %s not been measured.", say_count(m->unmeasured).s,
		    m->unmeasured == 1 ? "has" : "have");
	} else if (m->all) {
		put(&text, m->all == 1 ? "No. It has all the processors it wants."
				       : "No. Each process has all the processors it wants.");
		(void)put_alone(&more, view);
	} else {
		put_room(&text, view);
		(void)put_alone(&more, view);
	}
	return make_answer("Could it be faster?", "Faster?", state, &text, &more);
}

/* ---- what just happened? ---------------------------------------------------------------------------------------- */

/* The program without its directory, and the last of its arguments: jobs of one script differ at their ends. */
static void put_command(struct text *t, const char *command)
{
	const char *end = command + strcspn(command, " "), *name = end, *tail = end;

	while (name > command && name[-1] != '/')
		name--;
	while (strlen(tail) > ARGUMENTS_MAX)
		tail += 1 + strcspn(tail + 1, " /");
	put(t, "%.*s%s%s", (int)(end - name < 64 ? end - name : 64), name, tail > end ? " \u2026" : "", tail);
}

static void put_reason(struct text *t, unsigned reason)
{
	const char *words = reason_why_there(reason);

	if (reason)
		put(t, " %c%s.", toupper((unsigned char)*words), words + 1);
}

static void put_event(struct text *text, struct text *more, const json_t *event)
{
	const char *what = get_string(event, "event"), *signal = sigabbrev_np((int)get_number(event, "signal"));
	bool home = !strcmp(what, "home");

	put_command(text, get_string(event, "command"));
	put_clock(more, (time_t)(get_number(event, "time_us") / 1e6));
	put(more, ".");
	if (json_object_get(event, "repeated_us")) {
		put(text, " lost %s, and went back to its checkpoint.", get_string(event, "from"));
		put(more, " It repeats %s of work.", say_us((uint64_t)get_number(event, "repeated_us")).s);
		return;
	}
	if (home || !strcmp(what, "moved")) {
		put(text, " %s %s \u2192 %s.", home ? "came home" : "went", get_string(event, "from"),
		    get_string(event, "node"));
		put_reason(more, reason_find(get_string(event, "reason")));
		if (get_number(event, "freeze_us") > 0)
			put(more, " It stood still for %s.", say_us((uint64_t)get_number(event, "freeze_us")).s);
		return;
	}
	if (!strcmp(what, "lost"))
		put(text, " was lost on %s.", get_string(event, "node"));
	else if (signal)
		put(text, " was ended by SIG%s.", signal);
	else if (get_number(event, "signal") > 0)
		put(text, " was ended by signal %d.", (int)get_number(event, "signal"));
	else
		put(text, " ended with exit code %d.", (int)get_number(event, "exit"));
	put(more, " godwit why %lld tells more.", (long long)get_number(event, "pid"));
}

static json_t *answer_latest(const json_t *view)
{
	const json_t *event = json_object_get(view, "event");
	time_t at = (time_t)(get_number(event, "time_us") / 1e6);
	struct text text = {.len = 0}, more = {.len = 0};
	bool lost = !strcmp(get_string(event, "event"), "lost");

	if (!json_is_object(event)) {
		put(&text, "No move of your processes is on record.");
	} else if (get_number(view, "time") - (double)at > LONG_AGO) {
		lost = false;
		put(&text, "None of your processes has moved for %s.",
		    say_seconds((uint64_t)(get_number(view, "time") - (double)at)).s);
	} else if (!lost && get_number(view, "moved") > MANY_MOVES) {
		put(&text, "%s of your processes moved in the last 10 s.",
		    say_count((uint64_t)get_number(view, "moved")).s);
	} else {
		put_event(&text, &more, event);
	}
	return make_answer("What just happened?", "Latest", lost ? "trouble" : "ok", &text, &more);
}

json_t *summary_make(const json_t *view)
{
	struct mine m;

	count_own(view, &m);
	return json_pack("[o, o, o]", answer_running(view, &m), answer_faster(view, &m), answer_latest(view));
}
