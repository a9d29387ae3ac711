/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls that work on another process. */
#ifndef GODWIT_HOME_REMOTE_MEMORY_H
#define GODWIT_HOME_REMOTE_MEMORY_H

#include "home/core/shepherd.h"

bool remote_memory_is_waiting(pid_t shepherd); /* in remote_memory_needed() */
pid_t remote_memory_shepherd_of(pid_t pid); /* that of a process that is away, if it is not we; 0: it is here */
/* The call that stands in *regs is to be made at home, and may need another process there. */
void remote_memory_needed(pid_t caller, const struct regs *regs);

#endif
