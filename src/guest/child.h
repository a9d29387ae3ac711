/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The start of the agent for a child that the guest has forked on this host. */
#ifndef GODWIT_GUEST_CHILD_H
#define GODWIT_GUEST_CHILD_H

#include "guest/core/agent.h"

/* Turns the copy of the maker's agent into the agent of the child that a->handover describes. The agent has a new,
 * empty event loop afterwards. Returns 0 or -errno. */
[[nodiscard]] int child_adopt(struct agent *a);

#endif
