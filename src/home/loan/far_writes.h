/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the deputy has written to /mfs. See far_writes.c. */
#ifndef GODWIT_HOME_FAR_WRITES_H
#define GODWIT_HOME_FAR_WRITES_H

#include <sys/types.h>

/* Before the process exits: has it lost writes there? Its terminal and the history have been told then. This waits for
 * the files' nodes, as the exit would. */
bool far_writes_are_lost(const char *run, pid_t pid);

#endif
