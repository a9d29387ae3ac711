/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Memory of the guest that goes home before it. */
#ifndef GODWIT_GUEST_PRECOPY_H
#define GODWIT_GUEST_PRECOPY_H

#include "guest/core/threads.h"

int precopy_begin(struct agent *a, const struct image_maps *maps) _must_check_; /* PRECOPY */
int precopy_next(struct agent *a) _must_check_; /* PRECOPY_NEXT */
/* The thread stands, and would go on. True: not now; agent_stands() is called again later. */
bool precopy_holds(struct guest_thread *g);
void precopy_replied(struct guest_thread *g); /* its call is about to be answered */

#endif
