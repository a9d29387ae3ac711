/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What is remembered of the sizes of programs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>
#include "base/clock.h"
#include "node/process/sizes.h"

#define HOUR_NS (3600 * NSEC_PER_SEC)

static struct sizes sizes;

static int forget(void **state)
{
	memset(&sizes, 0, sizeof(sizes));
	return 0;
}

static void note(const char *command, uint64_t bytes, bool ended)
{
	struct size_keys keys = size_keys_of(1000, command);

	sizes_note(&sizes, &keys, (struct size){.bytes = bytes}, ended, 1);
}

static void expect(uid_t uid, const char *command, uint64_t now_ns, enum size_source source, uint64_t bytes)
{
	struct size_keys keys = size_keys_of(uid, command);
	struct size size;

	assert_int_equal(sizes_expect(&sizes, &keys, now_ns, &size), source);
	assert_int_equal(size.bytes, bytes);
}

static void the_most_similar_command_counts(void **state)
{
	note("python3 fit.py a", 100, true);
	note("python3 fit.py b", 200, true);
	note("python3 big.py", 900, true);
	expect(1000, "python3 fit.py a", 2, SIZE_OWN, 100);
	expect(1000, "python3 fit.py c", 2, SIZE_TWO_WORDS, 200);
	expect(1000, "python3 new.py", 2, SIZE_ONE_WORD, 900);
	expect(1000, "perl fit.py a", 2, SIZE_UNKNOWN, 0);
	expect(1001, "python3 fit.py a", 2, SIZE_UNKNOWN, 0);
	expect(1000, "", 2, SIZE_UNKNOWN, 0);
}

static void only_its_own_size_lasts(void **state)
{
	note("simulate a", 100, true);
	expect(1000, "simulate a", HOUR_NS, SIZE_OWN, 100);
	expect(1000, "simulate b", HOUR_NS, SIZE_UNKNOWN, 0);
}

static void a_size_rises_at_once_and_falls_slowly(void **state)
{
	note("simulate a", 100, true);
	note("simulate a", 500, false);
	note("simulate a", 100, false);
	expect(1000, "simulate a", 2, SIZE_OWN, 500);
	note("simulate a", 100, true);
	expect(1000, "simulate a", 2, SIZE_OWN, 400);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(the_most_similar_command_counts, forget),
	    cmocka_unit_test_setup(only_its_own_size_lasts, forget),
	    cmocka_unit_test_setup(a_size_rises_at_once_and_falls_slowly, forget),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
