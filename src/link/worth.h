/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether the next bytes of a link are worth compressing.
 * Promise: they are only if they arrive sooner for it, judged by the last ones. So a processor that is slower than the
 * network compresses some while the network carries the others. Data that do not shrink are tried ever more seldom.
 */
#ifndef GODWIT_LINK_WORTH_H
#define GODWIT_LINK_WORTH_H

#include <stddef.h>
#include <stdint.h>

#define WORTH_RATES 7

struct worth {
	uint64_t rates[WORTH_RATES]; /* the last samples of the network's speed, in bytes per second */
	size_t samples;
	uint64_t sampled_ns;
	uint64_t rate, trip_ns; /* of the network; 0: not known */
	double byte_ns[2]; /* what compressing took for a byte, in the last two parts */
	double saved; /* share of the last part */
	unsigned skips, rest; /* parts that were not tried since; so many are not, as it did not shrink */
};

void worth_look(struct worth *w, int fd); /* takes a sample from a TCP socket, if one is due */
void worth_sample(struct worth *w, uint64_t rate, uint64_t trip_ns);
bool worth_is_slow(const struct worth *w); /* if not, nothing is worth it */
/* For a part of so many bytes, while the kernel has `queued` ones that are not acknowledged. */
bool worth_compressing(struct worth *w, size_t bytes, size_t queued);
void worth_learn(struct worth *w, size_t bytes, size_t shrunk, uint64_t took_ns);

#endif
