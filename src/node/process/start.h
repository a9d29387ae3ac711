/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a program is still in a start that would be costly on a host. */
#ifndef GODWIT_NODE_START_H
#define GODWIT_NODE_START_H

#include <stdint.h>
#include "policy/policy.h"
#include "call_rate.h"

struct tracked;

/* Of a process's present program; all zero when that begins. */
struct start {
	bool loads; /* by the last count at home it reads file after file */
	bool loaded_long;
	uint64_t rss; /* at that count */
	struct away_sums away; /* its first seconds on hosts, if those cost more than it computed */
	uint64_t end_us; /* its CPU time at the end of those */
	uint64_t told_us; /* end_us, as its like knows it */
	uint64_t over_us; /* at the beginning of its first cheap second */
	bool came_home; /* before it had a cheap second */
};

bool start_is_loading(const struct tracked *t); /* it is seen to go through its modules */
bool start_is_remembered(const struct tracked *t); /* a stay, of it or of an earlier run, was costly at this age */
bool start_goes_on(const struct tracked *t); /* either */
/* It is so young that a call which brings it home is a part of that. */
bool start_is_setting_up(const struct tracked *t);
bool start_was_long(const struct tracked *t); /* it is young, and has gone through many modules */
bool start_was_cut(const struct tracked *t); /* it is young, and its start has brought it home */
bool start_was_interrupted(const struct tracked *t); /* a call has brought it home, and it still sets itself up */

/* Two counts at home, with ns of CPU time between them, and its size at the second. */
void start_note_reads(struct tracked *t, const struct policy_io *before, const struct policy_io *now, uint64_t ns,
		      uint64_t rss);
void start_uncounted(struct tracked *t); /* no further count will come */
/* A second on a host has cost more than it computed, and is not yet in t->stays. True: it was a part of its start. */
bool start_note_costly(struct tracked *t, const struct away_sums *second);
void start_note_cheap(struct tracked *t, const struct away_sums *second); /* likewise, one that has not */
void start_note_home(struct tracked *t); /* it is there */
bool start_note_call(struct tracked *t); /* one has brought it home. True: that was a part of its start */

/* What of t->stays says nothing of the program's work: a long and costly start that it has outlived, or else 0. */
struct away_sums start_apart(const struct tracked *t);
void start_remember(const struct tracked *t); /* its program ends; after estimates_note() */

#endif
