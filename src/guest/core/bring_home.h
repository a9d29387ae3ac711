/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The request to bring the process home, which is the fallback for all that a host cannot do. */
#ifndef GODWIT_GUEST_BRING_HOME_H
#define GODWIT_GUEST_BRING_HOME_H

#include "threads.h"

/* Sends BRING_HOME, once. `g` is the thread that cannot continue here, and is interrupted; it may be null. A young
 * process first gets an agent of its own instead. Returns 0 or -errno. */
[[nodiscard]] int agent_bring_home(struct agent *a, struct guest_thread *g, unsigned reason, unsigned nr,
				   const char *sentence);

#endif
