/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Screens of godwit top: whole ones, from an answer of the daemon in top.json, and sizes, names and clusters that are
 * out of the ordinary. TOP_WRITE=1 writes the expected screens anew; look at them before you commit them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>
#include "base/cleanup.h"
#include "cli/top/top.h"

static const char *dir; /* of the files */

/* The screen as text: a line for each row, without the blanks at its end. */
static char *text_of(const struct top_screen *s)
{
	char *text = calloc((size_t)s->h, (size_t)s->w * 4 + 1), *p = text;

	assert_non_null(text);
	for (int i = 0; i < s->w * s->h; i++) {
		uint32_t c = (uint32_t)s->cells[i].c;

		if (c && c < 0x80) {
			*p++ = (char)c;
		} else if (c && c < 0x800) {
			*p++ = (char)(0xc0 | c >> 6);
			*p++ = (char)(0x80 | (c & 0x3f));
		} else if (c) {
			*p++ = (char)(0xe0 | c >> 12);
			*p++ = (char)(0x80 | ((c >> 6) & 0x3f));
			*p++ = (char)(0x80 | (c & 0x3f));
		}
		if (i % s->w == s->w - 1) {
			while (p > text && p[-1] == ' ')
				p--;
			*p++ = '\n';
		}
	}
	*p = '\0';
	return text;
}

static json_t *answer(void)
{
	char path[400];
	json_t *view;

	(void)snprintf(path, sizeof(path), "%s/top.json", dir);
	view = json_load_file(path, 0, nullptr);
	assert_non_null(view);
	return view;
}

static void compare(struct top *t, int w, int h, const char *name)
{
	struct top_screen s = {.w = w, .h = h};
	_cleanup_free_ char *text = nullptr;
	char path[400], expected[40000] = "";
	FILE *f;

	top_draw(t, &s);
	text = text_of(&s);
	(void)snprintf(path, sizeof(path), "%s/top-%s.txt", dir, name);
	if (getenv("TOP_WRITE")) {
		f = fopen(path, "w");
		assert_non_null(f);
		(void)fputs(text, f);
	} else {
		f = fopen(path, "r");
		assert_non_null(f);
		expected[fread(expected, 1, sizeof(expected) - 1, f)] = '\0';
		assert_string_equal(text, expected);
	}
	(void)fclose(f);
	top_screen_free(&s);
}

static void take(struct top *t, bool ascii)
{
	json_t *view = answer();

	(void)setenv("TZ", "UTC", 1);
	*t = (struct top){.now_ms = 1000, .ascii = ascii};
	t->events = json_incref(json_object_get(view, "events"));
	top_take(t, view);
	top_choose(t, 1);
}

static void screens_are_as_drawn(void **state)
{
	struct top t;

	take(&t, false);
	compare(&t, 80, 24, "80x24");
	compare(&t, 160, 48, "160x48");
	compare(&t, 44, 12, "44x12");
	compare(&t, 20, 5, "20x5");
	top_release(&t);
	take(&t, true);
	compare(&t, 80, 24, "ascii");
	top_release(&t);
}

/* The load of n1 rises to three times its processors, and n2 is silent for a while. */
static void loads_are_drawn_as_they_came(void **state)
{
	struct top t;

	take(&t, false);
	for (int second = 0; second < 48; second++) {
		json_t *view = answer(), *nodes = json_object_get(view, "nodes");

		while (json_array_size(nodes) > 3)
			assert_int_equal(json_array_remove(nodes, 3), 0);
		(void)json_object_set_new(json_array_get(nodes, 0), "programs", json_real(second / 4.0));
		(void)json_object_set_new(json_array_get(nodes, 1), "silent_s", json_integer(second / 10 == 2));
		top_take(&t, view);
	}
	compare(&t, 120, 36, "120x36");
	top_release(&t);
}

/* Nothing to compare: no size may write outside of the screen, which a sanitizer sees. */
static void any_size_is_drawn(void **state)
{
	struct top t;

	take(&t, false);
	for (int w = 1; w < 200; w += 3) {
		for (int h = 1; h < 60; h += 4) {
			struct top_screen s = {.w = w, .h = h};

			top_draw(&t, &s);
			assert_non_null(s.cells);
			top_screen_free(&s);
		}
	}
	top_release(&t);
}

/* Where a click sorts by it. */
static void headings_are_found(void **state)
{
	struct top_screen s = {.w = 80, .h = 24};
	struct top t;

	take(&t, false);
	top_draw(&t, &s);
	for (int i = 0; i < 3; i++)
		assert_int_equal(s.cells[(s.list - 1) * s.w + s.heads[SORT_CPU].to - 3 + i].c, "CPU"[i]);
	top_screen_free(&s);
	top_release(&t);
}

/* The list moves under the choice, not the choice over the list; who has moved is marked for a while. */
static void the_choice_stays_with_its_process(void **state)
{
	json_t *view = answer(), *list = json_object_get(view, "processes"), *p;
	struct top_id id;
	struct top t;

	take(&t, false);
	id = t.chosen;
	p = json_array_get(list, 0);
	(void)json_object_set_new(p, "node", json_string("n3"));
	(void)json_object_set_new(p, "waits", json_real(0.9));
	t.now_ms += 1000;
	top_take(&t, view);
	assert_int_equal(t.chosen.pid, id.pid);
	assert_int_equal((int)json_integer_value(json_object_get(t.rows[0].p, "pid")),
			 (int)json_integer_value(json_object_get(p, "pid")));
	assert_non_null(top_trace_of(&t, p));
	t.now_ms += 6000;
	assert_null(top_trace_of(&t, p));
	top_release(&t);
}

/* From n3 over the row of n4, where nothing stands, to n5. */
static void who_moves_flies(void **state)
{
	json_t *view = answer();
	struct top_screen s = {.w = 160, .h = 48};
	struct top t;

	take(&t, false);
	(void)json_object_set_new(json_array_get(json_object_get(view, "processes"), 5), "node", json_string("n5"));
	t.now_ms += 1000;
	top_take(&t, view);
	for (int ms = 0; ms <= 400; ms += 200) {
		_cleanup_free_ char *text = nullptr;
		const char *row;

		t.now_ms += ms ? 200 : 0;
		top_draw(&t, &s);
		text = text_of(&s);
		assert_non_null(strstr(text, "python3\u2192n5"));
		row = strstr(text, "  7 GB") + 6;
		assert_int_equal(!strncmp(row + strspn(row, " "), "\u25bapython3\n", 11), ms == 200);
		assert_int_equal(!!strstr(text, "--seed 10  \u25bapython3\u2190n3\n"), ms == 400); /* and stands last */
	}
	top_screen_free(&s);
	top_release(&t);
}

/* Is that on a screen of this size? */
static bool shows(struct top *t, int w, int h, const char *part)
{
	struct top_screen s = {.w = w, .h = h};
	_cleanup_free_ char *text = nullptr;

	top_draw(t, &s);
	text = text_of(&s);
	top_screen_free(&s);
	return strstr(text, part);
}

static void a_lost_process_keeps_a_row(void **state)
{
	json_t *view = answer();
	struct top t;

	take(&t, false);
	(void)json_object_set_new(view, "lost",
				  json_pack("[{s:s, s:I, s:i, s:i, s:s, s:s, s:s, s:s}]", "event", "lost", "time_us",
					    1797863500000000LL, "pid", 99, "start", 1, "home", "n1", "node", "n12",
					    "command", "/bin/gcc big.c", "why", "nothing was heard"));
	top_take(&t, view);
	top_choose(&t, 0);
	assert_true(shows(&t, 80, 24, "lost at 14:31:40\n"));
	assert_true(shows(&t, 80, 24, "gcc 99 was lost on n12: nothing was heard.\n"));
	assert_true(shows(&t, 80, 24, "Unless --retry has, start it again: godwit run /bin/gcc big.c\n"));
	top_release(&t);
}

static void only_a_slow_move_is_told(void **state)
{
	struct top t;

	take(&t, false);
	for (int second = 0; second < 2; second++) {
		json_t *view = answer();

		(void)json_object_set_new(json_array_get(json_object_get(view, "processes"), 0), "state",
					  json_string("moving"));
		top_take(&t, view);
		assert_int_equal(shows(&t, 80, 24, "moving\u2026"), second);
	}
	top_release(&t);
}

static void a_question_is_seen_on_a_low_screen(void **state)
{
	struct top t;

	take(&t, false);
	t.mode = MODE_CONFIRM;
	(void)strcpy(t.said, "End xz 4733 on n1 (TERM)? Its 3 h of computing would be lost.");
	assert_true(shows(&t, 44, 12, "End xz 4733 on n1 (TERM)? Its 3 h of\ncomputing would be lost.\ny End it"));
	top_release(&t);
}

/* 500 nodes, of which the last is silent, and 2,000 processes on the first 20. */
static void a_big_cluster_is_summed_up(void **state)
{
	json_t *view = answer(), *nodes = json_array(), *processes = json_array();
	struct top t = {.now_ms = 1000};

	for (int i = 1; i <= 500; i++)
		(void)json_array_append_new(nodes, json_pack("{s:o, s:b, s:s, s:i, s:i}", "name",
							     json_sprintf("n%d", i), "self", i == 1, "state", "up",
							     "cpus", 4, "silent_s", i == 500 ? 14 : 0));
	for (int i = 0; i < 2000; i++)
		(void)json_array_append_new(processes, json_pack("{s:i, s:b, s:s, s:o, s:s}", "pid", i + 1, "own", true,
								 "home", "n1", "node", json_sprintf("n%d", i % 20 + 1),
								 "comm", i < 20 ? "xz" : "python3"));
	(void)json_object_set_new(view, "nodes", nodes);
	(void)json_object_set_new(view, "processes", processes);
	top_take(&t, view);
	assert_true(shows(&t, 80, 24, "\u25baxz \u25bapython3 \u00d799\n"));
	assert_true(shows(&t, 80, 24, "! no answer for 14 s\nand 494 more: 494 with room; yours are on 15 of them\n"));
	assert_true(shows(&t, 80, 24, "1,996 more below"));
	top_release(&t);
}

static void what_others_name_stays_text(void **state)
{
	json_t *p = json_pack("{s:s, s:s}", "comm", "x", "command", "/bin/a\033[31mb\ac\302\233d e/f");
	char buf[100];

	assert_string_equal(top_name(p, true, buf, sizeof(buf)), "a^[[31mb?c?d e/f");
	assert_string_equal(top_fit("python3 simulate.py --seed 12", 12, false, true, buf, sizeof(buf)),
			    "pytho..ed 12");
	assert_int_equal(top_width("\xe2\x86\x92x"), 2);
	json_decref(p);
}

/* Also the controls that UTF-8 has, and what turns round the order of the text. */
static void and_in_the_answers(void **state)
{
	struct top t = {.view = json_pack("{s:[{s:s, s:s, s:s}]}", "answers", "short", "Latest", "text", "a\302\233b",
					  "more", "c\342\200\256d")};
	char text[100] = "";
	FILE *f = fmemopen(text, sizeof(text), "w");

	top_answers(&t, f);
	(void)fclose(f);
	assert_string_equal(text, "Latest   a??b c???d\n");
	top_release(&t);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(screens_are_as_drawn),
	    cmocka_unit_test(loads_are_drawn_as_they_came),
	    cmocka_unit_test(any_size_is_drawn),
	    cmocka_unit_test(headings_are_found),
	    cmocka_unit_test(the_choice_stays_with_its_process),
	    cmocka_unit_test(who_moves_flies),
	    cmocka_unit_test(what_others_name_stays_text),
	    cmocka_unit_test(and_in_the_answers),
	    cmocka_unit_test(a_lost_process_keeps_a_row),
	    cmocka_unit_test(only_a_slow_move_is_told),
	    cmocka_unit_test(a_question_is_seen_on_a_low_screen),
	    cmocka_unit_test(a_big_cluster_is_summed_up),
	};

	dir = argc > 1 ? argv[1] : ".";
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
