/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A process whose host is lost goes back to its checkpoint. */
#ifndef GODWIT_HOME_ROLLBACK_H
#define GODWIT_HOME_ROLLBACK_H

#include "home/core/shepherd.h"

/* In SHEPHERD_ENDS, with no other function entered. True: the process is frozen on disk, in SHEPHERD_RUNS. */
[[nodiscard]] bool rollback_try(struct shepherd *s);

#endif
