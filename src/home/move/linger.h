/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The process is home, but some of its threads cannot be let go yet. */
#ifndef GODWIT_HOME_LINGER_H
#define GODWIT_HOME_LINGER_H

#include "home/core/shepherd.h"

bool linger_step(struct shepherd *s); /* Lets those go that are ready. Returns true if any is left. */
void linger_finish(struct shepherd *s); /* waits for those, and lets them go */

#endif
