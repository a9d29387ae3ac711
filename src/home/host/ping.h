/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The periodic exchange with the present host. */
#ifndef GODWIT_HOME_PING_H
#define GODWIT_HOME_PING_H

#include "home/core/shepherd.h"

[[nodiscard]] int ping_answered(struct shepherd *s, const uint8_t *body, size_t n); /* Handles LINK_PONG. */
/* Sends LINK_PING, does the periodic work, and schedules the next ping. */
[[nodiscard]] int ping_send(struct shepherd *s);
void ping_on_timer(void *arg); /* Calls ping_send() for the event loop. `arg` is the shepherd. */

#endif
