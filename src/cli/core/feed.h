/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The events of a node's history as they happen, also across a restart of its daemon. */
#ifndef GODWIT_CLI_FEED_H
#define GODWIT_CLI_FEED_H

#include "client.h"

#define FEED_EVENTS_MOST 5000 /* History gives at most so many at once. */

struct feed {
	struct client c; /* The client's descriptor is readable when events have come. */
	const char *at;
	json_t *params; /* These are the parameters of History. */
	json_t *last; /* This is the newest event that was given out, or nullptr. */
	uint64_t begun_us;
	bool answered; /* Some daemon has answered. */
};

#define FEED_INIT {.c = CLIENT_INIT}

/* Takes over params. Without `follow`, there is only one answer. Call feed_close() even after an error. */
[[nodiscard]] int feed_open(struct feed *f, const char *at, json_t *params, bool follow, struct err *e);
void feed_close(struct feed *f);
/* Works as client_receive(), but *ret is an array of events. If the daemon has gone, this says so on stderr, and waits
 * for a new one beyond the deadline. */
[[nodiscard]] int feed_next(struct feed *f, uint64_t deadline, json_t **ret, bool *ret_more, struct err *e);

#endif
