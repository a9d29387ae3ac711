/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts and restarts the calls that a deputy makes for its guest. */
#ifndef GODWIT_HOME_CALLS_H
#define GODWIT_HOME_CALLS_H

#include "home/core/deputy.h"

/* Has the deputy enter its call. Returns 1 if the deputy shows a stop that must be handled. Returns 0 if the call is
 * answered, waits or still runs. */
[[nodiscard]] int call_start(struct deputy *d);
/* Stops the deputy for its call. Returns 0 if the call may start, and 1 if a signal or a group stop comes first. */
[[nodiscard]] int call_stop_deputy(struct deputy *d);
/* Takes the result of call_start() or its like, and queues the deputy's stop for the event loop. Returns 0 or
 * -errno. */
[[nodiscard]] int call_conclude(struct deputy *d, int r);
/* Answers a CALL during a move, so that the guest repeats it at its new place. */
[[nodiscard]] int call_refuse(struct shepherd *s, const uint8_t *body, size_t n);
[[nodiscard]] int call_give_back(struct deputy *d); /* Tells the guest to repeat a call that has not started. */
/* Continues after the guest has been given the signal that interrupted the call. */
[[nodiscard]] int call_interrupted(struct deputy *d);
/* Handles a call that has returned a restart code after deputy_ask_aside(). Runs deputy_is_free(), then restarts the
 * call. */
[[nodiscard]] int call_step_aside(struct deputy *d, int64_t ret);
[[nodiscard]] int call_rerun(struct deputy *d); /* Restarts the call with the rest of its timeout. */
[[nodiscard]] int call_entered(struct deputy *d); /* Resumes a deputy from the entry stop of its call. */

#endif
