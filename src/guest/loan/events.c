/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See events.h. */
#include "events.h"

#include "syscalls/syscalls.h"

static const unsigned events_of[] = {
    [SYSC_LEAVES_ALL] = 0,
    [SYSC_LEAVES_POSITION] = LOAN_AT_POSITION,
    [SYSC_LEAVES_OPEN] = LOAN_AT_SEEK,
    [SYSC_LEAVES_NOTHING] = LOAN_AT_CLOSE,
};

unsigned loan_events_of_call(const struct loan *l, unsigned nr, const uint64_t args[6], bool alone)
{
	/* Its parent is to find no lock or lease that the shepherd still holds. */
	unsigned events = LOAN_AT_TRIP | (sysc_ends_process(nr, args, alone) ? LOAN_AT_EXIT : 0);

	for (unsigned i = 0; i < l->fds_n; i++)
		events |= events_of[sysc_leaves(nr, args, l->fds[i])];
	return l->copy < 0 ? events : events | events_of[sysc_leaves(nr, args, l->copy)];
}
