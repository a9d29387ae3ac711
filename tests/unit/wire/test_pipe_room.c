/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The room that writes are said to take in a pipe, against the kernel's pipes. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>
#include <cmocka.h>

#include "wire/wire.h"

#define PAGES 16

/* Near a multiple of half a page, most of the time. */
static size_t awkward_size(unsigned *seed)
{
	size_t near = (size_t)rand_r(seed) % 8 % 6 * (PIPE_PAGE / 2);

	return rand_r(seed) % 4 ? near + (size_t)rand_r(seed) % 3 + !near - !!near : 1 + (size_t)rand_r(seed) % 9000;
}

static void writes_fit(void **state)
{
	static char bytes[PAGES * PIPE_PAGE];
	unsigned seed = 1;

	(void)state;
	for (int round = 0; round < 20000; round++) {
		size_t room = (PAGES - 1) * PIPE_PAGE, sizes[3];
		int ends[2];

		for (size_t i = 0; i < 3; i++)
			sizes[i] = awkward_size(&seed);
		assert_int_equal(pipe2(ends, O_NONBLOCK), 0);
		assert_int_equal(fcntl(ends[1], F_SETPIPE_SZ, sizeof(bytes)), sizeof(bytes));
		for (size_t i = 0, n = sizes[0]; i < 100 && pipe_room_for(n) <= room;
		     n = sizes[++i % (2 + round % 2)]) {
			assert_int_equal(write(ends[1], bytes, n), n);
			room -= pipe_room_for(n);
		}
		assert_int_equal(close(ends[0]) | close(ends[1]), 0);
	}
}

static void largest_write(void **state)
{
	(void)state;
	for (uint64_t room = 0; room < PAGES * PIPE_PAGE; room++) {
		assert_true(pipe_room_for(pipe_write_within(room)) <= room);
		assert_true(pipe_room_for(pipe_write_within(room) + 1) > room);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(writes_fit), cmocka_unit_test(largest_write)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
