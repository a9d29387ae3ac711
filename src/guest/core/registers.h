/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A thread's registers as home would see them. */
#ifndef GODWIT_GUEST_REGISTERS_H
#define GODWIT_GUEST_REGISTERS_H

#include "agent.h"

int registers_for_home(struct guest_thread *g, struct regs *regs) _must_check_; /* changes *regs */
/* Before cpu_rseq_abort(), which would wait for ever for a page that only we can give. */
void registers_fetch_section(struct guest_thread *g);
/* cpu_rseq_abort(), after fetching that page. */
int registers_abort_section(struct guest_thread *g, struct regs *regs) _must_check_;
/* Of a thread that stands in a call, and so in no restartable sequence. Else the kernel would wait for the page with
 * the last one's descriptor when the thread goes on, while we wait for a call that we have injected. */
void registers_forget_section(struct guest_thread *g);
/* The code of a call that a kernel was in itself, for another kernel: what the first one's restart block knows is lost,
 * but a handler that runs before the call is made again ends it all the same. */
int64_t agent_native_code(int64_t code);
/* What a signal that comes now would interrupt, as home would see it: outside of what is ours, *code the restart code
 * of the call that it is in, 0: none. */
int agent_interrupted(struct guest_thread *g, struct regs *ret, int64_t *code) _must_check_;

#endif
