/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the targets have in common. Must not: know any one of them. */
#ifndef GODWIT_TESTS_FUZZ_INPUT_H
#define GODWIT_TESTS_FUZZ_INPUT_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "wire/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

#define must(holds) ((holds) ? (void)0 : broken(__FILE__, __LINE__, #holds))

static inline _Noreturn void broken(const char *file, int line, const char *what)
{
	(void)fprintf(stderr, "%s:%d: does not hold: %s\n", file, line, what);
	abort();
}

/* The rest of an input that consists of frames. */
struct input {
	const uint8_t *p;
	size_t n;
	struct wire_header h; /* of the last one taken */
	uint8_t *body; /* in memory of just its size, so that a sanitizer sees what reads beyond */
};

static inline void input_release(struct input *in)
{
	free(in->body);
	in->body = nullptr;
}

/* False at the end, or at a header that a link refuses. The last frame is as long as what is left. */
static inline bool input_next(struct input *in)
{
	input_release(in);
	if (in->n < WIRE_HEADER_SIZE || wire_header_decode(in->p, &in->h) < 0)
		return false;
	in->p += WIRE_HEADER_SIZE;
	in->n -= WIRE_HEADER_SIZE;
	if (in->h.length > in->n)
		in->h.length = (uint32_t)in->n;
	in->body = malloc(in->h.length ? in->h.length : 1);
	must(in->body);
	memcpy(in->body, in->p, in->h.length);
	in->p += in->h.length;
	in->n -= in->h.length;
	return true;
}

/* What one end has to say is frames that the other end takes. It is gone afterwards. */
static inline void take_said(struct buf *out, unsigned from)
{
	struct input in = {buf_head(out), out->len};
	struct wire_msg m;

	while (input_next(&in)) {
		must(wire_type_from(in.h.type) & from);
		must(wire_msg_decode(&m, in.h.type, in.body, in.h.length) == 0);
	}
	must(in.n == 0);
	buf_clear(out);
}

#endif
