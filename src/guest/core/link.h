/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The link to home. */
#ifndef GODWIT_GUEST_LINK_H
#define GODWIT_GUEST_LINK_H

#include "agent.h"

struct link_end *agent_link_new(void); /* NULL: out of memory */
void agent_link_forget(struct agent *a); /* in the agent of a child: the link is its maker's */
int agent_link_last(struct agent *a) _must_check_; /* from now on it goes on by another connection when one fails */
int agent_link_start(struct agent *a, int fd, struct err *e) _must_check_; /* fd is consumed */
/* The next message is in *h and *body, until the one after it. 0: none has come; with deadline_ns 0, it is not waited
 * for. */
int agent_receive(struct agent *a, uint64_t deadline_ns, struct wire_header *h, const uint8_t **body) _must_check_;
/* Until the next one from home is installed. Other messages wait for the loop. */
void agent_await_page(struct agent *a);
int agent_send(struct agent *a); /* flushes link_out(). Always 0: a lost link ends the agent */

#endif
