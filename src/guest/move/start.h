/* SPDX-License-Identifier: GPL-2.0-or-later */
/* From a complete image to a running guest. */
#ifndef GODWIT_GUEST_START_H
#define GODWIT_GUEST_START_H

#include "guest/core/agent.h"

[[nodiscard]] int agent_built(struct agent *a, struct err *e); /* after IMAGE_END: fence the guest */
[[nodiscard]] int agent_run(struct agent *a); /* lets all threads go from their images' raw registers */

#endif
