/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A guest that waits for a message by asking again and again, as the ranks of MPI do. */
#ifndef GODWIT_GUEST_SPINS_H
#define GODWIT_GUEST_SPINS_H

#include <stdint.h>

struct guest_thread;

struct spin { /* of one thread */
	unsigned polls; /* in a row that have found nothing */
	uint64_t cpu_ns, ns; /* the guest's CPU time and our clock, at the last one */
};

struct spins { /* of the guest, since it came */
	bool ended; /* one has, by what it waited for */
	uint64_t calls; /* of them, that were trips */
	uint64_t ns; /* for which the guest has waited in them */
	uint64_t cpu_ns; /* that it has used between them */
};

/* Home has answered its call. True: that was a part of a spin, so the guest has lost nothing by it. */
bool spins_note(struct guest_thread *g, int64_t ret);
bool spins_note_here(struct guest_thread *g, bool polls, int64_t ret); /* the same for one that we answer */

#endif
