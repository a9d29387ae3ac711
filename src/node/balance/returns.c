/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See returns.h. A worker that makes a new shared segment for each batch looks movable in between.
 * Promise: only short stays that the policy has chosen count, and none keeps a process at home for ever. Must not: move
 * anything.
 */
#include "returns.h"

#include "base/clock.h"
#include "node/core/node.h"
#include "node/process/processes.h"

#define SHORT_NS (10 * NSEC_PER_SEC) /* a longer stay has paid for its two moves */
#define KEPT_NS (600 * NSEC_PER_SEC) /* then it gets one more try */
#define RETURNS_MOST 2

static bool is_own_doing(unsigned reason)
{
	return reason != REASON_EXEC &&
	       (reason_kind(reason) == REASON_KIND_call || reason_kind(reason) == REASON_KIND_confine);
}

void returns_note(struct tracked *t, unsigned reason, uint64_t stay_ns)
{
	struct returns *r = &t->returns;

	if (!t->balanced || !is_own_doing(reason) || start_is_setting_up(t))
		return;
	if (reason != r->reason || stay_ns >= SHORT_NS)
		*r = (struct returns){.reason = reason};
	r->count += stay_ns < SHORT_NS;
	r->last_ns = clock_mono_ns();
	if (r->count >= RETURNS_MOST)
		estimates_note_like(t->node->habits, t->family, &t->program, true, r->last_ns);
}

bool returns_keep_home(const struct tracked *t)
{
	return t->returns.count >= RETURNS_MOST && clock_mono_ns() < t->returns.last_ns + KEPT_NS;
}
