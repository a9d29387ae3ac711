/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Stops, resumes and borrows deputies. */
#ifndef GODWIT_HOME_STOP_H
#define GODWIT_HOME_STOP_H

#include "home/core/shepherd.h"

/* Stops an idle deputy. A signal that has arrived meanwhile is handed over, or held. */
[[nodiscard]] int deputy_stop(struct deputy *d);
/* Does the same, but first handles a stop that the deputy shows. */
[[nodiscard]] int deputy_take_stop(struct deputy *d);
/* Lets a deputy sleep that is neither held nor stopped by job control. */
[[nodiscard]] int deputy_pause(struct deputy *d);
/* Lets the deputy sleep from any stop, unless a signal or job control keeps it. */
[[nodiscard]] int deputy_idle(struct deputy *d);
/* Does so for all stopped deputies that have no call to finish. */
[[nodiscard]] int deputy_idle_all(struct shepherd *s);
/* Briefly interrupts the deputy's call so that deputy_borrow() finds the deputy, if the guest cannot notice that.
 * Returns 1 if the deputy will be free soon, and 0 if the call has to be waited for. */
[[nodiscard]] int deputy_ask_aside(struct deputy *d);
/* Returns a deputy without a call, stopped with all signals blocked, for the shepherd's own calls. deputy_give_back()
 * resumes it. Returns nullptr on failure, or with *ret_error 0 if none is free. deputy_is_free() is called as soon as
 * one is. */
struct deputy *deputy_borrow(struct shepherd *s, int *ret_error);
[[nodiscard]] int deputy_give_back(struct deputy *d);
/* Brings the process home for its call. The guest is told to repeat the call once the move has started. */
[[nodiscard]] int call_take_home(struct deputy *d, unsigned reason);

#endif
