/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pre-copy sends the guest's memory home while the guest still runs. */
#ifndef GODWIT_GUEST_PRECOPY_H
#define GODWIT_GUEST_PRECOPY_H

#include "guest/core/threads.h"

/* Handles PRECOPY, once the mappings have been read. */
[[nodiscard]] int precopy_begin(struct agent *a, const struct image_maps *maps);
/* Handles PRECOPY_NEXT. */
[[nodiscard]] int precopy_next(struct agent *a);
/* Notes that the thread's call is about to be answered. */
void precopy_replied(struct guest_thread *g);

#endif
