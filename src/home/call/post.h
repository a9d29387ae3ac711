/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls that a deputy makes from its mailbox, without a ptrace stop. */
#ifndef GODWIT_HOME_POST_H
#define GODWIT_HOME_POST_H

#include "home/core/shepherd.h"

/* Returns true if the new call may be posted. This counts the call, so ask only once for each. */
bool mailbox_suits(struct deputy *d);
/* Posts d->call to an attended or prepared mailbox. The deputy first closes what its guest has closed. */
[[nodiscard]] int mailbox_post(struct deputy *d);
/* Returns a deputy that has made its posted call, or nullptr. That deputy is idle and running, and has d->call.result.
 */
struct deputy *mailbox_take(struct shepherd *s);
/* Handles a stop during a posted call. Returns true if it was for an ignored signal, and the deputy has been
 * resumed. */
bool mailbox_ignores(struct deputy *d);

enum mailbox_stop {
	MAILBOX_BEFORE, /* The call has not started, and the deputy is idle. */
	MAILBOX_WITHIN, /* The deputy is stopped as in an injected call that has a restart code. */
	MAILBOX_BEHIND, /* The call has returned d->call.result, and the deputy is idle. */
};

/* Takes a deputy away from its mailbox that has stopped during a posted call. Returns an enum mailbox_stop, or
 * -errno. */
[[nodiscard]] int mailbox_withdraw(struct deputy *d);

#endif
