/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit run --retry: the command runs as a child, and begins again if it or one of its family was lost with its host.
 * Promise: no process of one try runs beside the next. Must not: begin again what has failed by itself.
 */
#ifndef GODWIT_CLI_RETRY_H
#define GODWIT_CLI_RETRY_H

struct cli;

/* begin: becomes the command, or returns an exit code. Returns the exit code of the last try, or ends by its signal. */
int retry_until_done(struct cli *cx, unsigned again, int (*begin)(struct cli *cx));

#endif
