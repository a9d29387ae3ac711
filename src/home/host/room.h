/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The negotiation with godwitd about free memory for a return. */
#ifndef GODWIT_HOME_ROOM_H
#define GODWIT_HOME_ROOM_H

#include "home/core/shepherd.h"

/* The host evicts the guest, or the process has to leave the disk. */
[[nodiscard]] int room_evicted(struct shepherd *s, unsigned reason);
[[nodiscard]] int room_called(struct shepherd *s); /* Handles SIGTERM from a sender that does not need the process. */
/* Takes the guest's size from the LINK_PONG that has arrived. */
[[nodiscard]] int room_measured(struct shepherd *s, uint64_t ping_id);
[[nodiscard]] int room_told(struct shepherd *s, const uint8_t *body, size_t n); /* Handles HELPER_ROOM. */
[[nodiscard]] int room_measure(struct shepherd *s, const uint8_t *body, size_t n); /* Handles HELPER_MEASURE. */
[[nodiscard]] int room_daemon_gone(struct shepherd *s);
[[nodiscard]] int room_daemon_came(struct shepherd *s);
void room_guest_freezes(struct shepherd *s); /* Forgets an eviction, as the host does at FREEZE. */
/* Asks godwitd whether the process fits at home. Without a daemon, the decision is made at once. */
[[nodiscard]] int room_ask(struct shepherd *s);
/* Waits for `ns` nanoseconds at most, and then continues without the answer. */
[[nodiscard]] int room_await(struct shepherd *s, uint64_t ns);

#endif
