/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How much more memory the host's own processes will take while a guest leaves.
 * Promise: steady growth counts in full once it has lasted three tenths of that time. A program that takes a little as
 * it starts counts for little, however fast it does so. Must not: read a clock or a file.
 */
#ifndef GODWIT_NODE_GROWTH_H
#define GODWIT_NODE_GROWTH_H

#include <stdint.h>

/* All zero: nothing is known. */
struct growth {
	uint64_t left, noted_ns; /* of the last note */
	uint64_t rate; /* bytes per second, between the last two */
	uint64_t taken; /* bytes, lately */
};

/* They leave so many bytes to guests. What they took counts less as it ages, over `span_ms`. */
void growth_note(struct growth *g, uint64_t left, uint64_t now_ns, uint64_t span_ms);
uint64_t growth_expected(const struct growth *g, uint64_t span_ms); /* bytes */

#endif
