/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How long a silent link is waited for. */
#ifndef GODWIT_WIRE_LINK_TIMEOUT_H
#define GODWIT_WIRE_LINK_TIMEOUT_H

#include "../base/clock.h"

/* So long do both ends of a link wait for a network that is away, or for a machine that does not come to run, where
 * a process would be lost without it and nobody has said otherwise. A switch that starts again takes a minute or two.
 */
#define LINK_PATIENCE_NS (300 * NSEC_PER_SEC)
#define LINK_PATIENCE_WORDS "five minutes" /* the same, for sentences */
#define PATIENCE_MIN 10U /* seconds that somebody may say: pings come every four, */
#define PATIENCE_MAX (7U * 24 * 3600) /* and the kernel counts milliseconds */
/* So long the shepherd, the agent and the host's daemon wait for each other at a first link. To give up ends a child
 * that was made on the host. */
#define LINK_FIRST_NS (30 * NSEC_PER_SEC)

#endif
