/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How many bytes to have asked for, so that a long round trip does not leave the link idle.
 * Promise: no more than come in three round trips, so whatever is asked for behind them waits no longer than that.
 */
#ifndef GODWIT_LINK_DEPTH_H
#define GODWIT_LINK_DEPTH_H

#include <stdint.h>

struct link;

struct depth {
	uint64_t bytes; /* the result */
	uint64_t trip_ns;
	uint64_t since_ns, came; /* of the present stretch */
};

void depth_note(struct depth *d, const struct link *l, uint64_t came, uint64_t now_ns); /* of use, by one answer */

#endif
