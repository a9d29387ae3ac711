/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The thread whose request waits. The kernel lets not even SIGKILL end it before the request is answered. */
#ifndef GODWIT_FILES_CALLER_H
#define GODWIT_FILES_CALLER_H

#include <sys/types.h>

/* Is a signal to end it? Not so one that has a handler, and not an exit of its own: that waits for its last writes. */
bool caller_is_killed(pid_t thread);

#endif
