/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A process arrives. */
#ifndef GODWIT_GUEST_ARRIVE_H
#define GODWIT_GUEST_ARRIVE_H

#include "guest/core/agent.h"

int arrive_hello(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* LINK_HELLO */
int arrive_image(struct agent *a, const struct wire_header *h, const uint8_t *body) _must_check_; /* any part of it */
int arrive_go(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* GO */

#endif
