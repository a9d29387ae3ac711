/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What `godwit run` adds to the environment: for --wide, for --mpi, and for a launcher of MPI that needs it. */
#ifndef GODWIT_CLI_RUN_ENVIRONMENT_H
#define GODWIT_CLI_RUN_ENVIRONMENT_H

#include <limits.h>
#include "base/err.h"

struct cli;

/* Says on standard error what it has set, and may add options to cx->argv. -errno with e: an option cannot be obeyed.
 */
[[nodiscard]] int run_environment(struct cli *cx, struct err *e);
/* Finds the file that execvp(3) would execute. */
bool run_find_program(const char *name, char ret[static PATH_MAX]);

#endif
