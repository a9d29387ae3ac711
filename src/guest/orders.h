/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The orders of the host's godwitd, and the signals by which a user of the host evicts the guest. */
#ifndef GODWIT_GUEST_ORDERS_H
#define GODWIT_GUEST_ORDERS_H

#include "guest/core/agent.h"

/* These signals evict the guest. Bit n-1 stands for signal n. */
#define ORDERS_SIGNALS                                                                                               \
	(1U << (SIGHUP - 1) | 1U << (SIGINT - 1) | 1U << (SIGQUIT - 1) | 1U << (SIGUSR1 - 1) | 1U << (SIGUSR2 - 1) | \
	 1U << (SIGTERM - 1))

/* Returns null if memory is short. */
struct orders *orders_new(void);
/* Connects to godwitd, and retries until it is there. The argument is the agent. */
void orders_connect(void *arg);
/* Greets godwitd on a connection that is already open, and takes ownership of it. */
[[nodiscard]] int orders_greet(struct agent *a, int fd);
/* Forgets the maker's orders in the agent of a child. */
void orders_forget(struct agent *a);
/* Handles one of ORDERS_SIGNALS that the agent has received. */
void orders_signalled(struct agent *a, int sig);
/* Checks whether the guest has received one of them. */
void orders_check_signals(struct agent *a);
/* Asks home to take the guest back. a->evicted must be set, and the guest must be running. */
[[nodiscard]] int orders_evict(struct agent *a);

#endif
