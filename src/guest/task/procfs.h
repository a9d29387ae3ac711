/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest reads its own files of /proc. */
#ifndef GODWIT_GUEST_PROCFS_H
#define GODWIT_GUEST_PROCFS_H

#include "guest/core/agent.h"

[[nodiscard]] int procfs_asked(struct agent *a, const uint8_t *body, size_t n); /* VIEW_ASK */

#endif
