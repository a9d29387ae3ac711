/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The counts and traces of the process's calls. */
#ifndef GODWIT_HOME_STATS_H
#define GODWIT_HOME_STATS_H

#include "home/core/shepherd.h"

struct served *stats_new(void); /* Returns nullptr if memory is short. */
void stats_forget(struct shepherd *s); /* Resets the figures, in the shepherd of a child. */
/* Records a read for the guest that started at `since_ns`, and has just ended. */
void stats_note_read(struct shepherd *s, uint64_t since_ns);
[[nodiscard]] int stats_told(struct shepherd *s, const uint8_t *body, size_t n); /* Handles SERVED. */
[[nodiscard]] int stats_call_told(struct shepherd *s, const uint8_t *body, size_t n); /* Handles SERVED_CALL. */
/* Sets cost_us and served of HELPER_STATUS. The list is stored in `items`. */
void stats_fill_status(const struct shepherd *s, struct wire_helper_status *m,
		       struct wire_served_count items[static SERVED_CALLS]);
void stats_say_line(struct shepherd *s, const char *line); /* Sends a line for `godwit trace`. */
/* Returns false if the message must be sent again later. */
bool stats_say_channels(struct shepherd *s, const struct wire_helper_channels *m);
/* Tells the host whether godwitd wants a line for each served call. */
[[nodiscard]] int stats_trace(struct shepherd *s, bool on);
[[nodiscard]] int stats_tell_host(struct shepherd *s); /* Tells the same to a new host. */
void call_count(struct shepherd *s, const struct wire_call *m); /* Counts a call as a trip. */

#endif
