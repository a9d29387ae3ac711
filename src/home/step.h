/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the shepherd does next, after each event. */
#ifndef GODWIT_HOME_STEP_H
#define GODWIT_HOME_STEP_H

#include "home/core/shepherd.h"

enum shepherd_next {
	STEP_NOTHING,
	STEP_END,
	STEP_ORDER,
	STEP_STOP,
	STEP_MAIL,
	STEP_READ,
	STEP_POLL,
	STEP_WAKE,
	STEP_HOME,
	STEP_ORDERED,
	STEP_PUT_OFF,
	STEP_STAY,
	STEP_SPILL,
	STEP_CHECKPOINT
};
enum shepherd_next shepherd_next(const struct shepherd *s);
void shepherd_step(struct shepherd *s); /* Does all that is due, or returns early with a pending fate. */

#endif
