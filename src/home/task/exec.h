/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest executes another program. */
#ifndef GODWIT_HOME_EXEC_H
#define GODWIT_HOME_EXEC_H

#include "home/core/shepherd.h"

/* The call has ended with ret. Returns 0 if it is to be answered, and 1 if it is to be made at home, without a tracer.
 * Fails with a pending fate if another program has started, or the process is ending. */
[[nodiscard]] int exec_returned(struct deputy *d, int64_t ret);
/* Waits for the execve() that a lost guest was making, if any. Fails if that has recorded a later fate. */
[[nodiscard]] int exec_await(struct shepherd *s);

#endif
