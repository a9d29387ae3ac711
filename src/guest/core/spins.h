/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A spin is a guest's wait for a message by busy polling, as the ranks of MPI do it. */
#ifndef GODWIT_GUEST_SPINS_H
#define GODWIT_GUEST_SPINS_H

#include <stdint.h>

struct guest_thread;

struct spin { /* Each thread has one of these. */
	unsigned polls; /* This many polls in a row have found nothing. */
	uint64_t cpu_ns, ns; /* These are the guest's CPU time and the agent's clock at the last poll. */
};

struct spins { /* These are the guest's totals since its arrival. */
	bool ended; /* A spin has ended with a ready descriptor. */
	uint64_t calls; /* This many of the spinning polls were round trips. */
	uint64_t ns; /* The guest has waited this long in spinning polls. */
	uint64_t cpu_ns; /* The guest has used this much CPU time between them. */
};

/* Notes home's result for the thread's call. Returns true if the call was part of a spin, and so has cost the guest
 * nothing. */
bool spins_note(struct guest_thread *g, int64_t ret);
/* Does the same for a call that the agent answers. */
bool spins_note_here(struct guest_thread *g, bool polls, int64_t ret);

#endif
