/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of a thread's restartable sequence lies in guest memory, and its page may have yet to arrive. */
#ifndef GODWIT_GUEST_RSEQ_H
#define GODWIT_GUEST_RSEQ_H

#include "guest/core/threads.h"

/* Fetches the descriptor. Without that, cpu_rseq_abort() would wait forever for a page that only the agent can give. */
void rseq_fetch_section(struct guest_thread *g);
/* Fetches the descriptor, and then calls cpu_rseq_abort(). */
[[nodiscard]] int rseq_abort_section(struct guest_thread *g, struct regs *regs);
/* Clears the pointer to the descriptor for a thread that is stopped in a call, and so in no restartable sequence.
 * Otherwise the kernel would wait for the page of the last descriptor when the thread resumes, while the agent waits
 * for an injected call. */
void rseq_forget_section(struct guest_thread *g);

#endif
