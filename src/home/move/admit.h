/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The admission of a process to its home. */
#ifndef GODWIT_HOME_ADMIT_H
#define GODWIT_HOME_ADMIT_H

#include "home/core/shepherd.h"

/* Returns true at STEP_HOME if the guest is to wait on disk instead. */
bool room_yields_to_writer(const struct shepherd *s);
/* Every request to come home passes here. Returns 1 to admit it. For a process on disk without a grant, this cancels
 * the request, asks godwitd and returns 0. It postpones the request of a guest that may not fit in the same way. */
[[nodiscard]] int room_admits_request(struct shepherd *s);
/* Returns true at STEP_STAY if godwitd has not answered for an evicted guest. */
bool room_wants_disk(const struct shepherd *s);
[[nodiscard]] int room_stay(struct shepherd *s); /* Lets an evicted guest continue on its host, at STEP_STAY. */

#endif
