/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How many calls a process forwards, or would forward if it were away. */
#ifndef GODWIT_NODE_CALL_RATE_H
#define GODWIT_NODE_CALL_RATE_H

#include <stdint.h>
#include "policy/policy.h"
#include "wire/wire.h"

struct helper;
struct node;
struct tracked;

struct away_sums {
	uint64_t calls; /* as so many trips they count, also those that the host has answered */
	uint64_t trips; /* the forwarded calls, or the time that calls and waits have taken at that link's price */
	uint64_t bytes; /* between the two nodes, either way */
	uint64_t cpu_us, seconds;
};

/* What a shepherd has counted for its process until ns; 0: it has told nothing yet. */
struct away_totals {
	uint64_t ns, cpu_us, calls, bytes;
	uint64_t polls; /* of the calls, those by which it may have spun */
	uint64_t kept; /* calls that its hosts have answered */
	uint64_t cost_us; /* what the calls have taken from the guest (SERVED) */
};

void away_sums_add(struct away_sums *sums, const struct away_sums *more);

/* Calls a second that a process at home would forward if it were away, using so much CPU; 0: not known. What it did
 * forward counts, else what its program did, else what it reads and writes at home. */
uint32_t tracked_calls(const struct tracked *t, uint32_t cpu_milli);
void call_rate_note_away(struct tracked *t, const struct away_totals *now); /* its shepherd has told them */
void call_rate_note_end(struct tracked *t); /* of a stay, whose last figures may be why its host has sent it home */
/* Trips for a second of CPU time, over all the time that its program was away after its start. False: it never was. */
bool call_rate_of_stays(const struct tracked *t, uint64_t *ret);
void call_rate_remember(const struct tracked *t); /* its program ends: what it took counts for later runs */
void call_rate_tell_crowding(struct helper *h); /* to an agent, which measures what calls cost */
void call_rate_ask(struct node *n); /* each second, after the sample: the launcher counts for those at home */
void call_rate_ask_one(struct tracked *t); /* out of turn */
void call_rate_told(struct node *n, struct wire_list processes); /* LAUNCH_IO */
bool call_rate_cost_more(const struct tracked *t); /* away, than it computes, as far as it is remembered of this age */
uint64_t call_rate_bytes(const struct policy_io *before, const struct policy_io *now, uint64_t cpu_us); /* a second */
uint64_t call_rate_since(const struct node *n, const struct policy_io *before, const struct policy_io *now); /* trips */

#endif
