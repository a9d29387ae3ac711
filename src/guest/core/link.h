/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The link to home. */
#ifndef GODWIT_GUEST_LINK_H
#define GODWIT_GUEST_LINK_H

#include "agent.h"

struct link_end *agent_link_new(void); /* NULL: out of memory */
void agent_link_forget(struct agent *a); /* in the agent of a child: the link is its maker's */
int agent_link_last(struct agent *a) _must_check_; /* from now on it goes on by another connection when one fails */
int agent_link_start(struct agent *a, int fd, struct err *e) _must_check_; /* fd is consumed */
void agent_read(struct agent *a); /* takes the next message, if it is there */
void agent_read_later(struct agent *a); /* the same of those that have waited */
/* Until the next one from home is installed. Other messages wait for the loop. */
void agent_await_page(struct agent *a);
int agent_send(struct agent *a); /* flushes link_out(). Always 0: a lost link ends the agent */

#endif
