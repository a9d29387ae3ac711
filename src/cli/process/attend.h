/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A command that runs as a child, for a caller who must not notice that.
 * Promise: signals and stops go to it, and come back from it. Must not: make a new process group: what the keyboard
 * sends reaches the command directly, as in any pipeline.
 */
#ifndef GODWIT_CLI_ATTEND_H
#define GODWIT_CLI_ATTEND_H

#include <signal.h>
#include <sys/types.h>
#include "base/cleanup.h"

struct attend_watch {
	int fd; /* -1: none */
	void (*fn)(void *arg); /* when that is readable */
	void *arg;
};

/* Before the fork: blocks what will be passed on; the child gives itself *ret_old back. */
void attend_begin(sigset_t *ret_old);
/* Waits for the child, however long it takes, and reaps any others. 0 and its status of wait(2), or -errno. addressed:
 * users send stop signals and SIGCONT to the child itself, so nobody would continue this process if it stopped, too. */
[[nodiscard]] int attend(pid_t child, bool addressed, struct attend_watch watch, int *ret_status);
bool attend_was_told_to_end(void); /* by a signal that came meanwhile, and that this process does not ignore */

#endif
