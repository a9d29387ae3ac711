/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The answer to LINK_PING, and the watchdog for a silent home. */
#ifndef GODWIT_GUEST_HEARTBEAT_H
#define GODWIT_GUEST_HEARTBEAT_H

#include "guest/core/agent.h"

/* Returns null if memory is short. */
struct heartbeat *heartbeat_new(void);
/* Starts the watchdog once the link is up. */
void heartbeat_start(struct agent *a);
/* Forgets the maker's timer in the agent of a child, which has an event loop of its own. */
void heartbeat_forget(struct agent *a);
/* These functions handle LINK_PING and LINK_PATIENCE. */
[[nodiscard]] int heartbeat_answer(struct agent *a, const uint8_t *body, size_t n);
[[nodiscard]] int heartbeat_set_patience(struct agent *a, const uint8_t *body, size_t n);
/* Encodes LINK_PONG for the ping `id`, or unprompted with 0. It leaves with the next message that is sent. */
[[nodiscard]] int agent_tell_used(struct agent *a, uint64_t id);

#endif
