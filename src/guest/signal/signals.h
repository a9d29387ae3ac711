/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Handlers of signals, begun here. */
#ifndef GODWIT_GUEST_SIGNALS_H
#define GODWIT_GUEST_SIGNALS_H

#include "guest/core/threads.h"

/* Queues a SIGNAL. If its thread was stopped and can now be resumed, *ret_ready is set to that thread. */
[[nodiscard]] int signal_receive(struct agent *a, const uint8_t *body, size_t n, struct guest_thread **ret_ready);
/* rt_sigreturn(). 1: is on its way to home; 0: is home's to do. */
[[nodiscard]] int signal_return(struct guest_thread *g, const struct seccomp_notif *req);
[[nodiscard]] int signal_returned(struct guest_thread *g); /* home has taken the mask */
/* The thread stands: if handlers are to begin, or one returns, its registers say so afterwards. */
[[nodiscard]] int signals_begin(struct guest_thread *g);
/* May those that wait do so for long? Home blocks each until its handler returns, but not one with SA_NODEFER. */
bool signals_can_wait(const struct guest_thread *g);

#endif
