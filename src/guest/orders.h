/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The conversation with godwitd. */
#ifndef GODWIT_GUEST_ORDERS_H
#define GODWIT_GUEST_ORDERS_H

#include "guest/core/agent.h"

struct orders *orders_new(void); /* NULL: out of memory */
void orders_connect(void *arg); /* the agent; tries until godwitd is there */
int agent_greet(struct agent *a, int helper) _must_check_; /* this is our connection to godwitd; owned */
void orders_forget(struct agent *a); /* in the agent of a child: the connection is its maker's */
int orders_connection(const struct agent *a); /* -1 while godwitd is away */
/* Signals by which somebody on this node wants the guest gone; bit n-1 is signal n. */
#define ORDERS_SIGNALS                                                                                               \
	(1U << (SIGHUP - 1) | 1U << (SIGINT - 1) | 1U << (SIGQUIT - 1) | 1U << (SIGUSR1 - 1) | 1U << (SIGUSR2 - 1) | \
	 1U << (SIGTERM - 1))
void orders_signalled(struct agent *a, int sig); /* the agent has got one */
void orders_look_for_signal(struct agent *a); /* has the guest? */
int orders_evict(struct agent *a) _must_check_; /* a->evicted is set, and the guest runs */
void agent_say_status(struct agent *a); /* the guest runs here, with what it uses */
void agent_say_speed(struct agent *a, uint32_t mib);

#endif
