/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The table of the state's files; see state_files.h.
 * Promise: a line of a file is one line, whatever a name contains. Must not: ask the daemon, or answer the kernel.
 */
#include "state_files.h"

#include <stdio.h>
#include <string.h>
#include "base/clock.h"
#include "base/text.h"

#define WHY_SECONDS 15 /* somebody may have to look at the process first */
#define REFUSAL_NS (60 * NSEC_PER_SEC) /* then `why` tells the present reasons again */
#define MOVE_SECONDS 70 /* the daemon itself gives up after 60 */

static void say(struct text *t, const char *fmt, ...) _printf_(2, 3);
static void say(struct text *t, const char *fmt, ...)
{
	char line[ERR_TEXT_MAX + 2];
	va_list ap;
	int n;

	va_start(ap, fmt);
	n = vsnprintf(line, sizeof(line) - 1, fmt, ap);
	va_end(ap);
	n = n < (int)sizeof(line) - 2 ? n : (int)sizeof(line) - 2;
	text_defuse(line); /* one line, whatever others have put into a name */
	line[n] = '\n';
	(void)!buf_append(&t->content, line, (size_t)n + 1);
}

const char *word_in(const json_t *o, const char *name)
{
	const char *s = json_string_value(json_object_get(o, name));

	return s ? s : "";
}

static void say_word(struct text *t, const json_t *o, const char *field)
{
	say(t, "%s", word_in(o, field));
}

static void say_bytes_of(struct text *t, const json_t *o, const char *field)
{
	say(t, "%" JSON_INTEGER_FORMAT, json_integer_value(json_object_get(o, field)));
}

static void say_rate(struct text *t, const json_t *o, const char *field)
{
	say(t, "%.2f", json_number_value(json_object_get(o, field)));
}

static void say_calls(struct text *t, const json_t *o, const char *field)
{
	json_int_t sum = 0;
	const json_t *c;
	size_t i;

	json_array_foreach(json_object_get(o, field), i, c)
	{
		sum += json_integer_value(json_object_get(c, "forwarded"));
		sum += json_integer_value(json_object_get(c, "brought_home"));
	}
	say(t, "%" JSON_INTEGER_FORMAT, sum);
}

static struct state_refused *refused(struct state *s, uid_t uid, pid_t pid, uint64_t start)
{
	for (size_t i = 0; i < STATE_REFUSED_MAX; i++) {
		struct state_refused *r = &s->refused[i];

		if (r->sentence[0] && r->uid == uid && r->pid == pid && r->start == start &&
		    clock_mono_ns() < r->until_ns)
			return r;
	}
	return nullptr;
}

static void say_why(struct text *t, const json_t *o, const char *field)
{
	const struct state_refused *r = refused(t->state, t->uid, (pid_t)t->place.which, t->start);
	const json_t *list = json_object_get(o, field), *reason;
	size_t i;

	if (r)
		say(t, "%s", r->sentence);
	else if (!json_array_size(list))
		say(t, "nothing keeps it on %s", word_in(o, "node"));
	else
		json_array_foreach(list, i, reason) say(t, "%s", word_in(reason, "sentence"));
}

static void say_lock(struct text *t, const json_t *o, const char *field)
{
	const json_t *p;
	size_t i;

	json_array_foreach(json_object_get(o, field), i, p)
	{
		if (json_integer_value(json_object_get(p, "pid")) == t->place.which &&
		    strcmp(word_in(p, "state"), "guest") != 0) {
			say(t, "%d", json_is_true(json_object_get(p, "pinned")));
			return;
		}
	}
	say(t, "0");
}

/* What is written to `lock` and `goto`: the parameters of the method, nullptr: that cannot be written there. */
static json_t *want_lock(const struct text *t, const char *word)
{
	if (strcmp(word, "0") != 0 && strcmp(word, "1") != 0)
		return nullptr;
	return json_pack("{s:I, s:I, s:b}", "pid", (json_int_t)t->place.which, "start", (json_int_t)t->start, "pinned",
			 *word == '1');
}

static json_t *want_goto(const struct text *t, const char *word)
{
	return json_pack("{s:I, s:I, s:s}", "pid", (json_int_t)t->place.which, "start", (json_int_t)t->start, "to",
			 word);
}

static const struct state_file files[] = {
    {NODE, "state", 0444, "Nodes", false, ASK_SECONDS, say_word, "state"},
    {NODE, "load", 0444, "Nodes", false, ASK_SECONDS, say_rate, "load"},
    {NODE, "cpus", 0444, "Nodes", false, ASK_SECONDS, say_rate, "cpus"},
    {NODE, "speed", 0444, "Nodes", false, ASK_SECONDS, say_bytes_of, "speed"},
    {NODE, "memory", 0444, "Nodes", false, ASK_SECONDS, say_bytes_of, "memory"},
    {NODE, "free", 0444, "Nodes", false, ASK_SECONDS, say_bytes_of, "free"},
    {NODE, "guests", 0444, "Nodes", false, ASK_SECONDS, say_bytes_of, "guests"},
    {PROCESS, "where", 0444, "Where", true, ASK_SECONDS, say_word, "node"},
    {PROCESS, "why", 0444, "Why", true, WHY_SECONDS, say_why, "reasons"},
    {PROCESS, "calls", 0444, "Why", true, WHY_SECONDS, say_calls, "calls"},
    {PROCESS, "lock", 0644, "Processes", false, ASK_SECONDS, say_lock, "processes", "Pin", want_lock, ASK_SECONDS},
    {PROCESS, "goto", 0200, nullptr, false, 0, nullptr, nullptr, "Migrate", want_goto, MOVE_SECONDS},
};

const struct state_file *state_file_at(unsigned number)
{
	return number && number <= ARRAY_SIZE(files) ? &files[number - 1] : nullptr;
}

void state_note_outcome(struct text *t, const struct err *e)
{
	struct state *s = t->state;
	struct state_refused *r = refused(s, t->uid, (pid_t)t->place.which, t->start);

	if (state_file_at(t->place.file)->want != want_goto)
		return;
	if (!e->code) {
		if (r)
			r->sentence[0] = '\0';
		return;
	}
	if (!r)
		r = &s->refused[s->next_refused++ % STATE_REFUSED_MAX];
	*r = (struct state_refused){
	    .uid = t->uid, .pid = (pid_t)t->place.which, .start = t->start, .until_ns = clock_mono_ns() + REFUSAL_NS};
	memcpy(r->sentence, e->text, sizeof(r->sentence));
}
