/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Memory that has left the deputy gives an error to profilers and other readers, instead of zeros. */
#ifndef GODWIT_HOME_ABSENT_H
#define GODWIT_HOME_ABSENT_H

#include "deputy.h"

/* Has the deputy make a userfaultfd, and takes that from it. All its threads must be stopped, as it has one more
 * descriptor for a moment, and this one's signals blocked. Fails only if the deputy makes no calls. */
int absent_prepare(struct deputy *d) _must_check_;
/* Call this before the memory is dropped, or a reader could map pages of zeros in between. */
void absent_protect(const struct shepherd *s);
void absent_fill(uint64_t at, uint64_t bytes); /* makes that range usable, for a call of the deputy */
void absent_end(void); /* before pages come home, and in the shepherd of a child */

#endif
