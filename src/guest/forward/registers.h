/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A thread's registers as home would see them. */
#ifndef GODWIT_GUEST_REGISTERS_H
#define GODWIT_GUEST_REGISTERS_H

#include "guest/core/threads.h"

/* Rewrites *regs, which are those of a stopped thread, for its image. */
[[nodiscard]] int registers_for_home(struct guest_thread *g, struct regs *regs);
/* Returns in *ret the context that a signal would interrupt now, as home would see it, outside the agent's code. *code
 * is the restart code of the call that the thread is in, or 0. */
[[nodiscard]] int agent_interrupted(struct guest_thread *g, struct regs *ret, int64_t *code);
/* Returns the stack pointer of a thread that waits in a call, or 0 if it is unknown. */
uint64_t agent_stack_pointer(const struct guest_thread *g);

#endif
