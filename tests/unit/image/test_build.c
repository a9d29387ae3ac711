/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Frames of an image in the wrong order are refused before anything is done to the task. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "../../../src/image/build.h"

/* Gives the one frame that is in b, and empties b. */
static int give(struct builder *to, struct buf *b)
{
	struct wire_header h;
	struct err e;
	int r;

	assert_int_equal(wire_header_decode(buf_head(b), &h), 0);
	r = builder_frame(to, &h, buf_head(b) + WIRE_HEADER_SIZE, &e);
	buf_release(b);
	return r;
}

static int give_vmas(struct builder *to)
{
	struct wire_vma v = {.start = 0x10000, .end = 0x20000, .prot = 3};
	struct wire_image_vmas m = {.vmas = {.items = &v, .count = 1}};
	struct buf b;

	buf_init(&b, 0);
	assert_int_equal(wire_image_vmas_encode(&m, &b), 0);
	return give(to, &b);
}

static int give_ahead(struct builder *to)
{
	struct wire_page_run run = {.addr = 0x10000, .pages = 1};
	struct wire_image_ahead m = {.runs = {.items = &run, .count = 1}};
	struct buf b;

	buf_init(&b, 0);
	assert_int_equal(wire_image_ahead_encode(&m, &b), 0);
	return give(to, &b);
}

static int give_begin(struct builder *to)
{
	struct image_head h = {.pid = 5};
	struct buf b;

	buf_init(&b, 0);
	assert_int_equal(image_head_encode(&h, &b), 0);
	return give(to, &b);
}

static int give_end(struct builder *to)
{
	struct buf b;

	buf_init(&b, 0);
	assert_int_equal(wire_image_end_encode(&(struct wire_image_end){0}, &b), 0);
	return give(to, &b);
}

static void test_fresh(void **state)
{
	struct builder b = {.fresh = true};

	(void)state;
	assert_int_equal(give_end(&b), -EPROTO);
	assert_int_equal(give_ahead(&b), -EPROTO); /* of no mappings */
	assert_int_equal(b.ahead.n, 0);
	assert_int_equal(give_vmas(&b), 0);
	assert_int_equal(give_vmas(&b), -EPROTO); /* not ascending */
	assert_int_equal(give_begin(&b), -EPROTO); /* those mappings were never ended */
	assert_false(b.begun);
	builder_release(&b);

	b = (struct builder){.fresh = true};
	assert_int_equal(give_begin(&b), 0); /* nothing ahead is fine, too */
	assert_int_equal(give_begin(&b), -EPROTO);
	assert_int_equal(give_ahead(&b), -EPROTO);
	assert_int_equal(give_vmas(&b), 0);
	builder_release(&b);
}

/* A builder that has laid out ahead takes nothing of the kind a second time. */
static void test_once(void **state)
{
	struct image_vma v = {.start = 0x10000, .end = 0x20000, .prot = 3};
	struct builder b = {.fresh = true};

	(void)state;
	assert_int_equal(maps_append(&b.ahead, &v), 0);
	assert_int_equal(give_vmas(&b), -EPROTO);
	assert_int_equal(give_ahead(&b), -EPROTO);
	assert_int_equal(give_begin(&b), 0);
	assert_int_equal(give_vmas(&b), 0);
	assert_int_equal(give_ahead(&b), -EPROTO);
	builder_release(&b);
}

static void test_deputy(void **state)
{
	struct builder b = {0};

	(void)state;
	assert_int_equal(give_vmas(&b), -EPROTO);
	assert_int_equal(give_ahead(&b), -EPROTO);
	assert_int_equal(give_begin(&b), 0);
	builder_release(&b);
}

/* A host that names mappings without end is stopped; up to what the kernel allows, all are taken. */
static void test_endless(void **state)
{
	struct builder b = {0};
	struct wire_vma v[512];
	char text[32] = "";
	FILE *f = fopen("/proc/sys/vm/max_map_count", "re");
	size_t most;
	int r = 0;

	(void)state;
	assert_non_null(f);
	assert_non_null(fgets(text, sizeof(text), f));
	(void)fclose(f);
	most = strtoul(text, nullptr, 10);
	if (most > 2000000) {
		print_message("vm.max_map_count is too high for this test\n");
		skip();
	}
	assert_int_equal(give_begin(&b), 0);
	for (uint64_t at = 0x10000; r == 0 && b.target.n <= 2 * most + 70000;) {
		struct wire_image_vmas m = {.vmas = {.items = v, .count = ARRAY_SIZE(v)}};
		struct buf frame;

		for (size_t i = 0; i < ARRAY_SIZE(v); i++, at += 0x2000)
			v[i] = (struct wire_vma){.start = at, .end = at + 0x1000, .prot = 3};
		buf_init(&frame, 0);
		assert_int_equal(wire_image_vmas_encode(&m, &frame), 0);
		r = give(&b, &frame);
	}
	assert_int_equal(r, -E2BIG);
	assert_true(b.target.n > most);
	builder_release(&b);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_fresh), cmocka_unit_test(test_once),
					   cmocka_unit_test(test_deputy), cmocka_unit_test(test_endless)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
