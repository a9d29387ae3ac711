/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Handlers of signals, begun here. */
#ifndef GODWIT_GUEST_SIGNALS_H
#define GODWIT_GUEST_SIGNALS_H

#include "guest/core/threads.h"

int signal_arrives(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* SIGNAL */
/* rt_sigreturn(). 1: is on its way to home; 0: is home's to do. */
int signal_return(struct guest_thread *g, const struct seccomp_notif *req) _must_check_;
int signal_returned(struct guest_thread *g) _must_check_; /* home has taken the mask */
/* The thread stands: if handlers are to begin, or one returns, its registers say so afterwards. */
int signals_begin(struct guest_thread *g) _must_check_;
static inline bool signals_wait(const struct guest_thread *g)
{
	return g->signals || g->signal == SIGNAL_RETURNS;
}
void signals_release(struct guest_signal **list);
/* May those that wait do so for long? Home blocks each until its handler returns, but not one with SA_NODEFER. */
bool signals_can_wait(const struct guest_thread *g);

#endif
