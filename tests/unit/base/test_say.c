/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Numbers as people say them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "base/say.h"

static void numbers(void **state)
{
	assert_string_equal(say_count(0).s, "0");
	assert_string_equal(say_count(999).s, "999");
	assert_string_equal(say_count(1234567).s, "1,234,567");
	assert_string_equal(say_count(UINT64_MAX).s, "18,446,744,073,709,551,615");
	assert_string_equal(say_milli(4600).s, "4.6");
	assert_string_equal(say_milli(3960).s, "4");
	assert_string_equal(say_milli(2310400).s, "2,310.4");
	assert_string_equal(say_percent(134).s, "13%");
}

static void sizes(void **state)
{
	assert_string_equal(say_bytes(0).s, "0 B");
	assert_string_equal(say_bytes(1023).s, "1023 B");
	assert_string_equal(say_bytes(1024).s, "1 KB");
	assert_string_equal(say_bytes(1230ULL << 20).s, "1.2 GB");
	assert_string_equal(say_bytes(612ULL << 20).s, "612 MB");
	assert_string_equal(say_bytes((1ULL << 30) - 1).s, "1 GB");
	assert_string_equal(say_bytes(UINT64_MAX).s, "1 EB"); /* there is no more anywhere */
	assert_string_equal(say_bytes_short(97ULL << 20).s, "97M");
}

static void times(void **state)
{
	assert_string_equal(say_us(300).s, "0 ms");
	assert_string_equal(say_us(17400).s, "17 ms");
	assert_string_equal(say_us(999700).s, "1 s");
	assert_string_equal(say_us(12340000).s, "12.3 s");
	assert_string_equal(say_us(750000000).s, "12 min");
	assert_string_equal(say_seconds(59).s, "59 s");
	assert_string_equal(say_seconds(11520).s, "3 h 12 min");
	assert_string_equal(say_seconds(7200).s, "2 h");
	assert_string_equal(say_seconds(400000).s, "4 days");
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(numbers), cmocka_unit_test(sizes), cmocka_unit_test(times)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
