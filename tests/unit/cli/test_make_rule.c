/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which recipes may run on another node: src/cli/make/rule.h. The recipes are those that build systems write. */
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
#include "base/cleanup.h"
#include "cli/make/rule.h"

static char dir[] = "/tmp/godwit-rule-XXXXXX";
static const char *const made[] = {"src", "src/sub", "build", "build/sub", "build/sub/.deps"};

static int set_up(void **state)
{
	int r = mkdtemp(dir) ? chdir(dir) : -1;

	for (size_t i = 0; r == 0 && i < ARRAY_SIZE(made); i++)
		r = mkdir(made[i], 0700);
	r = r == 0 ? symlink("/run", "outside") : r;
	r = r == 0 ? symlink("/run/godwit-not-yet", "build/dangling") : r;
	return r == 0 ? chdir("build") : r;
}

static int tear_down(void **state)
{
	int r = chdir(dir);

	(void)unlink("outside");
	(void)unlink("build/dangling");
	for (size_t i = ARRAY_SIZE(made); i-- > 0;)
		r = r == 0 ? rmdir(made[i]) : r;
	return r == 0 ? rmdir(dir) : r;
}

static void look(struct make_rule *r, const char *script, const char *variable)
{
	char *argv[] = {(char[]){"/bin/sh"}, (char[]){"-ec"}, (char *)(uintptr_t)script, nullptr};
	char *env[] = {(char[]){"PATH=/usr/sbin:/usr/bin:/bin"}, (char *)(uintptr_t)variable, nullptr};

	make_rule(r, argv[0], argv, env);
}

static void expect_leaves(const char *script)
{
	struct make_rule r;

	look(&r, script, nullptr);
	if (r.why)
		fail_msg("%s: %s %s", script, r.what, r.why);
}

static void expect_stays(const char *script, const char *what)
{
	struct make_rule r;

	look(&r, script, nullptr);
	if (!r.why || strcmp(r.what, what) != 0)
		fail_msg("%s: %s %s", script, r.what, r.why ? r.why : "leaves");
}

static void test_leaves(void **state)
{
	char in_build[PATH_MAX + 200];

	expect_leaves("gcc -O2 -Wall -c main.c -o main.o");
	expect_leaves("gcc -I../src -I/usr/include/x -isystem /usr/local/include -DP='\"/run/x\"' -c ../src/main.c");
	expect_leaves("x86_64-linux-gnu-gcc-12 -Wl,-z,relro -Wl,-rpath -Wl,/run/lib -Wl,-Map=x.map -o x x.o -lm");
	expect_leaves("gcc -ffile-prefix-map=/run/x=. -Wp,-MMD,sub/.x.d -c -o sub/x.o x.c");
	expect_leaves("depbase=`echo sub/x.o | sed 's|[^/]*$|.deps/&|;s|\\.o$||'`;\\\n"
		      "gcc -DHAVE_CONFIG_H -I. -MT sub/x.o -MD -MP -MF $depbase.Tpo -c -o sub/x.o sub/x.c &&\\\n"
		      "mv -f $depbase.Tpo $depbase.Po");
	expect_leaves("gcc -c -o x.o `test -f 'x.c' || echo '../src/'`x.c");
	expect_leaves("if gcc -c x.c; then mv -f x.o y.o; else rm -f x.o; exit 1; fi");
	expect_leaves("/bin/bash ../libtool  --tag=CC   --mode=compile gcc -g -O2 -MF sub/.deps/x.Tpo -c -o x.lo x.c");
	expect_leaves("(cd sub && gcc -c x.c); gcc -c y.c 2>&1 >/dev/null");
	expect_leaves("gcc -c `cd sub; echo x.c` -o ../x.o");
	expect_leaves("set -e; echo '  CC  x.o'; trap 'rm -f x.o; trap - HUP; kill -s HUP $$' HUP; gcc -c -o x.o x.c; "
		      "scripts/basic/fixdep .x.o.d x.o 'gcc -c' > .x.o.cmd; rm -f .x.o.d");
	expect_leaves("gcc -o x x.o -Xlinker -rpath -Xlinker /run/lib /usr/lib/libz.so.1 /usr/lib/libz.a -x c -");
	expect_leaves("gcc -c x.c && cp -t sub x.o && mkdir -p sub && rm -rf --one-file-system y");
	expect_leaves("gcc -I/var/include -L/opt/lib x.c -o /var/tmp/x");
	expect_leaves("rm -f libx.a; ar cru libx.a x.o; ranlib libx.a");
	(void)snprintf(in_build, sizeof(in_build), "cd %s/build/sub && /usr/bin/cc -MD -MF x.d -o x.o -c %s/src/x.c",
		       dir, dir);
	expect_leaves(in_build);
}

static void test_stays(void **state)
{
	expect_stays("install -m 644 x /usr/local/share", "install");
	expect_stays("./server & echo $! >pid", "server");
	expect_stays("gcc -c x.c & wait", "&");
	expect_stays("gcc -c x.c; echo done >log.$$", "$$");
	expect_stays("gcc -c x.c -o /run/x.o", "x.o");
	expect_stays("gcc -c x.c -o ../outside/x.o", "x.o");
	expect_stays("gcc -I/run/include -c x.c", "include");
	expect_stays("gcc -c x.c > /run/log", "log");
	expect_stays("gcc -march=native -c x.c", "-march=native");
	expect_stays("gcc -fplugin=./x.so -c x.c", "x.so");
	expect_stays("gcc -c x.c -o /usr/lib/x.o", "x.o");
	expect_stays("gcc @words", "@words");
	expect_stays("gcc -c $FILES", "$FILES");
	expect_stays("x=-march=native; gcc $x -c x.c", "-march=native");
	expect_stays("ar rc libx.a *.o", "*.o");
	expect_stays("gcc -c x.c >>log", ">log");
	expect_stays("gcc -c x.c 2>&7", ">&7");
	expect_stays("./gcc -c x.c", "gcc");
	expect_stays("gcc -c x.c; ./x", "x");
	expect_stays("for i in a b; do gcc -c $i.c; done", "for");
	expect_stays("gcc -c `./names`", "names");
	expect_stays("gcc -c x.c <<E\nE", "<E");
	expect_stays("LD_PRELOAD=./x.so gcc -c x.c", "LD_PRELOAD");
	expect_stays("CPATH=/run; gcc -c x.c", "CPATH");
	expect_stays("/bin/bash ./libtool --mode=install cp x /usr/lib", "libtool");
	expect_stays("echo only; mkdir -p sub", ""); /* too short */
	expect_stays("gcc -c 'x.c", "");
	expect_stays("gcc -c x.c)", ")");
}

static void test_other_ways_out(void **state)
{
	expect_stays("gcc -c x.c && cp --target-directory=/run x.o", "run");
	expect_stays("gcc -c x.c && mv -ft/run x.o", "run");
	expect_stays("gcc -c x.c --output /usr/local/lib/x.o", "x.o");
	expect_stays("gcc -E x.c >dangling", "dangling");
	expect_stays("gcc x.c -Xlinker -Map -Xlinker /usr/local/x.map", "x.map");
	expect_stays("gcc x.c -Xlinker -plugin -Xlinker x.so", "-plugin");
	expect_stays("gcc x.c -Wl,--dependency-file,/usr/local/x.d", "x.d");
	expect_stays("gcc x.c -Wl,@words", "@words");
	expect_stays("gcc -c x.c -J /usr/local/include", "include");
	expect_stays("gcc -c x.c -dumpbase /run/x", "x");
	expect_stays("gcc -c x.c -fmodule-mapper=localhost:1", "-fmodule-mapper=localhost:1");
	expect_stays("gcc -c x.c -MF /proc/self/cwd/x.d", "x.d");
	expect_stays("objcopy --dump-section .text=/run/text x.o", "text");
	expect_stays("objcopy --dump-section=.text=/run/text x.o", "text");
}

static void test_outputs(void **state)
{
	char want[2 * PATH_MAX];
	struct make_rule r;

	look(&r, "gcc -c x.c -o x.o && cd sub && gcc -E x.c >x.i", nullptr);
	(void)snprintf(want, sizeof(want), "%s/build/x.o\n%s/build/sub/x.i\n", dir, dir);
	assert_string_equal(r.outputs, want);
}

static void test_environment(void **state)
{
	static const char *const here[] = {"LD_PRELOAD=libfakeroot.so", "FAKEROOTKEY=1", "DEPENDENCIES_OUTPUT=x"};
	struct make_rule r;

	for (size_t i = 0; i < ARRAY_SIZE(here); i++) {
		look(&r, "gcc -c x.c", here[i]);
		assert_non_null(r.why);
	}
	look(&r, "gcc -c x.c", "CPATH=/usr/include::.");
	assert_null(r.why);
}

static void test_environment_modules(void **state)
{
	char *bash[] = {(char[]){"/bin/bash"}, (char[]){"-c"}, (char[]){"gcc -c x.c"}, nullptr};
	char *env[] = {(char[]){"PATH=/usr/bin"}, (char[]){"BASH_ENV=/usr/share/lmod/lmod/init/bash"}, nullptr};
	struct make_rule r;

	look(&r, bash[2], env[1]);
	assert_null(r.why);
	look(&r, "/bin/bash ./libtool --mode=compile gcc -c x.c", env[1]);
	assert_string_equal(r.what, "BASH_ENV");
	make_rule(&r, bash[0], bash, env);
	assert_string_equal(r.what, "BASH_ENV");
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_leaves),
					   cmocka_unit_test(test_stays),
					   cmocka_unit_test(test_other_ways_out),
					   cmocka_unit_test(test_outputs),
					   cmocka_unit_test(test_environment_modules),
					   cmocka_unit_test(test_environment)};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}
