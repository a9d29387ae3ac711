/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The deputy's state at a checkpoint. */
#ifndef GODWIT_HOME_SNAPSHOT_H
#define GODWIT_HOME_SNAPSHOT_H

#include "home/core/shepherd.h"

void snapshot_check(struct shepherd *s); /* Polls for effects that no event reports. */
/* Starts a checkpoint. All deputies must be stopped, and all loans returned. After an error, no checkpoint holds. */
[[nodiscard]] int snapshot_take(struct shepherd *s, struct err *e);
/* Restores the deputies, which are stopped with all signals blocked while no loan is out. After an error, the process
 * cannot continue. */
[[nodiscard]] int snapshot_restore(struct shepherd *s, struct err *e);

#endif
