/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When a process may have its next checkpoint. Pure: all times are the caller's. */
#ifndef GODWIT_HOME_SCHEDULE_H
#define GODWIT_HOME_SCHEDULE_H

#include <stdint.h>

struct schedule {
	unsigned percent; /* of its time; not 0 for the functions that give a time */
	uint64_t born_ns;
	uint64_t paid_ns; /* its credit begins then; 0: at its birth */
	uint64_t cost_ns, bytes; /* of the last one; 0: there has been none */
	unsigned in_vain; /* so many in a row have held for less time than they took */
	uint64_t not_before_ns;
};

/* mib: what its link carries in a second; 0: not known. */
uint64_t schedule_cost_ns(const struct schedule *c, uint64_t bytes, uint32_t mib);
uint64_t schedule_next_ns(const struct schedule *c, uint64_t cost_ns); /* when the credit suffices for that */
uint64_t schedule_renewal_ns(const struct schedule *c, uint64_t taken_ns); /* of one that holds */
void schedule_note_taken(struct schedule *c, uint64_t now_ns, uint64_t cost_ns, uint64_t bytes);
void schedule_note_ended(struct schedule *c, uint64_t now_ns, uint64_t held_ns); /* by an effect; 0: it has failed */

#endif
