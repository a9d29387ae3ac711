/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The first step of each move from a host. */
#ifndef GODWIT_HOME_FREEZE_GUEST_H
#define GODWIT_HOME_FREEZE_GUEST_H

#include "home/core/shepherd.h"

/* Sends FREEZE, and does all that comes before the image: settles the call, serves what is still on its way. */
[[nodiscard]] int shepherd_freeze_guest(struct shepherd *s, enum freeze_kind how, struct err *e);
/* Sends RESUME. The caller must then let the deputies become idle. */
[[nodiscard]] int shepherd_thaw_guest(struct shepherd *s);

#endif
