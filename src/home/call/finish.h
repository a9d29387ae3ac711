/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Answers a call that the deputy has made. */
#ifndef GODWIT_HOME_FINISH_H
#define GODWIT_HOME_FINISH_H

#include "home/core/shepherd.h"

[[nodiscard]] int deputy_is_free(struct shepherd *s); /* Does the work that has waited for a deputy without a call. */
/* Sends the REPLY, unless a hook postpones it. After a posted call the deputy keeps running, so code that injects a
 * call must use deputy_stop() first. */
[[nodiscard]] int call_finish(struct deputy *d, int64_t ret);

#endif
