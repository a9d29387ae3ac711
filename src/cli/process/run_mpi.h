/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which of the variables for MPI a command of `godwit run` gets.
 * Promise: none that conflicts with the job's own settings, or that its implementation cannot work with. In doubt the
 * ranks stay at home. Must not: set a variable, or run a program other than a launcher and its ompi_info.
 */
#ifndef GODWIT_CLI_RUN_MPI_H
#define GODWIT_CLI_RUN_MPI_H

#include "variables.h"

struct cli;

/* Drops the unsuitable variables from v. Returns the purpose of the rest as a clause, or nullptr if none is to be set.
 * Says on standard error why ranks must stay at home. */
const char *run_mpi_choose(const struct cli *cx, struct variables *v);

#endif
