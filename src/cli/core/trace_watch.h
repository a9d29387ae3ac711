/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A trace that somebody looks at, in godwit top or on the page: which calls a process has made at home, how often and
 * for how long, and the newest of them.
 * Promise: never waits; memory is bounded, however much is traced. Must not: print.
 */
#ifndef GODWIT_CLI_TRACE_WATCH_H
#define GODWIT_CLI_TRACE_WATCH_H

#include <stdint.h>
#include <jansson.h>
#include "client.h"

#define WATCH_CALLS 64 /* names; a further one counts as "other calls" */
#define WATCH_LINES 32

struct watch_call {
	char name[32];
	uint64_t n, us;
};

struct watch {
	struct client c;
	uint64_t began_ns;
	struct watch_call calls[WATCH_CALLS];
	size_t n_calls;
	char *lines[WATCH_LINES]; /* the newest ones, in a ring */
	uint64_t n_lines; /* that there have been */
	char over[400]; /* why no more will come; "" while they do */
};

/* A line of the trace for people, made safe for a terminal; nullptr: out of memory. */
char *watch_line(const json_t *reply);

/* process: an object with pid and start. Release with watch_end(), also after an error. */
int watch_begin(struct watch *w, const char *at, const json_t *process, struct err *e);
/* Takes what has come. True: something has changed. */
bool watch_look(struct watch *w);
void watch_end(struct watch *w);

/* {seconds, calls: [{call, count, us}], lines, over}: what took longest and what is newest first. */
json_t *watch_json(const struct watch *w);
/* The same as text. nullptr: out of memory. */
char *watch_text(const struct watch *w);

#endif
