/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The stops of a deputy, and the results of its posted calls. */
#ifndef GODWIT_HOME_STOPS_H
#define GODWIT_HOME_STOPS_H

#include "home/core/shepherd.h"

/* Answers one posted call that has been made, if there is any. */
[[nodiscard]] int deputy_read_mail(struct shepherd *s);
[[nodiscard]] int deputy_handle_stop(struct deputy *d); /* Handles the stop that d->t shows. */
/* Ends the running call by interrupting it. *ret is its result or its restart code. */
[[nodiscard]] int deputy_settle(struct deputy *d, int64_t *ret, struct err *e);

#endif
