/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The decoders of all messages, the preamble, and frames as a socket gives them.
 * Input: frames. Must hold: what is not refused with -EPROTO encodes to the same bytes again.
 */
#include <errno.h>
#include "exec/frames.h"
#include "input.h"

static void read_body(const struct wire_header *h, const uint8_t *body)
{
	struct wire_msg m;
	struct buf out;
	int r = wire_msg_decode(&m, h->type, body, h->length);

	must(r == 0 || r == -EPROTO);
	if (r < 0)
		return;
	buf_init(&out, 0);
	must(wire_msg_encode(&m, &out) == 0 && out.len == WIRE_HEADER_SIZE + h->length);
	must(memcmp(buf_head(&out) + WIRE_HEADER_SIZE, body, h->length) == 0);
	buf_release(&out);
}

static void read_preamble(const uint8_t *p)
{
	uint8_t again[WIRE_PREAMBLE_SIZE];
	struct wire_preamble preamble;

	if (wire_preamble_decode(p, &preamble) < 0)
		return;
	wire_preamble_encode(&preamble, again);
	must(memcmp(again, p, sizeof(again)) == 0);
}

static void read_stream(const uint8_t *p, size_t n)
{
	struct wire_header h;
	struct frames f;
	uint8_t *body;
	size_t at = 0;

	frames_init(&f, -1, ~0U);
	must(buf_append(&f.in, p, n) == 0);
	while (frames_next(&f, &h, &body) == 1) {
		at += WIRE_HEADER_SIZE + h.length;
		must(at <= n && memcmp(body, p + at - h.length, h.length) == 0);
	}
	frames_release(&f);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct input in = {p, n};

	if (n >= WIRE_PREAMBLE_SIZE)
		read_preamble(p);
	while (input_next(&in))
		read_body(&in.h, in.body);
	read_stream(p, n);
	return 0;
}
