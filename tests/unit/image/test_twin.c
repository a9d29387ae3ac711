/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whatever name a home sends, a host opens nothing outside of /usr and /opt. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "image/twin.h"

static void only_system_files_have_a_name(void **state)
{
	assert_string_equal(twin_name("/usr/bin/env"), "bin/env");
	assert_string_equal(twin_name("/opt/conda/bin/python"), "/opt/conda/bin/python");
	assert_null(twin_name("/options/x"));
	assert_null(twin_name("/home/usr/x"));
}

static void no_name_leads_elsewhere(void **state)
{
	static const char *const names[] = {"../etc/passwd", "/etc/passwd", "/opt/../etc/passwd", "/opt//../etc/passwd",
					    "bin/../../etc/passwd"};
	_cleanup_close_ int fd = twin_find(twin_name("/usr/include/stdio.h"));

	if (fd == -ENOSYS) {
		print_message("there is no openat2(2), as under valgrind 3.19\n");
		skip();
	}
	assert_true(fd >= 0);
	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		assert_true(twin_find(names[i]) < 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(only_system_files_have_a_name),
	    cmocka_unit_test(no_name_leads_elsewhere),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
