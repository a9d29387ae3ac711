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
/* The stub's call on a direct file has returned `done`. The function returns true if the call is to be made again. */
typedef bool (*short_call_fn)(struct agent *a, unsigned nr, const uint64_t args[6], uint64_t done);
/* The thread has stopped: it leaves the stub, and a fault in there is left to the call to report. */
[[nodiscard]] int detours_stopped(struct guest_thread *g, short_call_fn repeats);
/* Hides the stub and the detours from a signal handler, or from home. */
void detours_hide(struct guest_process *proc, struct regs *regs, short_call_fn repeats);
[[nodiscard]] int detours_remove(struct agent *a); /* all threads stand, and their registers point to none */

#endif
