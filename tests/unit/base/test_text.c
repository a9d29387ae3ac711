/* SPDX-License-Identifier: GPL-2.0-or-later */
/* UTF-8 and UTF-16, in a program that has set no locale. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>
#include "base/cleanup.h"
#include "base/text.h"

static void only_bad_bytes_are_replaced(void **state)
{
	static const char *const cases[][2] = {
	    {"caf\u00e9 \xff \u4e2d\U0001f426", "caf\u00e9 ? \u4e2d\U0001f426"},
	    {"\u00e9\xed\xa0\x80", "\u00e9???"}, /* a surrogate */
	    {"\xe0\x80\xaf\u00e9", "???\u00e9"}, /* an overlong form */
	    {"\xf4\x90\x80\x80", "????"}, /* beyond Unicode */
	    {"\u00e9\xff\u00e9\xe4\xb8", "\u00e9?\u00e9??"}, /* cut off */
	    {"a\n\x7f?", "a???"},
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_free_ char *text = strdup(cases[i][0]);

		assert_string_equal(text_repair(text), cases[i][1]);
	}
}

static void widths_are_those_of_a_terminal(void **state)
{
	assert_int_equal(text_width("a\u4e2d\u6587"), 5);
	assert_int_equal(text_width("e\u0301\xff"), 2);
	assert_int_equal(text_fitting("a\u4e2d\u6587", 4), 4);
	assert_int_equal(text_fitting("e\u0301x", 1), 3);
	assert_int_equal(text_fitting("abc", 0), 0);
}

static void check_decoded(typeof(text_decode) decode, const char *bytes, size_t n, const char *wanted)
{
	_cleanup_free_ char *text = nullptr;
	struct err e = {0};

	assert_int_equal(decode(bytes, n, &text, &e), 0);
	assert_string_equal(text, wanted);
}

static void utf16_is_read(void **state)
{
	check_decoded(text_decode, "\xff\xfe\xe9\0\r\0\n\0", 8, "\u00e9\n");
	check_decoded(text_decode, "\xfe\xff\0x\xd8\x3d\xdc\x26", 8, "x\U0001f426");
	check_decoded(text_decode_ascii, "\xfe\xff\0g\0w", 6, "gw");
	check_decoded(text_decode_ascii, "g\0w\0\n", 5, "gw");
	check_decoded(text_decode_ascii, "\0g\0w", 4, "gw");
	check_decoded(text_decode_ascii, "g\xa0w", 3, "g w");
	check_decoded(text_decode_ascii, "", 0, "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(only_bad_bytes_are_replaced),
					   cmocka_unit_test(widths_are_those_of_a_terminal),
					   cmocka_unit_test(utf16_is_read)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
