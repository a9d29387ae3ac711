/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Waits with a timeout that are interrupted, and go on. */
#ifndef GODWIT_HOME_RESTART_H
#define GODWIT_HOME_RESTART_H

#include "deputy.h"

/* The thread is frozen at home. If it is in restart_syscall(2), its image gets the number of the true call. */
void restart_name_call(struct deputy *d);
void restart_leave(struct deputy *d); /* the process has left home */
/* The call's buffers are placed, and it is about to be made. 0 or -errno. */
int restart_begin(struct deputy *d) _must_check_;
int restart_shorten(struct deputy *d) _must_check_; /* it is about to be made anew, with what is left of its time */
bool restart_is_timed(unsigned nr); /* the kernel keeps no time for that call, and we do */
void restart_note_answer(struct deputy *d, int64_t ret); /* the guest is about to get it */
/* The call that stands in *regs is to be made again at home: its time goes on. */
void restart_come_home(const struct deputy *d, struct regs *regs);

#endif
