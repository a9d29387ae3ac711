/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which calls a process has made away from home, for `godwit why`.
 * Promise: the counts cover all its stays that this daemon has seen. A shepherd counts only its own stay, and ends when
 * the process comes home. Must not: serve the balancer, which has measure.c.
 */
#ifndef GODWIT_NODE_CALL_COUNTS_H
#define GODWIT_NODE_CALL_COUNTS_H

#include <jansson.h>
#include <stddef.h>

struct call_count;
struct helper;
struct tracked;

/* Of the stays that are over. */
struct call_counts {
	struct call_count *v; /* owned */
	size_t n;
	char last_home[32]; /* the call that last brought it home with REASON_CALL_HOME; "": not known */
};

void call_counts_keep(struct tracked *t); /* its shepherd ends */
void call_counts_note_home(struct tracked *t, const struct helper *h); /* h has said REASON_CALL_HOME, and its counts */
json_t *call_counts_json(const struct tracked *t); /* CallCount[], the most expensive first; a new reference */

#endif
