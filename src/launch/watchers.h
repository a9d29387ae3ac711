/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Hands each connection of a `godwit run --retry` to its user's godwit-watcher, which it starts if there is none.
 * Promise: the number of watchers is bounded. Must not: read from such a connection, which anybody can make.
 */
#ifndef GODWIT_LAUNCH_WATCHERS_H
#define GODWIT_LAUNCH_WATCHERS_H

#include "launcher.h"

void watchers_listen(struct launcher *l); /* Logs a failure. */
/* Continues a stopped child if it is a watcher. Its user may stop it, which would hold up others' opens. */
void watchers_continue(pid_t child);

#endif
