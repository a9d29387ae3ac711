/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Frames in compressed parts: when both ends have agreed, and what an end does with parts that are wrong. */
#include "pair.h"

#include <stdlib.h>
#include <zstd.h>

#include "../../../src/link/inner.h"

#define MOST (1U << 20)

static uint8_t text[MOST], noise[MOST];

static int fill(void **state)
{
	for (size_t i = 0; i < MOST; i++) {
		text[i] = (uint8_t)('a' + random() % 4);
		noise[i] = (uint8_t)random();
	}
	return 0;
}

static void open_offering(struct pair *p, bool client, bool server)
{
	pair_psk(p, test_psk, "a move");
	offer_compression(p->client, client);
	offer_compression(p->server, server);
	pair_handshake(p);
	assert_int_equal(p->client_result | p->server_result, 0);
	link_set_accept(p->server, WIRE_FROM_SHEPHERD);
	seem_slow(p->client);
}

static void put(struct buf *out, const uint8_t *data, size_t n)
{
	assert_int_equal(wire_page_reply_encode(&(struct wire_page_reply){.data = {data, n}}, out), 0);
}

static int next(struct pair *p, struct wire_header *h, const uint8_t **body)
{
	int r = 0;

	for (int i = 0; !r && i < 1000; i++) {
		(void)!link_flush(p->client, nullptr);
		r = link_recv(p->server, h, body, &p->server_err);
	}
	return r;
}

static void expect(struct pair *p, const uint8_t *data, size_t n)
{
	struct wire_page_reply m;
	struct wire_header h;
	const uint8_t *body;

	assert_int_equal(next(p, &h, &body), 1);
	assert_int_equal(h.type, WIRE_PAGE_REPLY);
	(void)link_look(p->server); /* which frees buffers */
	assert_int_equal(wire_page_reply_decode(&m, body, h.length), 0);
	assert_int_equal(m.data.len, n);
	assert_memory_equal(m.data.data, data, n);
}

static void only_if_both_agree(void **state)
{
	for (int who = 0; who < 4; who++) {
		struct pair p;

		open_offering(&p, who & 1, who & 2);
		put(link_out(p.client), text, MOST);
		expect(&p, text, MOST);
		assert_int_equal(link_bytes_sent(p.client) < MOST / 2, who == 3);
		assert_int_equal(link_has_compressed(p.client) + link_has_compressed(p.server), who == 3 ? 2 : 0);
		pair_close(&p);
	}
}

/* The sizes put a frame's end at, before and behind that of a part. */
static void frames_keep_their_order(void **state)
{
	static const size_t sizes[] = {0, 100, 8000, 8200, 1, 65507, 65508, 65509, MOST, 2, 3, 131044, 70000};
	struct pair p;

	open_offering(&p, true, true);
	for (size_t i = 0; i < 2 * ARRAY_SIZE(sizes); i++) {
		put(link_out(p.client), i % 2 ? text : noise, sizes[i % ARRAY_SIZE(sizes)]);
		if (i % 5 == 0)
			(void)!link_flush(p.client, nullptr);
	}
	for (size_t i = 0; i < 2 * ARRAY_SIZE(sizes); i++)
		expect(&p, i % 2 ? text : noise, sizes[i % ARRAY_SIZE(sizes)]);
	pair_close(&p);
}

static void frames_are_not_compressed_together(void **state)
{
	const size_t n = 10000;
	struct pair p;

	open_offering(&p, true, true);
	for (int i = 0; i < 2; i++)
		put(link_out(p.client), noise, n);
	assert_int_equal(link_flush(p.client, nullptr), 0);
	assert_true(link_bytes_sent(p.client) > 2 * n);
	pair_close(&p);
}

static void put_part(struct buf *out, uint8_t zstd, const void *data, size_t n)
{
	assert_int_equal(wire_link_part_encode(&(struct wire_link_part){zstd, {data, n}}, out), 0);
}

enum wrong { UNAGREED, EMPTY, METHOD, GARBAGE, BOMB, SHORT, LONG, INTERRUPTED, NESTED, FORBIDDEN, WRONG__MAX };

static void put_wrong(struct buf *out, enum wrong wrong)
{
	_cleanup_(buf_release) struct buf frame = {0};
	static uint8_t shrunk[MOST];

	if (wrong == NESTED)
		put_part(&frame, 0, text, 100);
	else if (wrong == FORBIDDEN)
		assert_int_equal(wire_started_encode(&(struct wire_started){0}, &frame), 0);
	else
		put(&frame, text, wrong == BOMB ? WIRE_LINK_PART_DATA_MAX : 100);
	if (wrong == LONG)
		put(&frame, text, 100);
	if (wrong == BOMB || wrong == METHOD)
		put_part(out, wrong == BOMB ? 1 : 2, shrunk, ZSTD_compress(shrunk, MOST, frame.data, frame.len, 1));
	else
		put_part(out, wrong == GARBAGE, frame.data,
			 wrong == EMPTY         ? 0
			 : wrong == SHORT       ? WIRE_HEADER_SIZE - 1
			 : wrong == INTERRUPTED ? frame.len - 1
						: frame.len);
	if (wrong == INTERRUPTED)
		put(out, text, 100);
}

static void wrong_parts_end_the_link(void **state)
{
	for (enum wrong wrong = 0; wrong < WRONG__MAX; wrong++) {
		struct wire_header h;
		const uint8_t *body;
		struct pair p;

		open_offering(&p, true, wrong != UNAGREED);
		put_wrong(&p.client->first, wrong);
		if (next(&p, &h, &body) != -EPROTO)
			fail_msg("case %d passes", wrong);
		pair_close(&p);
	}
}

static void end_between_parts_is_no_goodbye(void **state)
{
	_cleanup_(buf_release) struct buf frame = {0};
	struct wire_header h;
	const uint8_t *body;
	struct pair p;

	open_offering(&p, true, true);
	put(&frame, text, 100);
	put_part(link_out(p.client), 0, frame.data, 50);
	assert_int_equal(link_flush(p.client, nullptr), 0);
	link_free(take_ptr(p.client));
	assert_int_equal(link_recv(p.server, &h, &body, nullptr), -ECONNRESET);
	pair_close(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(only_if_both_agree),
	    cmocka_unit_test(frames_keep_their_order),
	    cmocka_unit_test(frames_are_not_compressed_together),
	    cmocka_unit_test(wrong_parts_end_the_link),
	    cmocka_unit_test(end_between_parts_is_no_goodbye),
	};

	return cmocka_run_group_tests(tests, fill, nullptr);
}
