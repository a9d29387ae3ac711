/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls that are home's, but are served on this node: how many, which, and what they cost the guest. */
#ifndef GODWIT_GUEST_STATS_H
#define GODWIT_GUEST_STATS_H

#include "answer.h"

struct served *stats_new(void); /* NULL: out of memory */
void stats_forget_maker(struct agent *a); /* in the agent of a child */

/* Around the decision what becomes of a call. One that is answered in between, and not by home, counts. */
void stats_begin(struct agent *a, const struct seccomp_notif *req);
void stats_answer(struct agent *a, uint64_t id, const struct answer *x);
void stats_directly(struct agent *a); /* by a file that this node has itself; else it counts as kept */
void stats_spins(struct agent *a); /* it is a part of a spin, and so does not count */
int stats_end(struct guest_thread *g) _must_check_;
/* The guest has read or written so much by a window, in calls that nobody has seen. */
void stats_window(struct agent *a, unsigned nr, int fd, uint64_t bytes, bool direct);
uint64_t stats_cost_ns(struct agent *a, uint64_t ns); /* of a wait for home that has taken so long */
int stats_crowding_told(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* HELPER_CROWDING */
void stats_waited(struct agent *a, uint64_t ns); /* the guest's calls had to wait so long for the network */
void stats_trip(struct agent *a, uint64_t ns); /* one that is no CALL has taken so long */

int stats_tell(struct agent *a) _must_check_; /* SERVED, if there is anything new */
int stats_tell_counts(struct agent *a) _must_check_; /* as the guest may leave; without the cost, which pings count */
void stats_untimed(const struct guest_thread *g); /* its CALL is answered, and may have slept at home */
/* What a forwarded call has cost on average since the last question, when those that were timed took timed_us. */
uint64_t stats_call_us(struct agent *a, uint64_t timed_us);
/* As how many forwarded calls of call_us all that counts, since the guest came. */
uint64_t stats_as_calls(struct agent *a, uint64_t call_us);
bool stats_is_traced(const struct agent *a);
int stats_trace(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* SERVED_TRACE */

#endif
