/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a process keeps coming home for the same reason. */
#ifndef GODWIT_NODE_RETURNS_H
#define GODWIT_NODE_RETURNS_H

#include <stdint.h>

struct tracked;

/* Of a process's present program; all zero when that begins. */
struct returns {
	unsigned reason, count; /* of the last short stays in a row */
	uint64_t last_ns;
};

void returns_note(struct tracked *t, unsigned reason, uint64_t stay_ns); /* it has come home */
bool returns_keep_home(const struct tracked *t);

#endif
