/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A trace that a user watches in godwit top or on the page: which calls a process has made at home, how often and for
 * how long, and the newest of them.
 * Promise: no function waits for calls, and memory is bounded however much is traced. Must not: print.
 */
#ifndef GODWIT_CLI_TRACE_WATCH_H
#define GODWIT_CLI_TRACE_WATCH_H

#include <stdint.h>
#include <jansson.h>
#include "client.h"

#define WATCH_CALLS 64 /* So many names are kept apart. Further ones count as "other calls". */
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
	char *lines[WATCH_LINES]; /* This ring holds the newest lines. */
	uint64_t n_lines; /* So many lines have come in all. */
	char over[400]; /* This says why no more lines will come, or is "". */
};

/* Returns a line of the trace that is safe for a terminal, or nullptr if memory is short. */
char *watch_line(const json_t *reply);

/* Starts to trace the process, an object with pid and start. Call watch_end() even after an error. */
int watch_start(struct watch *w, const char *at, const json_t *process, struct err *e);
/* Takes the replies that have come. Returns true if something has changed. */
bool watch_poll(struct watch *w);
void watch_end(struct watch *w);

/* Returns {seconds, calls: [{call, count, us}], lines, over}, with the longest calls and the newest lines first. */
json_t *watch_json(const struct watch *w);
/* Returns the content of watch_json() as text, or nullptr if memory is short. */
char *watch_text(const struct watch *w);

#endif
