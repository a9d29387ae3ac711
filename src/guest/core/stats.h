/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Statistics of the calls that belong to home but are served on this node, and of what waiting for home costs the
 * guest. */
#ifndef GODWIT_GUEST_STATS_H
#define GODWIT_GUEST_STATS_H

#include "threads.h"

/* Returns null if memory is short. */
struct served *stats_new(void);
/* Resets the statistics in the agent of a child. */
void stats_forget_maker(struct agent *a);

/* stats_begin() and stats_end() enclose the dispatch of a call. A call counts if it is answered in between, and not by
 * home. `mem` reads the call's input for a trace. `has_direct` says that the guest has or has had direct files. */
void stats_begin(struct agent *a, const struct seccomp_notif *req, const struct sysc_memory *mem, bool has_direct);
void stats_answer(struct agent *a, uint64_t id, int64_t ret, enum answer_source from);
/* Counts the current call as served by a direct file. Otherwise it counts as kept. */
void stats_directly(struct agent *a);
/* Excludes the current call, as it is part of a spin. */
void stats_spins(struct agent *a);
[[nodiscard]] int stats_end(struct guest_thread *g);
/* Counts bytes that the guest has read or written through a window, in calls that the agent has not seen. */
void stats_window(struct agent *a, unsigned nr, int fd, uint64_t bytes, bool direct);
/* Returns the cost of a wait for home that has taken this long. */
uint64_t stats_cost_ns(struct agent *a, uint64_t ns);
/* Handles HELPER_CROWDING. */
[[nodiscard]] int stats_crowding_told(struct agent *a, const uint8_t *body, size_t n);
/* Counts time for which the guest's calls have waited for the network. */
void stats_waited(struct agent *a, uint64_t ns);
/* Counts a round trip that is not a CALL. Its duration is ignored if it may have been queued behind pages. */
void stats_trip(struct agent *a, uint64_t ns, bool behind_pages);

/* Encodes SERVED, if anything has changed. */
[[nodiscard]] int stats_tell(struct agent *a);
/* Encodes SERVED for a guest that may leave. The cost is left out, as the pings report it. */
[[nodiscard]] int stats_tell_counts(struct agent *a);
/* Counts a thread's answered CALL that may have slept at home. */
void stats_untimed(const struct guest_thread *g);
/* Returns the average cost of a forwarded call since the last query, given that the timed calls took `timed_us`. */
uint64_t stats_call_us(struct agent *a, uint64_t timed_us);
/* Returns all cost since the guest's arrival as a number of forwarded calls of `call_us` each. */
uint64_t stats_as_calls(struct agent *a, uint64_t call_us);
bool stats_is_traced(const struct agent *a);
/* Handles SERVED_TRACE. */
[[nodiscard]] int stats_trace(struct agent *a, const uint8_t *body, size_t n);

#endif
