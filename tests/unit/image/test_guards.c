/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarded pages: how they travel, and that they are found where the kernel shows them and where it hides them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "../../../src/image/guards.h"
#include "../../../src/image/pages.h"

#define INSTALL 102 /* MADV_GUARD_INSTALL */

static size_t encode(const struct image_maps *maps, const struct image_maps *guards, struct wire_vma *ret)
{
	size_t n = 0;

	for (size_t i = 0; i < maps->n; i++) {
		for (uint64_t at = maps->v[i].start; at < maps->v[i].end;)
			at = guards_encode(guards, &maps->v[i], at, &ret[n++]);
	}
	return n;
}

static void test_travel(void **state)
{
	struct image_vma v[] = {{0x10000, 0x20000, 0, PROT_READ | PROT_WRITE, VMA_NORESERVE, 0},
				{0x20000, 0x28000, 0x3000, PROT_READ, 0, 2},
				{0x28000, 0x30000, 0xb000, PROT_READ | PROT_EXEC, 0, 2},
				{0x40000, 0x41000, 0, PROT_READ, 0, 0}};
	struct image_vma g[] = {{.start = 0x10000, .end = 0x11000},
				{.start = 0x18000, .end = 0x1a000},
				{.start = 0x24000, .end = 0x25000},
				{.start = 0x40000, .end = 0x41000}};
	struct image_maps maps = {.v = v, .n = 4}, guards = {.v = g, .n = 4}, back = {0}, found = {0};
	struct wire_vma wire[16];
	size_t n = encode(&maps, &guards, wire);

	(void)state;
	assert_int_equal(n, 9);
	/* Who knows of no guards takes this for memory that nobody may touch. */
	assert_int_equal(wire[2].start, 0x18000);
	assert_int_equal(wire[2].end, 0x1a000);
	assert_int_equal(wire[2].prot, PROT_NONE);
	assert_int_equal(wire[2].flags >> 16, 0);
	assert_int_equal(wire[5].offset, 0x7000);
	for (size_t i = 0; i < n; i++)
		assert_int_equal(guards_decode(&back, &found, &wire[i]), 0);
	assert_int_equal(back.n, maps.n);
	for (size_t i = 0; i < back.n; i++)
		assert_memory_equal(&back.v[i], &v[i], sizeof(v[i]));
	assert_int_equal(found.n, guards.n);
	for (size_t i = 0; i < found.n; i++)
		assert_true(found.v[i].start == g[i].start && found.v[i].end == g[i].end);
	maps_release(&back);
	maps_release(&found);
}

static void test_find(void **state)
{
	struct image_maps maps = {0}, shown = {0}, hidden = {0};
	char *p = mmap(nullptr, 8 * IMAGE_PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	uint64_t at = (uintptr_t)p;
	int fd = pages_open(getpid());
	struct err e;

	(void)state;
	assert_true(p != MAP_FAILED && fd >= 0);
	memset(p, 1, 8 * IMAGE_PAGE);
	assert_int_equal(guards_known(), madvise(p + 2 * IMAGE_PAGE, IMAGE_PAGE, INSTALL) == 0);
	if (!guards_known()) {
		print_message("Linux here is older than 6.13 and guards no pages\n");
		skip();
	}
	assert_int_equal(madvise(p + 5 * IMAGE_PAGE, IMAGE_PAGE, INSTALL), 0);
	assert_int_equal(maps_append(&maps, &(struct image_vma){.start = at, .end = at + 8 * IMAGE_PAGE}), 0);
	assert_int_equal(guards_find(&shown, fd, getpid(), &maps, &e), 0);
	assert_int_equal(guards_find_hidden(&hidden, fd, getpid(), at, at + 8 * IMAGE_PAGE), 0);
	assert_true(shown.n == 2 && hidden.n == 2);
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(shown.v[i].start, at + (2 + 3 * i) * IMAGE_PAGE);
		assert_int_equal(shown.v[i].end, shown.v[i].start + IMAGE_PAGE);
		assert_memory_equal(&shown.v[i], &hidden.v[i], sizeof(hidden.v[i]));
	}
	maps_release(&maps);
	maps_release(&shown);
	maps_release(&hidden);
	(void)close(fd);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_travel), cmocka_unit_test(test_find)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
