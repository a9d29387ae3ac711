/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Memory that has left the deputy gives an error to profilers and other readers, instead of zeros. */
#ifndef GODWIT_HOME_ABSENT_H
#define GODWIT_HOME_ABSENT_H

#include "deputy.h"

/* Has the deputy create a userfaultfd, and takes the descriptor from it. All threads must be stopped, as the process
 * has an extra descriptor for a moment, and this thread's signals must be blocked. Fails only if no call can be
 * injected. */
[[nodiscard]] int absent_prepare(struct deputy *d);
/* Call this before the memory is dropped, or a reader could map pages of zeros in between. */
void absent_protect(const struct shepherd *s);
void absent_fill(uint64_t at, uint64_t bytes); /* Makes the range usable for a call of the deputy. */
void absent_end(void); /* Ends the protection, before pages come home and in the shepherd of a child. */

#endif
