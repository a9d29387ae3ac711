/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls of the table that an older home, or this host's kernel, cannot make. The process makes those at home. */
#ifndef GODWIT_GUEST_ABILITIES_H
#define GODWIT_GUEST_ABILITIES_H

#include "guest/core/agent.h"

int abilities_mempolicy_offered(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* MEMPOLICY_OFFER */
int abilities_limits_offered(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* LIMITS_OFFER */
/* This kernel lacks the native calls from that number on; 0: it lacks none. */
unsigned abilities_first_lacking(void);
bool abilities_allow(unsigned nr, const uint64_t args[6]); /* to make it where the table says */

#endif
