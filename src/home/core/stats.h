/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls that hosts have served for the process. */
#ifndef GODWIT_HOME_STATS_H
#define GODWIT_HOME_STATS_H

#include "shepherd.h"

struct served *stats_new(void); /* NULL: out of memory */
void stats_forget(struct shepherd *s); /* in the shepherd of a child */
void stats_note_read(struct shepherd *s, uint64_t since_ns); /* a read for the guest has ended, which began then */
int stats_told(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* SERVED */
int stats_call_told(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* SERVED_CALL */
/* Sets cost_us and served of HELPER_STATUS. The list lies in items. */
void stats_fill_status(const struct shepherd *s, struct wire_helper_status *m,
		       struct wire_served_count items[static SERVED_CALLS]);
void stats_say_line(struct shepherd *s, const char *line); /* for `godwit trace` */
bool stats_say_channels(struct shepherd *s, const struct wire_helper_channels *m); /* false: try again */
int stats_trace(struct shepherd *s, bool on) _must_check_; /* godwitd wants a line for each, or no longer */
int stats_tell_host(struct shepherd *s) _must_check_; /* the process has another one */

#endif
