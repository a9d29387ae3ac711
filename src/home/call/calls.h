/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts and restarts the calls that a deputy makes for its guest. */
#ifndef GODWIT_HOME_CALLS_H
#define GODWIT_HOME_CALLS_H

#include "home/core/deputy.h"

/* Has the deputy enter its call. Returns 1 if the deputy shows a stop that must be handled. Returns 0 if the call is
 * answered, waits or still runs. */
int call_start(struct deputy *d) _must_check_;
/* Stops the deputy for its call. Returns 0 if the call may start, and 1 if a signal or a group stop comes first. */
int call_stop_deputy(struct deputy *d) _must_check_;
/* Takes the result of call_start() or its like, and queues the deputy's stop for the event loop. Returns 0 or
 * -errno. */
int call_conclude(struct deputy *d, int r) _must_check_;
/* Answers a CALL during a move, so that the guest repeats it at its new place. */
int call_refuse(struct shepherd *s, const uint8_t *body, size_t n) _must_check_;
int call_give_back(struct deputy *d) _must_check_; /* Tells the guest to repeat a call that has not started. */
/* Continues after the guest has been given the signal that interrupted the call. */
int call_interrupted(struct deputy *d) _must_check_;
/* Handles a call that has returned a restart code after deputy_ask_aside(). Runs deputy_is_free(), then restarts the
 * call. */
int call_step_aside(struct deputy *d, int64_t ret) _must_check_;
int call_rerun(struct deputy *d) _must_check_; /* Restarts the call with the rest of its timeout. */
int call_entered(struct deputy *d) _must_check_; /* Resumes a deputy from the entry stop of its call. */

#endif
