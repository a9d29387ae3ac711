/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A process whose host is lost goes back to its checkpoint. */
#ifndef GODWIT_HOME_ROLLBACK_H
#define GODWIT_HOME_ROLLBACK_H

#include "home/core/shepherd.h"

/* Must be called in SHEPHERD_ENDS, with no handler in progress. Returns true if the process is now frozen on disk, in
 * SHEPHERD_RUNS. After false, a further fate may be pending. */
[[nodiscard]] bool rollback_try(struct shepherd *s);

#endif
