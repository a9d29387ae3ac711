/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The room that writes are said to take in a channel, against the kernel's pipes and sockets. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>
#include <cmocka.h>

#include "wire/channel.h"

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
		for (size_t i = 0, n = sizes[0]; i < 100 && channel_room_for(CHANNEL_PIPE, n) <= room;
		     n = sizes[++i % (2 + round % 2)]) {
			assert_int_equal(write(ends[1], bytes, n), n);
			room -= channel_room_for(CHANNEL_PIPE, n);
		}
		assert_int_equal(close(ends[0]) | close(ends[1]), 0);
	}
}

static void a_socket_charges_no_more(void **state)
{
	static char bytes[100000];
	int ends[2], charged;

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
	for (size_t n = 1; n < sizeof(bytes); n += 1 + n / 200) {
		assert_int_equal(write(ends[0], bytes, n), n);
		assert_int_equal(ioctl(ends[0], SIOCOUTQ, &charged), 0);
		assert_in_range(charged, n, channel_room_for(CHANNEL_UNIX, n));
		assert_int_equal(read(ends[1], bytes, n), n);
	}
	assert_int_equal(close(ends[0]) | close(ends[1]), 0);
}

static void largest_write(void **state)
{
	for (uint64_t room = 0; room < 4 * PAGES * PIPE_PAGE; room++) {
		uint64_t piped = channel_write_within(CHANNEL_PIPE, room),
			 sent = channel_write_within(CHANNEL_UNIX, room);

		assert_true(channel_room_for(CHANNEL_PIPE, piped) <= room);
		assert_true(channel_room_for(CHANNEL_PIPE, piped + 1) > room);
		assert_true(!sent || channel_room_for(CHANNEL_UNIX, sent) <= room);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(writes_fit), cmocka_unit_test(a_socket_charges_no_more),
					   cmocka_unit_test(largest_write)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
