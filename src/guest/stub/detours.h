/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls of the guest that go by way of the stub of the windows. */
#ifndef GODWIT_GUEST_DETOURS_H
#define GODWIT_GUEST_DETOURS_H

#include "guest/core/threads.h"

/* A thread has made a call that returns to ip. True: later ones from there come to the stub first. */
bool detour_add(struct agent *a, uint64_t ip, uint32_t nr);
bool detour_returns_to(const struct agent *a, uint64_t ip); /* has such a call been to the stub? */
uint64_t
detours_direct_ip(const struct agent *a); /* where the stub's calls on direct files return to; 0: it has none */
/* The thread has stopped: it leaves the stub, and a fault in there is left to the call to report. */
int detours_stopped(struct guest_thread *g) _must_check_;
void detours_hide(struct agent *a, struct regs *regs); /* from a handler of signals, or from home */
int detours_remove(struct agent *a) _must_check_; /* all threads stand, and their registers point to none */

#endif
