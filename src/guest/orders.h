/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The conversation with godwitd. */
#ifndef GODWIT_GUEST_ORDERS_H
#define GODWIT_GUEST_ORDERS_H

#include "agent.h"

struct orders *orders_new(void); /* NULL: out of memory */
void orders_connect(void *arg); /* the agent; tries until godwitd is there */
int agent_greet(struct agent *a, int helper) _must_check_; /* this is our connection to godwitd; owned */
void orders_forget(struct agent *a); /* in the agent of a child: the connection is its maker's */
int orders_connection(const struct agent *a); /* -1 while godwitd is away */
void agent_say_status(struct agent *a); /* the guest runs here, with what it uses */
void agent_say_speed(struct agent *a, uint32_t mib);

#endif
