/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The work that is due after each event. */
#ifndef GODWIT_GUEST_STEP_H
#define GODWIT_GUEST_STEP_H

#include "guest/core/agent.h"

/* step.c describes these steps. They are listed in the order of their priority. */
enum agent_next {
	STEP_NOTHING,
	STEP_YOUNG,
	STEP_STOPS,
	STEP_IMAGE,
	STEP_EVICT,
	STEP_CLONE,
	STEP_WAIT,
	STEP_LOANS,
	STEP_MAPS,
	STEP_HOLD,
	STEP_LATER,
	STEP_READ
};

enum agent_next agent_next(const struct agent *a);
/* Runs all steps that are due. The event loop calls this with the agent after each event. */
void agent_step(void *arg);

#endif
