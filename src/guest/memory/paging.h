/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The loans need the guest's memory, so they lie above the paging. But they must also hear of two of its events, which
 * may occur inside any access to that memory. main.c subscribes them with this struct.
 */
#ifndef GODWIT_GUEST_PAGING_H
#define GODWIT_GUEST_PAGING_H

#include "guest/core/agent.h"

struct paging_listener {
	/* Pages of a file are about to be requested. Writes that are buffered here must be encoded first. */
	int (*before_request)(struct agent *a);
	/* Post-copy has finished. */
	void (*all_arrived)(struct agent *a);
};

#endif
