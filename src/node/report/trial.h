/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An agent prepares for a guest that never comes, so that godwit doctor can tell whether one could. */
#ifndef GODWIT_NODE_TRIAL_H
#define GODWIT_NODE_TRIAL_H

#include <stdint.h>
#include <sys/types.h>
#include "base/err.h"
#include "wire/wire.h"

struct helper;
struct node;

enum trial_state {
	TRIAL_NONE,
	TRIAL_RUNS,
	TRIAL_PASSED, /* `sentence` says what guests lack here, or is empty */
	TRIAL_FAILED, /* `sentence` says why */
};

struct trial {
	enum trial_state state;
	char sentence[ERR_TEXT_MAX];
	bool has_group; /* the agent was in the control group for the memory of guests */
	uint64_t mig, begun_ns;
	struct launch *launch;
};

/* Unless one has just begun. There is none on a node that has no launcher, or is configured to take no guests. */
void trial_begin(struct node *n);
/* True: the helper is the trial's agent. */
bool trial_helper_hello(struct helper *h);
bool trial_helper_prepared(struct helper *h, const struct wire_helper_prepared *m);

#endif
