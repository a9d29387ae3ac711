/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Notices on the terminal of a process. */
#ifndef GODWIT_HOME_TTY_NOTICE_H
#define GODWIT_HOME_TTY_NOTICE_H

#include "shepherd.h"

void tty_notice_owner(pid_t pid, const char *fmt, ...) _printf_(2, 3);
void tty_notice_lost(const struct shepherd *s, const char *why); /* Reports the loss, before the process is killed. */

/* Reports that the process's host is silent. */
void tty_notice_silent(const struct shepherd *s, uint64_t silent_ns, uint64_t patience_ns, bool has_checkpoint);
void tty_notice_heard_again(const struct shepherd *s);

#endif
