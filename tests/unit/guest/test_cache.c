/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which blocks the cache of files keeps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "guest/loan/blocks.h"

#define SLOTS 512U
#define PIECE 50000U

static uint8_t byte_of(struct cache_place p)
{
	return (uint8_t)(p.file / 2 + p.at % 251);
}

static void put_bytes(struct blocks *c, struct cache_place p, size_t n, enum cache_takes takes)
{
	static uint8_t piece[PIECE];

	for (size_t i = 0; i < n; i++)
		piece[i] = byte_of((struct cache_place){p.file, p.at + i});
	blocks_put(c, p, piece, n, takes);
}

/* Goes through a file as a guest does, and offers what is missing. Returns the percentage that was there. */
static unsigned go_through(struct blocks *c, uint64_t inode, uint64_t blocks, enum cache_takes takes)
{
	struct cache_place p = {blocks_name(1, inode)};
	uint64_t size = blocks * CACHE_BLOCK, found = 0;
	static uint8_t got[PIECE];

	for (size_t n; p.at < size; p.at += n) {
		bool there;

		n = blocks_run(c, p, size - p.at < PIECE ? size - p.at : PIECE, &there);
		if (!there) {
			put_bytes(c, p, n, takes);
			continue;
		}
		blocks_get(c, p, got, n);
		assert_int_equal(got[0], byte_of(p));
		assert_int_equal(got[n - 1], byte_of((struct cache_place){p.file, p.at + n - 1}));
		found += n;
	}
	return (unsigned)(found * 100 / size);
}

static int make_cache(void **state)
{
	*state = blocks_new((uint64_t)SLOTS * CACHE_BLOCK);
	return *state ? 0 : -1;
}

static int free_cache(void **state)
{
	blocks_free(*state);
	return 0;
}

static void test_what_is_taken(void **state)
{
	assert_int_equal(go_through(*state, 1, 40, CACHE_TAKES_ALL), 0);
	assert_int_equal(go_through(*state, 1, 40, CACHE_TAKES_NONE), 100);
	assert_int_equal(go_through(*state, 2, 40, CACHE_TAKES_REPEATED), 0);
	assert_int_equal(go_through(*state, 2, 40, CACHE_TAKES_NONE), 0); /* the inode has become another file */
	assert_int_equal(go_through(*state, 2, 40, CACHE_TAKES_REPEATED), 0);
	assert_int_equal(go_through(*state, 2, 40, CACHE_TAKES_REPEATED), 0);
	assert_int_equal(go_through(*state, 2, 40, CACHE_TAKES_REPEATED), 100);
}

static void test_ranges_in_a_block(void **state)
{
	uint64_t file = blocks_name(1, 1);
	bool there;

	put_bytes(*state, (struct cache_place){file, 0}, 100, CACHE_TAKES_ALL);
	put_bytes(*state, (struct cache_place){file, 500}, 100, CACHE_TAKES_ALL);
	put_bytes(*state, (struct cache_place){file, 400}, 100, CACHE_TAKES_NONE);
	assert_int_equal(blocks_run(*state, (struct cache_place){file, 0}, 1000, &there), 400);
	assert_false(there);
	assert_int_equal(blocks_run(*state, (struct cache_place){file, 450}, 1000, &there), 150);
	assert_true(there);
	assert_int_equal(blocks_run(*state, (struct cache_place){file, 600}, 1 << 20, &there), 1 << 20);
	assert_false(there);
}

static void test_many_files(void **state)
{
	unsigned found = 0;

	for (unsigned i = 0; i < 100; i++)
		(void)go_through(*state, 1000 + i, 5, CACHE_TAKES_ALL);
	for (unsigned i = 0; i < 100; i++)
		found += go_through(*state, 1000 + i, 5, CACHE_TAKES_ALL);
	assert_in_range(found / 100, 90, 100);
}

static void test_twice_as_much_as_fits(void **state)
{
	(void)go_through(*state, 1, 2 * SLOTS, CACHE_TAKES_ALL);
	for (unsigned pass = 0; pass < 8; pass++)
		assert_in_range(go_through(*state, 1, 2 * SLOTS, CACHE_TAKES_ALL), 35, 50);
}

static void test_full_of_what_is_over(void **state)
{
	unsigned found = 0;

	(void)go_through(*state, 1, SLOTS, CACHE_TAKES_ALL);
	for (unsigned pass = 0; pass < 16; pass++)
		found = go_through(*state, 2, SLOTS / 4, CACHE_TAKES_ALL);
	assert_in_range(found, 75, 100);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(test_what_is_taken, make_cache, free_cache),
	    cmocka_unit_test_setup_teardown(test_ranges_in_a_block, make_cache, free_cache),
	    cmocka_unit_test_setup_teardown(test_many_files, make_cache, free_cache),
	    cmocka_unit_test_setup_teardown(test_twice_as_much_as_fits, make_cache, free_cache),
	    cmocka_unit_test_setup_teardown(test_full_of_what_is_over, make_cache, free_cache),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
