/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The entry point for the calls of a guest. */
#ifndef GODWIT_HOME_DISPATCH_H
#define GODWIT_HOME_DISPATCH_H

#include "home/core/deputy.h"

[[nodiscard]] int call_receive(struct shepherd *s, const uint8_t *body, size_t n); /* Handles CALL. */
/* Starts a call that a stop or a question to the host has delayed. */
[[nodiscard]] int call_dispatch_again(struct deputy *d);
/* Handles UNMAPPED, and starts a call that has waited for it. */
[[nodiscard]] int call_after_unmapped(struct shepherd *s, const uint8_t *body, size_t n);

#endif
