/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How fast memory travels over a link. Both helpers measure that in post-copy, each for the balancer of its node. */
#ifndef GODWIT_LINK_SPEED_H
#define GODWIT_LINK_SPEED_H

#include <stdint.h>

struct speed {
	uint64_t since_ns, bytes; /* of the present stretch; since 0: none has begun */
	unsigned stretches;
	uint32_t best_mib, told_mib; /* per second */
};

/* One answer has had so many bytes. True: `told_mib` is news. */
bool speed_note(struct speed *s, uint64_t bytes, uint64_t now_ns);

#endif
