/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The resource limits of another process. prlimit(2) only answers a caller with the same ids. */
#ifndef GODWIT_BASE_RLIMITS_H
#define GODWIT_BASE_RLIMITS_H

#include <sys/resource.h>
#include <sys/types.h>

#include "cleanup.h"

/* ret[RLIMIT_X]. After an error, all are RLIM_INFINITY. */
[[nodiscard]] int rlimits_read(pid_t pid, struct rlimit ret[static RLIM_NLIMITS]);
bool rlimits_allow_core(pid_t pid); /* a signal such as SIGABRT may make it dump core now */

#endif
