/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest is frozen, and its image is given. */
#ifndef GODWIT_GUEST_LEAVE_H
#define GODWIT_GUEST_LEAVE_H

#include "guest/core/agent.h"

void agent_freeze(struct agent *a, enum freeze_kind how);
void agent_give_image(struct agent *a); /* all threads stand, and home waits for it */
/* Handles RESUME: the guest stays on this host after all. */
[[nodiscard]] int agent_resume(struct agent *a);

#endif
