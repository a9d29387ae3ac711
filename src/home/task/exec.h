/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest executes another program. */
#ifndef GODWIT_HOME_EXEC_H
#define GODWIT_HOME_EXEC_H

#include "home/core/shepherd.h"

/* The call has ended with ret. Does not return when another program has begun, or the process is ending; 1: the call
 * is to be made at home, without a tracer; 0: it is to be answered. */
[[nodiscard]] int exec_returned(struct deputy *d, int64_t ret);
/* The guest is lost: when it was about to execute another program, that is waited for. Returns when it is not. */
void exec_await(struct shepherd *s);

#endif
