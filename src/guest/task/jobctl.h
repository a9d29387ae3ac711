/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Job control. */
#ifndef GODWIT_GUEST_JOBCTL_H
#define GODWIT_GUEST_JOBCTL_H

#include "guest/core/agent.h"

/* Handles HALT. */
[[nodiscard]] int jobctl_halt(struct agent *a, const uint8_t *body, size_t n);

#endif
