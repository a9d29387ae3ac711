/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A process arrives. */
#ifndef GODWIT_GUEST_ARRIVE_H
#define GODWIT_GUEST_ARRIVE_H

#include "guest/core/agent.h"

[[nodiscard]] int arrive_hello(struct agent *a, const uint8_t *body, size_t n); /* LINK_HELLO */
[[nodiscard]] int arrive_image(struct agent *a, const struct wire_header *h, const uint8_t *body); /* any part of it */
[[nodiscard]] int arrive_go(struct agent *a, const uint8_t *body, size_t n); /* GO */

#endif
