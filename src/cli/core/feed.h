/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The events of a node's history as they happen, also across a restart of its daemon. */
#ifndef GODWIT_CLI_FEED_H
#define GODWIT_CLI_FEED_H

#include "client.h"

#define FEED_EVENTS_MOST 5000 /* that History gives at once */

struct feed {
	struct client c; /* its descriptor is ready when events have come */
	const char *at;
	json_t *params; /* of History */
	json_t *last; /* the newest event that was given out; nullptr: none */
	uint64_t begun_us;
	bool answered; /* by any daemon */
};

#define FEED_INIT {.c = CLIENT_INIT}

/* Takes over params. follow: without it, there is one answer. Release with feed_close(), also after an error. */
[[nodiscard]] int feed_open(struct feed *f, const char *at, json_t *params, bool follow, struct err *e);
void feed_close(struct feed *f);
/* As client_receive(), but *ret is an array of events. If the daemon has gone, it says so on stderr, and waits for a
 * new one beyond the deadline. */
[[nodiscard]] int feed_next(struct feed *f, uint64_t deadline, json_t **ret, bool *ret_more, struct err *e);

#endif
