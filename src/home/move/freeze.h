/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Brings the process at home to a stop, and all its threads into the list; on failure it is to be given back all the
 * same.
 */
#ifndef GODWIT_HOME_FREEZE_H
#define GODWIT_HOME_FREEZE_H

#include "home/core/shepherd.h"

[[nodiscard]] int freeze_process(struct shepherd *s, struct err *e);
/* Asks every thread that can be traced to stop, and takes the stops and ends that have come since the last call.
 * Returns the signals that threads were just being delivered, as bits. Their handlers have not begun. */
uint64_t freeze_without_waiting(struct shepherd *s);
/* Notes what the image needs of them, and leaves them as they were. */
[[nodiscard]] int freeze_take(struct shepherd *s, struct err *e);
/* A thread that has yet to stop becomes DEPUTY_LATE: let go now, it would find its call cut short, or our registers. */
void freeze_give_back(struct shepherd *s);
void freeze_give_back_late(struct shepherd *s); /* those of them that stand by now */
/* Lets threads go on that stand inside the vdso, by maps that are true now, until they stand elsewhere. 0: there was
 * none; 1: the process may be another one now. -errno with e. */
[[nodiscard]] int freeze_outside_vdso(struct shepherd *s, struct err *e);
/* Lets one thread go, with these registers and its own priority, which its children would inherit. */
[[nodiscard]] int freeze_leave(struct deputy *d, const struct regs *regs, uint64_t deadline);

#endif
