/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit run --retry: the command runs as a child, and begins again if it or one of its family was lost with its host.
 * Promise: no process of one try runs beside the next, and each try gets the whole input (inherited.h). A loss that is
 * not made good never ends with status 0. Must not: begin again what has failed by itself.
 */
#ifndef GODWIT_CLI_RETRY_H
#define GODWIT_CLI_RETRY_H

#include <sys/types.h>

struct cli;

/* Becomes the command, or returns an exit code. lost: the pid of the try before this one; 0: this is the first.
 * It writes the pid by which the daemon knows it to pid_fd, since that differs in a pid namespace. */
typedef int (*retry_begin_fn)(struct cli *cx, pid_t lost, int pid_fd);

/* Returns the exit code of the last try, or ends by its signal. again may be 0, for --report, which is of that try. */
int retry_until_done(struct cli *cx, unsigned again, retry_begin_fn begin);

#endif
