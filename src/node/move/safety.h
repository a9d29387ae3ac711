/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Would a process survive the death of its host? Its shepherd knows: docs/checkpoints.md. */
#ifndef GODWIT_NODE_SAFETY_H
#define GODWIT_NODE_SAFETY_H

#include <jansson.h>
#include "base/err.h"
#include "node/core/settings.h"
#include "wire/wire.h"

struct helper;
struct node;
struct loop_watch;
struct request;
struct tracked;

struct safety { /* a shepherd's */
	char told[SETTINGS_TEXT_MAX + 60]; /* the settings that it has got */
	bool has_notifier;
	int notifier; /* an inotify instance, which all shepherds of that user share */
	uid_t user;
	bool known; /* else it has yet to speak */
	bool safe;
	uint64_t taken_ns, bytes, next_ns; /* as in HELPER_SAFETY */
	char why[ERR_TEXT_MAX];
	struct request *waits; /* for a checkpoint; nullptr: nobody does */
	struct loop_watch *deadline;
};

void safety_heard(struct helper *h, const struct wire_helper_safety *m);
/* Returns the inotify instance for the process's shepherd, or -1. It counts against the limit of godwitd's user, not
 * of the process's, and is closed by the last safety_end() of its shepherds. */
int safety_notifier(struct tracked *t);
void safety_due(struct helper *h, bool is_due); /* HELPER_CHECKPOINT_DUE */
void safety_give_turn(struct node *n, pid_t pid);
void safety_end(struct helper *h); /* the shepherd has gone */
void safety_order(struct tracked *t, struct request *req); /* a checkpoint; answers as the method Checkpoint */
void safety_json(const struct tracked *t, json_t *to); /* adds `safe` and `safety` for one that has a host */

#endif
