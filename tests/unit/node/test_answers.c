/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The three answers, for clusters that a test cannot easily make. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>
#include "node/report/summary.h"

#define N1 "{'name':'n1','self':true,'state':'up','cpus':4,'programs':%s,'silent_s':0}"
#define N3 "{'name':'n3','state':'up','cpus':4,'programs':1,'silent_s':%s}"
#define P                                                                                                            \
	"{'own':true,'pid':7,'comm':'%s','home':'n1','node':'%s','state':'%s','cpu':%s,'waits':%s,'waits_home':%s,'" \
	"moves':0,"                                                                                                  \
	"'why_there':{'kind':'%s','reason':'%s','sentence':'it shares memory'}}"

#define MOVED                                                                                                         \
	"{'event':'moved','time_us':999991000000,'pid':7,'command':'%s','from':'n1','node':'n3','reason':'balanced'," \
	"'freeze_us':64000}"
#define SILENT "{'own':true,'silent':true,'home':'n1','node':'n3','state':'away','cpu':1,'kept_until':%s}"

static json_t *with(json_t *view, const char *field, json_t *value)
{
	assert_int_equal(json_object_set_new(view, field, value), 0);
	return view;
}

static json_t *view_of(const char *nodes, const char *processes, const char *event)
{
	char text[4000];
	json_t *v;

	(void)snprintf(text, sizeof(text), "{'self':'n1','time':1000000,'nodes':[%s],'processes':[%s],'event':%s}",
		       nodes, processes, event);
	for (char *p = text; *p; p++)
		*p = *p == '\'' ? '"' : *p;
	v = json_loads(text, 0, nullptr);
	assert_non_null(v);
	return v;
}

/* The i-th answer is that; more nullptr: whatever. */
static void expect(json_t *view, size_t i, const char *text, const char *more)
{
	json_t *answers = summary_make(view), *a = json_array_get(answers, i);

	assert_int_equal(json_array_size(answers), 3);
	assert_string_equal(json_string_value(json_object_get(a, "text")), text);
	if (more)
		assert_string_equal(json_string_value(json_object_get(a, "more")), more);
	json_decref(answers);
	json_decref(view);
}

static char buf[3000];

__attribute__((format(printf, 1, 2))) static const char *format(const char *fmt, ...)
{
	static unsigned turn;
	char *at = buf + 1000 * (turn++ % 3);
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(at, 1000, fmt, ap);
	va_end(ap);
	return at;
}

static void is_it_running(void **state)
{
	expect(view_of(format(N1, "0"), "", "null"), 0, "None of your processes is under Godwit.",
	       "Start one: godwit run PROGRAM");
	expect(view_of(format(N1, "1"), format(P, "xz", "n1", "home", "1", "0", "0", "", ""), "null"), 0,
	       "Yes. 1 process, at home.", "It gets 1 processor.");
	expect(view_of(format(N1, "1"),
		       format(P "," P, "xz", "n1", "home", "1", "0", "0", "", "", "R", "n3", "away", "3.9", "0", "0",
			      "", ""),
		       "null"),
	       0, "Yes. 2 processes: 1 at home, 1 away.", "They get 4.9 processors; n1 alone has 4.");
	expect(view_of(format(N1, "1"), format(P, "xz", "n1", "stopped", "0", "0", "0", "", ""), "null"), 0,
	       "No. Your process is stopped.", nullptr);
	expect(view_of(format(N1, "1"), "{'own':true,'paused':true},{'own':true,'queued':true}", "null"), 0,
	       "No. Your process is paused until there is room. 1 more waits to begin.", nullptr);
}

static void could_it_be_faster(void **state)
{
	const char *waits = format(P, "R", "n1", "home", "0.9", "0.13", "0", "confine", "shared-memory");

	expect(view_of(format(N1 "," N3, "4.6", "0"), waits, "null"), 1,
	       "A little: n1 is crowded. 4.6 programs share 4 processors.", "R cannot leave: it shares memory.");
	waits = format(P, "R", "n1", "home", "0.9", "0.5", "0", "other", "low-load");
	expect(view_of(format(N1, "8"), waits, "null"), 1, "Yes: n1 is crowded. 8 programs share 4 processors.",
	       "There is no other node yet: godwit token makes an invitation.");
	waits = format(P, "R", "n1", "home", "0.9", "0.13", "0", "other", "low-load");
	expect(view_of(format(N1, "4.03"), waits, "null"), 1,
	       "A little: R waits for a processor of n1 for 13% of its time.",
	       "There is no other node yet: godwit token makes an invitation.");
	expect(view_of(format(N1, "1"), format(P, "R", "n1", "home", "0.9", "0", "0", "other", "low-load"), "null"), 1,
	       "No. It has all the processors it wants.",
	       "There is no other node yet: godwit token makes an invitation.");
	waits = format(P, "xz", "n3", "away", "0.9", "0", "0.2", "other", "balanced");
	expect(view_of(format(N1 "," N3, "1", "0"), waits, "null"), 1,
	       "A little: xz waits for its home 20% of its time.", nullptr);
	waits = format(P, "xz", "n3", "away", "0.9", "0", "0", "other", "balanced");
	expect(view_of(format(N1 "," N3, "1", "14"), waits, "null"), 1,
	       "n3 has not answered for 14 s. 1 of your processes is there.", nullptr);
	waits = format(P, "xz", "n3", "away", "0.9", "0", "0", "other", "balanced");
	expect(view_of(format(N1 "," N3, "1", "0"), waits, "null"), 1, "No. It has all the processors it wants.", "");
}

static void nothing_untrue_is_said(void **state)
{
	const char *p = format(P, "xz", "n3", "away", "0.4", "0.6", "0", "other", "balanced");

	expect(view_of(format(N1 "," N3, "1", "0"), p, "null"), 1,
	       "Yes: xz waits for a processor of n3 for 60% of its time.",
	       "xz is a guest of n3; godwit why 7 on n3 tells why it stays.");
	p = format(P, "xz", "n3", "away", "0.1", "0", "0.9", "other", "balanced");
	expect(view_of(format(N1 "," N3, "1", "0"), p, "null"), 1, "Yes: xz waits for its home 90% of its time.",
	       "It computes on n3, but its system calls are made on n1.");
	p = format(P, "xz", "n3", "away", "0.1", "null", "null", "other", "balanced");
	expect(view_of(format(N1 "," N3, "1", "0"), p, "null"), 1,
	       "Not known: 1 of your processes has not been measured.", "");
	p = format(P, "xz", "n1", "stopped", "0", "0", "0", "", "");
	expect(view_of(format(N1, "1"), p, "null"), 1, "It is stopped, and does not compute.", "");
	expect(view_of(format(N1, "4"), "", "null"), 1, "There is no room: no processor is free for your programs.",
	       nullptr);
	expect(view_of(format(N1 "," N3, "3", "14"), "", "null"), 1, "There is room: 1 of 4 processors is free.", "");
}

/* No figure of such a process counts, and it is waited for as long as its user has said. */
static void a_node_is_silent(void **state)
{
	static const char nodes[] = "{'name':'n1','cpus':4},{'name':'n3','cpus':4,'silent_s':14}";
	const char *both = format(P "," SILENT, "xz", "n1", "home", "0.98", "0", "0", "", "", "1000026");

	(void)setenv("TZ", "UTC", 1);
	expect(view_of(nodes, both, "null"), 0, "1 of your 2 processes runs; of 1 nothing is known.",
	       "It gets 1 processor.");
	expect(view_of(nodes, both, "null"), 1, "n3 has not answered for 14 s. 1 of your processes is there.",
	       "It is kept until 13:47:06.");
	expect(view_of(nodes, format(SILENT, "1604800"), "null"), 1,
	       "n3 has not answered for 14 s. 1 of your processes is there.", "It is kept for 7 days.");
	expect(view_of(nodes, format(SILENT, "null"), "null"), 0, "Nothing is known of your process.", "");
	expect(with(view_of(nodes, "", "null"), "missing", json_pack("[{s:s}]", "node", "n3")), 0,
	       "None of your processes is on the nodes that answer.", "");
}

static void what_just_happened(void **state)
{
	(void)setenv("TZ", "UTC", 1);
	expect(view_of("", "", "null"), 2, "No move of your processes is on record.", "");
	expect(view_of("", "", format(MOVED, "/usr/bin/xz -9")), 2, "xz -9 went n1 \u2192 n3.",
	       "13:46:31. Faster there. It stood still for 64 ms.");
	expect(view_of("", "", format(MOVED, "python3 /data/project/work/simulate.py --seed 3")), 2,
	       "python3 \u2026/simulate.py --seed 3 went n1 \u2192 n3.", nullptr);
	expect(with(view_of("", "", format(MOVED, "xz")), "moved", json_integer(24)), 2,
	       "24 of your processes moved in the last 10 s.", "");
	expect(view_of("", "", "{'event':'ended','time_us':999991000000,'pid':7,'command':'xz','signal':11}"), 2,
	       "xz was ended by SIGSEGV.", "13:46:31. godwit why 7 tells more.");
	expect(
	    view_of("", "", "{'event':'moved','time_us':900000000000,'pid':7,'command':'xz','from':'n1','node':'n3'}"),
	    2, "None of your processes has moved for 27 h 46 min.", "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(is_it_running),          cmocka_unit_test(could_it_be_faster),
	    cmocka_unit_test(nothing_untrue_is_said), cmocka_unit_test(a_node_is_silent),
	    cmocka_unit_test(what_just_happened),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
