/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which files a failed command may have missed: src/cli/make/recipe_failed.c, src/exec/fresh.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "cli/make/recipe.h"
#include "exec/fresh.h"
#include "cli/make/messages.h"

#define WORDS(...) ((char **)(uintptr_t)(const char *const[]){__VA_ARGS__, nullptr})

static char dir[] = "/tmp/godwit-recipe-XXXXXX";
static const char *const files[] = {
    "a.c",        "include/gen/new.h", "include/old.h", "src/deep/b.c", "src/deep/beside.h",
    "lib/libx.a", "lib/liby.so",       "tool"};
static const char *const dirs[] = {"include", "include/gen", "src", "src/deep", "lib"};

static int set_up(void **state)
{
	if (!mkdtemp(dir) || chdir(dir) < 0)
		return -1;
	for (size_t i = 0; i < ARRAY_SIZE(dirs); i++)
		assert_int_equal(mkdir(dirs[i], 0700), 0);
	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		int fd = open(files[i], O_CREAT | O_WRONLY | O_CLOEXEC, 0600);

		assert_true(fd >= 0);
		(void)close(fd);
	}
	return 0;
}

static int tear_down(void **state)
{
	for (size_t i = 0; i < ARRAY_SIZE(files); i++)
		(void)unlink(files[i]);
	for (size_t i = ARRAY_SIZE(dirs); i-- > 0;)
		(void)rmdir(dirs[i]);
	return rmdir(dir);
}

/* The first name that is to be asked for; "" : none. */
static const char *first(char **argv, const char *said)
{
	_cleanup_(recipe_names_release) struct recipe_names names = recipe_names(argv, said);
	static char name[256];

	(void)snprintf(name, sizeof(name), "%s", names.n ? names.list[0] : "");
	return name;
}

static void test_said(void **state)
{
	char **cc = WORDS("/x/cc", "-Iinclude", "-Llib", "-c", "a.c"), **sh = WORDS("/x/sh", "-c", "cd src && x");

	assert_string_equal(first(cc, "a.c:1:10: fatal error: gen/new.h: No such file or directory\n"), "a.c");
	assert_string_equal(first(sh, "cat: include/gen/new.h: No such file or directory"), "include/gen/new.h");
	assert_string_equal(first(sh, "sh: 1: ./tool: not found\n"), "./tool");
	assert_string_equal(first(sh, "make: *** No rule to make target 'lib/libx.a'.  Stop.\n"), "lib/libx.a");
	assert_string_equal(first(sh, "cat: include/gen/new.h: Permission denied\n"), "src");
	assert_string_equal(first(sh, ""), "src");
	assert_string_equal(first(WORDS("/x/cc"), "x: nothing/of/this: No such file or directory\n"), "");
}

static bool among(char **argv, const char *said, const char *name)
{
	_cleanup_(recipe_names_release) struct recipe_names names = recipe_names(argv, said);
	unsigned n = names.n;

	while (n && strcmp(names.list[n - 1], name) != 0)
		n--;
	return n > 0;
}

/* What is named without its directory lies in one that the command or the same line names. */
static void test_where(void **state)
{
	char **cc = WORDS("cc", "-Iinclude", "-Llib", "-c", "a.c");

	assert_true(among(cc, "a.c:1:10: fatal error: gen/new.h: No such file or directory\n", "include/gen/new.h"));
	assert_true(among(cc,
			  "\33[01m\33[Ka.c:1:10:\33[m\33[K \33[01;31m\33[Kfatal error: \33[m\33[Kgen/new.h: "
			  "No such file or directory\n",
			  "include/gen/new.h"));
	assert_true(among(cc, "a.c:1:10: fatal error: 'gen/new.h' file not found\n", "include/gen/new.h"));
	assert_true(among(cc, "/usr/bin/ld: cannot find -lx: No such file or directory\n", "lib/libx.a"));
	assert_true(among(cc, "/usr/bin/ld: cannot find -ly\n", "lib/liby.so"));
	assert_true(
	    among(cc, "src/deep/b.c:1:10: fatal error: beside.h: No such file or directory\n", "src/deep/beside.h"));
	assert_false(among(cc, "src/deep/b.c:1:10: fatal error: beside.h: Permission denied\n", "src/deep/beside.h"));
	assert_false(among(cc, "a.c:1:10: fatal error: nowhere.h: No such file or directory\n", "include/nowhere.h"));
}

static void test_many(void **state)
{
	_cleanup_(recipe_names_release) struct recipe_names many = {.n = 0}, none = {.n = 0};
	char said[EXEC_TAIL];
	size_t n = 0;

	while (n + 64 < sizeof(said))
		n += (size_t)snprintf(said + n, sizeof(said) - n, "x%zu include/old.h \33[ a.c: No such file\n", n);
	many = recipe_names(WORDS("cc", "-Iinclude"), said);
	assert_true(many.n >= 2);
	memset(said, ' ', sizeof(said));
	(void)strcpy(said + sizeof(said) - 20, "not found \33[");
	none = recipe_names(WORDS("/x/cc"), said);
	assert_int_equal(none.n, 0);
}

static void test_named(void **state)
{
	static const char *const want[] = {"cc", "include/x", "dir", "sysroot", "a/b"};
	struct named n = {.argv = WORDS("cc", "-Iinclude/x", "-I", "", "dir", "--sysroot=a/b")};

	for (size_t i = 0; i < ARRAY_SIZE(want); i++)
		assert_string_equal(named_next(&n), want[i]);
	assert_null(named_next(&n));
	n = (struct named){.argv = WORDS("cat <in/x>out;'./y' && ( z )")};
	assert_string_equal(named_next(&n), "cat");
	assert_string_equal(named_next(&n), "in/x");
	assert_string_equal(named_next(&n), "out");
	assert_string_equal(named_next(&n), "./y");
	assert_string_equal(named_next(&n), "z");
	assert_null(named_next(&n));
}

/* The text against which --local and --remote are matched. */
static void test_described(void **state)
{
	char text[100];

	make_describe(WORDS("/bin/bash", "-eu", "-o", "pipefail", "-c", "a | b"), text, sizeof(text));
	assert_string_equal(text, "a | b");
	make_describe(WORDS("/usr/bin/env", "-i", "A=1", "bash", "-c", "a | b"), text, sizeof(text));
	assert_string_equal(text, "a | b");
	make_describe(WORDS("./cc.sh", "-c", "a.c"), text, sizeof(text));
	assert_string_equal(text, "./cc.sh -c a.c");
	make_describe(WORDS("gcc", "-O2", "-c", "a.c"), text, sizeof(text));
	assert_string_equal(text, "gcc -O2 -c a.c");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_said),  cmocka_unit_test(test_where),     cmocka_unit_test(test_many),
	    cmocka_unit_test(test_named), cmocka_unit_test(test_described),
	};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}
