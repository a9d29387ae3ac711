/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The event sources that every shepherd has. */
#ifndef GODWIT_HOME_EVENTS_H
#define GODWIT_HOME_EVENTS_H

#include "home/core/shepherd.h"

/* Registers them with a new loop, which may be that of a child's shepherd. */
[[nodiscard]] int shepherd_watch_events(struct shepherd *s);

#endif
