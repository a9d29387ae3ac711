/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What is done next. */
#ifndef GODWIT_GUEST_STEP_H
#define GODWIT_GUEST_STEP_H

#include "guest/core/agent.h"

enum agent_next {
	STEP_NOTHING,
	STEP_YOUNG,
	STEP_STOPS,
	STEP_IMAGE,
	STEP_EVICT,
	STEP_BIRTH,
	STEP_NEWS,
	STEP_LOANS,
	STEP_MAPS,
	STEP_HOLD,
	STEP_LATER,
	STEP_READ
};
enum agent_next agent_next(const struct agent *a);
void agent_step(void *arg); /* the agent: after each event */

#endif
