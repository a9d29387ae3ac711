/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lines for the terminal of a process's owner. */
#ifndef GODWIT_NODE_TTY_NOTICE_H
#define GODWIT_NODE_TTY_NOTICE_H

#include <sys/types.h>
#include "base/err.h"

struct node;
struct tracked;

/* By whom the terminal of a process is reached, also after its end. 0: not known. */
struct say_address {
	pid_t pid, parent, session;
};

struct say_address tty_notice_address_of(pid_t pid); /* as it is now */
/* On the terminal of the process, or if that has ended, of a process of its session. */
void tty_notice_near(struct node *n, struct say_address to, const char *fmt, ...) _printf_(3, 4);
void tty_notice_line(struct tracked *t, const char *fmt, ...) _printf_(2, 3); /* on its terminal */
void tty_notice_ask(struct tracked *t); /* it has no shepherd any more */
void tty_notice_now(struct tracked *t); /* it has a new one */

#endif
