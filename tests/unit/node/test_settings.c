/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The configuration file: what is written comes back, each mistake is told with its line, and a file with one changes
 * nothing. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <cmocka.h>
#include "node/core/settings.h"

static char dir[] = "/tmp/godwit-settings-XXXXXX", path[64], drop_dir[80];

struct told {
	unsigned n, line[64];
	char text[64][300];
};

static void note(void *arg, const char *file, unsigned line, const char *sentence, bool warning)
{
	struct told *t = arg;

	assert_true(*file != '\0' && *sentence != '\0' && t->n < 64);
	t->line[t->n] = line;
	(void)snprintf(t->text[t->n++], sizeof(t->text[0]), "%s", sentence);
}

static void write_at(const char *where, const char *text, size_t n)
{
	FILE *f = fopen(where, "we");

	assert_non_null(f);
	assert_int_equal(fwrite(text, 1, n, f), n);
	assert_int_equal(fclose(f), 0);
}

static unsigned load(const char *text, struct settings *s, struct told *t)
{
	write_at(path, text, strlen(text));
	*t = (struct told){0};
	return settings_load(path, true, s, nullptr, note, t);
}

static void lists_as_people_write_them(void **state)
{
	static const char *const lists[] = {"* !root, !anna",
					    "*,!root,!anna",
					    "* ! root ! anna",
					    "!root,anna",
					    "!r[[:alpha:],]ot !anna bob",
					    "* \xe2\x80\x9c!root\xe2\x80\x9d !anna",
					    "* !r[o,]ot,\n  !anna"};
	struct settings s;
	struct told t;
	char text[200];

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
		(void)snprintf(text, sizeof(text), "[guests]\nusers = %s\n  keep_memory = 2G\n", lists[i]);
		assert_int_equal(load(text, &s, &t) + t.n, 0);
		assert_false(words_match(&s.guests_users, "root") || words_match(&s.guests_users, "anna"));
		assert_true(words_match(&s.guests_users, "bob"));
		assert_int_equal(s.guests_keep_memory, 2ULL << 30);
	}
	assert_int_equal(load("[guests]\nusers = * !AD\\anna !AD\\\\eve\n", &s, &t) + t.n, 0);
	assert_false(words_match(&s.guests_users, "AD\\anna") || words_match(&s.guests_users, "AD\\eve"));
	assert_true(words_match(&s.guests_users, "AD\\bob") && words_exclude_some(&s.guests_users));
	assert_int_equal(load("[programs]\nstay = my-long-simulation /usr/bin/make\n", &s, &t), 0);
	assert_true(words_match_program(&s.programs_stay, "my-long-simulat"));
	assert_true(words_match_program(&s.programs_stay, "make"));
	assert_false(words_match_program(&s.programs_stay, "my-long"));
}

static void doubtful_lines_are_warned_of(void **state)
{
	struct settings s;
	struct told t;

	assert_int_equal(load("[guests] take = no\nusers = anna\n  tak = no\n[policy]\nwindow = 8\n  7\n", &s, &t), 0);
	assert_int_equal(t.n, 3);
	assert_true(t.line[0] == 1 && t.line[1] == 3 && t.line[2] == 6);
}

static void defaults_are_right(void **state)
{
	struct settings s, u;
	struct told t;

	settings_init(&s);
	memset(&u, 7, sizeof(u));
	assert_int_equal(load("", &u, &t), 0);
	assert_memory_equal(&s, &u, sizeof(s));
	assert_true(s.guests_take);
	assert_true(words_match(&s.guests_users, "anybody"));
	assert_false(words_match(&s.programs_stay, "anything"));
}

static void what_is_said_counts(void **state)
{
	struct settings s;
	struct told t;

	assert_int_equal(
	    load("# comment\n[node]\nname = n1 ; first\nlisten: [::1]:7\ncpus=1.5\n\n[guests]\ntake = no\n"
		 "nodes = a* b\n  !ab\n  c\nmost=3\nkeep-memory = 2G\nkeep-cpus=0.25\n[owner]\nthen=block\n"
		 "[policy]\nact-percent = 200\nwindow = 32\n",
		 &s, &t),
	    0);
	assert_string_equal(s.node_name.text, "n1");
	assert_string_equal(s.node_listen.text, "[::1]:7");
	assert_int_equal(s.node_cpus, 1500);
	assert_false(s.guests_take);
	assert_string_equal(s.guests_nodes.text, "a* b !ab c");
	assert_int_equal(s.guests_most, 3);
	assert_true(s.guests_keep_memory == 2ULL << 30);
	assert_int_equal(s.guests_keep_cpus, 250);
	assert_int_equal(s.owner_then, OWNER_BLOCK);
	assert_int_equal(s.policy.act_percent, 200);
	assert_int_equal(s.policy.window, 32);
}

static void lists_match(void **state)
{
	static const struct {
		const char *list, *word;
		bool in;
	} cases[] = {
	    {"*", "joe", true},         {"", "joe", false},     {"j?e", "joe", true},     {"* !root", "joe", true},
	    {"* !root", "root", false}, {"!root", "joe", true}, {"!root", "root", false}, {"!r* root", "root", false},
	    {"ann joe", "joe", true},   {"ann", "joe", false},  {"[a-j]*", "joe", true},  {"jo", "joe", false},
	};
	struct words list;
	size_t i;

	for (i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		(void)snprintf(list.text, sizeof(list.text), "%s", cases[i].list);
		assert_int_equal(words_match(&list, cases[i].word), cases[i].in);
	}
}

static void mistakes_are_told(void **state)
{
	static const struct {
		const char *text, *said;
		unsigned line;
	} cases[] = {
	    {"[node]\nname = a b\n", "no name of a node", 2},
	    {"[node]\nname = home\n", "no name of a node", 2},
	    {"[node]\nlisten = x:y\n", "no ADDRESS", 2},
	    {"[node]\ncpus = -1\n", "no number of processors", 2},
	    {"[node]\nmemory = much\n", "no amount of memory", 2},
	    {"[node]\nname = a\n  1G\n", "indented", 3},
	    {"[node]\nnam = a\n", "no setting nam", 2},
	    {"[nod]\nname = a\n", "no section [nod]", 2},
	    {"name = a\n", "before the first [section]", 1},
	    {"[node]\npatience = 5s\n", "no time between 10s and 7d", 2},
	    {"[node]\npatience = 300\n", "no time between 10s and 7d", 2},
	    {"[node]\npatience = 8d\n", "no time between 10s and 7d", 2},
	    {"[node]\ncheckpoints = 51%\n", "no whole percentage", 2},
	    {"[node]\ncheckpoints = 0.5\n", "no whole percentage", 2},
	    {"[node]\ncheckpoints = yes\n", "no whole percentage", 2},
	    {"[node]\ncheckpoint-directory = tmp\n", "no path", 2},
	    {"[node]\nmemory = 800\n", "has no unit", 2},
	    {"[node]\nmemory = 16000000\n", "has no unit", 2},
	    {"[node]\nmemory = 1.500G\n", "no amount", 2},
	    {"[node]\nmemory = 4 GHz\n", "no amount", 2},
	    {"[guests]\nkeep-memory = 2048\n", "has no unit", 2},
	    {"[history]\nsize = 10\n", "has no unit", 2},
	    {"[node]\nspeed = 2\n", "no speed", 2},
	    {"[node]\nlisten = 7117\n", "no ADDRESS", 2},
	    {"[node]\nmetrics = 9117\n", "no ADDRESS:PORT", 2},
	    {"[node]\nmetrics = yes\n", "no ADDRESS:PORT", 2},
	    {"[node]\nadvertise = 10.0.0.1:7117\n", "not one address", 2},
	    {"[owner]\nidle = 10M\n", "no time", 2},
	    {"[owner]\nidle = 500ms\n", "no time", 2},
	    {"[history]\ndays = 12h\n", "number of days", 2},
	    {"[history]\nrun = /bin/true --lost\n", "no arguments", 2},
	    {"[files]\ndirect = /home/*\n", "has a pattern", 2},
	    {"[guests]\nusers = * !1000\n", "not their ids", 2},
	    {"[guests]\nusers = * -root\n", "!NAME to exclude", 2},
	    {"[guests]\nusers = ALL\n", "* for all", 2},
	    {"[guests]\nusers = * !@stud*\n", "without patterns", 2},
	    {"[guests]\nusers = * !{ann,joe}\n", "knows only", 2},
	    {"[guests]\nnodes = * !n[1-12]\n", "one character", 2},
	    {"[guests]\nnodes = * !10.0.0.*\n", "not by addresses", 2},
	    {"[programs]\nstay = /opt/*\n", "not its directory", 2},
	    {"[owner]\nterminals = tty1\n", "whole paths", 2},
	    {"[owner]\nterminals = /dev/tty* !/dev/tty1\n", "whole paths", 2},
	    {"[guests]\ntake = maybe\n", "neither yes nor no", 2},
	    {"[guests]\nmost = 5x\n", "no whole number", 2},
	    {"[guests]\nmost = 5\nmost = 6\n", "twice", 3},
	    {"[guests]\n\nrubbish\n", "neither [section] nor", 3},
	    {"[owner]\nthen = shout\n", "none of nothing, yield, block, expel", 2},
	    {"[policy]\nwindow = 999\n", "from 1 to 256", 2},
	    {"[policy]\nwindows = 9\n", "no parameter windows", 2},
	};
	struct settings s, before;
	struct told t;
	size_t i;

	settings_init(&s);
	s.guests_most = 77;
	before = s;
	for (i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		assert_int_equal(load(cases[i].text, &s, &t), 1);
		assert_int_equal(t.line[0], cases[i].line);
		if (!strstr(t.text[0], cases[i].said))
			fail_msg("\"%s\" and not \"%s\"", t.text[0], cases[i].said);
		assert_memory_equal(&s, &before, sizeof(s));
	}
	/* All at once, and none hides another. */
	assert_int_equal(load("[guests]\ntake=x\nmost=y\n[nonsense]\na=b\n[owner]\nidle=z\n", &s, &t), 4);
	assert_int_equal(load("rubbish\n[guests]\nmore\n[owner\nmost=y\n# comment\n\n; and\n", &s, &t), 4);
}

/* As editors, Windows and web pages save them, and as people write them: the same settings. */
static void saved_in_other_ways(void **state)
{
	static const char right[] = "[node]\nname = n1\n[guests]\ntake = no\nusers = ann joe\nmost = 3\n";
#define SAME(text) {(text), sizeof(text) - 1}
	static const struct {
		const char *text;
		size_t n;
	} cases[] = {
	    SAME("\xef\xbb\xbf[node]\nname = n1\n[guests]\ntake = no\nusers = ann joe\nmost = 3\n"),
	    SAME("[node]\r\nname = n1\r\n[guests]\r\ntake = no\r\nusers = ann\r\n  joe\r\nmost = 3"),
	    SAME("[node]\rname = n1\r[guests]\rtake = no\rusers = ann joe\rmost = 3\r"),
	    SAME("[node]\nname\xc2\xa0=\xc2\xa0n1\n[guests]\ntake = no\xc2\xa0\nusers = ann\xc2\xa0joe\nmost = 3\n"),
	    SAME("[Node]\nName = \"n1\"\n[GUESTS]\ntake = 'No'\nusers = \"ann\" 'joe'\nmost = \"3\"\n"),
	    SAME("[node] # this\nname = n1 # mine\n[guests]\ntake=FALSE\t# none\nusers = ann # she\n  joe ; he\n  # "
		 "all\n"
		 "most = 3 ; three\n"),
	    SAME("  [node]\n  name = n1\n  [guests]\n  users = ann\n    joe\n  Take = no\n\tmost = 3\n"),
	    SAME("[node]\nname = n1\n[guests]\ntake = off\nusers = \"ann joe\"\nmost = 3\n"),
	};
	struct settings s, wanted;
	char wide[2 * sizeof(right)];
	struct told t;
	size_t i, n;

	assert_int_equal(load(right, &wanted, &t), 0);
	assert_int_equal(wanted.guests_most, 3);
	for (i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		write_at(path, cases[i].text, cases[i].n);
		t.n = 0;
		if (settings_load(path, true, &s, nullptr, note, &t) || memcmp(&s, &wanted, sizeof(s)) != 0)
			fail_msg("case %zu: %s", i, t.n ? t.text[0] : "it says something else");
	}
	for (unsigned big = 0; big < 2; big++) { /* UTF-16, both ways round */
		memcpy(wide, big ? "\xfe\xff" : "\xff\xfe", 2);
		for (n = 2, i = 0; right[i]; i++) {
			wide[n++] = big ? '\0' : right[i];
			wide[n++] = big ? right[i] : '\0';
		}
		write_at(path, wide, n);
		assert_int_equal(settings_load(path, true, &s, nullptr, note, &t), 0);
		assert_memory_equal(&s, &wanted, sizeof(s));
	}
	write_at(path, wide + 2, n - 2); /* without its mark nobody can know */
	t.n = 0;
	assert_int_equal(settings_load(path, true, &s, nullptr, note, &t), 1);
	assert_non_null(strstr(t.text[0], "no text in UTF-8"));
	assert_int_equal(load("[guests]\ntake = on\n", &s, &t), 0);
	assert_true(s.guests_take);
	assert_int_equal(load("[programs]\nstay = \"a #b\"\n", &s, &t), 0);
	assert_string_equal(s.programs_stay.text, "a #b");
}

static void patience_is_a_time(void **state)
{
	struct settings s;
	struct told t;

	settings_init(&s);
	assert_int_equal(s.node_patience, 300);
	assert_int_equal(load("[node]\npatience = 12h\n", &s, &t), 0);
	assert_int_equal(s.node_patience, 43200);
}

static void units_as_people_write_them(void **state)
{
	static const char right[] =
	    "[node]\nmemory = 12G\npatience = 90m\n[guests]\nkeep-memory = 1536M\nunused-features = sse4_1\n"
	    "[owner]\nidle = 600\n[files]\ndirect = /a /b\n[history]\ndays = 7\n";
	static const char *const same[] = {
	    "[node]\nmemory = 12 GB\npatience = 1h30m\nmetrics = off\n[guests]\nkeep-memory = 1.5GiB\nunused-features "
	    "= SSE4.1\n"
	    "[owner]\nidle = 10m\n[files]\ndirect = /a,/b\n[history]\ndays = 7d\n",
	    "[node]\nmemory = 12884901888\npatience = 1.5 hours\nadvertise = auto\n[guests]\nkeep-memory = 1536 "
	    "mb\nunused-features = sse4_1\n"
	    "[owner]\nidle = 10 min\n[files]\ndirect = /a, /b\n[history]\ndays = 7 days\n"};
	struct settings s, wanted;
	struct told t;

	assert_int_equal(load(right, &wanted, &t), 0);
	for (size_t i = 0; i < ARRAY_SIZE(same); i++) {
		assert_int_equal(load(same[i], &s, &t) + t.n, 0);
		assert_memory_equal(&s, &wanted, sizeof(s));
	}
	assert_int_equal(load("[node]\nadvertise = fe80::1%eth0\n[guests]\nnodes = n[0-35-9] n[12] n[1,2] a.b.c\nusers "
			      "= 2024001 a@b.c pc$ @a %b?c\n",
			      &s, &t) +
			     t.n,
			 0);
}

static void long_lines(void **state)
{
	alignas(8) char text[400];
	struct settings s;
	struct told t;

	(void)snprintf(text, sizeof(text), "[guests]\nusers = %0250d\nmost = 4\n", 0);
	assert_int_equal(load(text, &s, &t), 1);
	assert_int_equal(t.line[0], 2);
	assert_non_null(strstr(t.text[0], "longer than"));
}

static void drop_ins_count_more(void **state)
{
	struct settings s;
	struct told t;
	char at[120];

	assert_int_equal(mkdir(drop_dir, 0755), 0);
	(void)snprintf(at, sizeof(at), "%s/20.conf", drop_dir);
	write_at(at, "[guests]\nmost = 20\n", 19);
	(void)snprintf(at, sizeof(at), "%s/10.conf", drop_dir);
	write_at(at, "[guests]\nmost = 10\nusers = ann\n", 31);
	(void)snprintf(at, sizeof(at), "%s/30.conf.old", drop_dir);
	write_at(at, "nonsense\n", 9);
	assert_int_equal(load("[guests]\nmost = 1\nusers = joe\n  eve\n", &s, &t), 0);
	assert_int_equal(s.guests_most, 20);
	assert_string_equal(s.guests_users.text, "ann");
	(void)snprintf(at, sizeof(at), "%s/30.conf", drop_dir);
	write_at(at, "nonsense\n", 9);
	assert_int_equal(load("", &s, &t), 1);
	assert_int_equal(t.line[0], 1);
}

static void what_is_shown_says_the_same(void **state)
{
	struct settings s, u;
	struct told t;
	FILE *f;
	size_t i;

	settings_init(&s);
	(void)snprintf(s.node_name.text, sizeof(s.node_name.text), "x1");
	s.node_cpus = 2500;
	s.guests_keep_memory = 3 << 20;
	s.owner_then = OWNER_NOTHING;
	s.policy.act_percent = 333;
	for (i = 0; i + 8 < sizeof(s.programs_stay.text); i += 7) /* as long as a list can be */
		(void)snprintf(s.programs_stay.text + i, 9, "%sp%05zu", i ? " " : "", i);
	f = fopen(path, "we");
	assert_non_null(f);
	settings_show(&s, f);
	assert_int_equal(fclose(f), 0);
	t = (struct told){0};
	assert_int_equal(settings_load(path, true, &u, nullptr, note, &t), 0);
	assert_string_equal(s.programs_stay.text, u.programs_stay.text);
	assert_memory_equal(&s.policy, &u.policy, sizeof(s.policy));
	assert_int_equal(u.node_cpus, 2500);
	assert_int_equal(u.owner_then, OWNER_NOTHING);
	assert_true(u.guests_keep_memory == 3 << 20);
	assert_string_equal(u.node_name.text, "x1");
}

static void not_there(void **state)
{
	struct settings s;
	struct told t = {0};
	unsigned files = 9;

	(void)unlink(path);
	assert_int_equal(settings_load(path, false, &s, &files, note, &t), 0);
	assert_int_equal(files, 0);
	assert_int_equal(settings_load(path, true, &s, &files, note, &t), 1);
	assert_int_equal(t.line[0], 0);
}

/* Any bytes: mistakes, and no more. */
static void rubbish(void **state)
{
	static const char parts[][12] = {"[", "]", "[guests]", "\n",   "=", " ", "users", "most",
					 ";", "#", "\0",       "\xff", "9", ":", "\t",    "\r"};
	struct settings s;
	struct told t;
	char text[2000];
	unsigned round, luck = 1;
	size_t n, k;

	for (round = 0; round < 2000; round++) {
		for (n = 0; n < 60; n += k) {
			luck = luck * 1103515245 + 12345;
			k = strlen(parts[luck >> 16 & 15]);
			k = k ? k : 1;
			memcpy(text + n, parts[luck >> 16 & 15], k);
		}
		write_at(path, text, n);
		t = (struct told){0};
		(void)!settings_load(path, true, &s, nullptr, note, &t);
	}
}

static int begin(void **state)
{
	assert_non_null(mkdtemp(dir));
	(void)snprintf(path, sizeof(path), "%s/godwit.conf", dir);
	(void)snprintf(drop_dir, sizeof(drop_dir), "%s.d", path);
	return 0;
}

static int end(void **state)
{
	static const char *const names[] = {"10.conf", "20.conf", "30.conf", "30.conf.old"};
	char at[120];
	size_t i;

	for (i = 0; i < 4; i++) {
		(void)snprintf(at, sizeof(at), "%s/%s", drop_dir, names[i]);
		(void)unlink(at);
	}
	(void)rmdir(drop_dir);
	(void)unlink(path);
	return rmdir(dir);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(defaults_are_right),
	    cmocka_unit_test(lists_as_people_write_them),
	    cmocka_unit_test(doubtful_lines_are_warned_of),
	    cmocka_unit_test(what_is_said_counts),
	    cmocka_unit_test(lists_match),
	    cmocka_unit_test(mistakes_are_told),
	    cmocka_unit_test(saved_in_other_ways),
	    cmocka_unit_test(patience_is_a_time),
	    cmocka_unit_test(units_as_people_write_them),
	    cmocka_unit_test(long_lines),
	    cmocka_unit_test(not_there),
	    cmocka_unit_test(what_is_shown_says_the_same),
	    cmocka_unit_test(rubbish),
	    cmocka_unit_test(drop_ins_count_more), /* last: it leaves a directory */
	};

	return cmocka_run_group_tests(tests, begin, end);
}
