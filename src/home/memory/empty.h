/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The deputy without the process's memory. */
#ifndef GODWIT_HOME_EMPTY_H
#define GODWIT_HOME_EMPTY_H

#include "home/core/shepherd.h"

/* Drops every page that only the process has, from the address *at on. The deputy is stopped, with all signals blocked.
 * Pages stay that a call uses, or that the guest has yet to get. Returns 1 if the time is up, and *at is then where to
 * continue. */
[[nodiscard]] int deputy_drop_memory(struct deputy *d, uint64_t *at, uint64_t until_ns);
/* Drops all that memory at once, and makes it unreadable. The conditions of absent_prepare() apply. */
[[nodiscard]] int deputy_empty(struct deputy *d);
/* Makes all threads idle deputies, after STARTED. Drops their memory, unless the guest has yet to get it. */
[[nodiscard]] int deputy_make(struct shepherd *s, struct err *e);

#endif
