/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Timed waits that are interrupted and restarted. */
#ifndef GODWIT_HOME_RESTART_H
#define GODWIT_HOME_RESTART_H

#include "home/core/deputy.h"

/* If the frozen thread at home is in restart_syscall(2), this gives its image the number of the original call. */
void restart_name_call(struct deputy *d);
void restart_leave(struct deputy *d); /* Records the thread's restart block after the process has left home. */
/* Sets up the timeout of a call whose buffers are placed, just before it starts. Returns 0 or -errno. */
[[nodiscard]] int restart_prepare(struct deputy *d);
[[nodiscard]] int restart_shorten(struct deputy *d); /* Gives a call that restarts the rest of its timeout. */
/* Returns true if the shepherd keeps that call's deadline, as the kernel does not. */
bool restart_is_timed(unsigned nr);
void restart_note_answer(struct deputy *d, int64_t ret); /* Records the result that the guest is about to get. */
/* Prepares the interrupted call in *regs to restart at home with the rest of its timeout. */
void restart_come_home(const struct deputy *d, struct regs *regs);

#endif
