/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What daemon and agents must agree on for `godwit node hold`. */
#ifndef GODWIT_WIRE_HOLD_H
#define GODWIT_WIRE_HOLD_H

#include "../base/clock.h"

/* In the run directory: the number of the order by which guests are to stand still, or 0. An agent that waits for
 * its link does not hear HELPER_HOLD, but looks there. */
#define HOLD_FILE "guests.held"
#define HOLD_NS (30 * NSEC_PER_SEC) /* for the rest of what the machine does before it sleeps */
#define HOLD_LOOK_NS (1500 * NSEC_PER_MSEC) /* by then each has seen it */

#endif
