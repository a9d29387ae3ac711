/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the agent does for a move while the guest still runs: LAYOUT_ASK and PRECOPY. */
#ifndef GODWIT_GUEST_LOOK_AHEAD_H
#define GODWIT_GUEST_LOOK_AHEAD_H

#include "guest/core/agent.h"

struct look_ahead *look_ahead_new(void); /* nullptr: out of memory */
void look_ahead_forget(struct agent *a); /* in the agent of a child */
[[nodiscard]] int look_ahead_begin(struct agent *a, const struct wire_header *h, const uint8_t *body);
[[nodiscard]] int look_ahead_finish(struct agent *a); /* at once, if one has begun */

#endif
