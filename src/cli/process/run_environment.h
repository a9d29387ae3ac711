/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What `godwit run` adds to the environment: for --wide, for --mpi, and for a launcher of MPI that needs it. */
#ifndef GODWIT_CLI_RUN_ENVIRONMENT_H
#define GODWIT_CLI_RUN_ENVIRONMENT_H

#include "base/err.h"

struct cli;

/* Says on standard error what it has set. -errno with e: an option cannot be obeyed. */
int run_environment(const struct cli *cx, struct err *e) _must_check_;

#endif
