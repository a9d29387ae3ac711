/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A coming home that failed is tried again. */
#ifndef GODWIT_HOME_RETRY_H
#define GODWIT_HOME_RETRY_H

#include "home/core/shepherd.h"

/* Schedules the next attempt after a return has failed. Fails if it gives up a process that cannot stay away. */
[[nodiscard]] int retry_later(struct shepherd *s, const struct err *why);
void retry_after_thaw(struct shepherd *s); /* it was not tried, and that time does not count */
void retry_drop_signal(struct shepherd *s); /* the wish that a signal has caused which is no longer held */
void retry_cancel_request(struct shepherd *s); /* the guest stays away, unless somebody else waits for it */

#endif
