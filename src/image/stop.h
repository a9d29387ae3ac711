/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Between tracee.c and an architecture's stop.c, which turns what its kernel shows of a stopped task into struct regs
 * and back: tracee_get_regs(), tracee_set_regs(), tracee_is_compat() and tracee_clarify() of tracee.h, and these.
 */
#ifndef GODWIT_IMAGE_STOP_H
#define GODWIT_IMAGE_STOP_H

#include "tracee.h"

void stop_note(struct tracee *t); /* it has just stopped, as t->stop says */
void stop_note_interrupt(struct tracee *t); /* it is about to be asked to stop */
void stop_note_resume(struct tracee *t, bool watched); /* it goes on; watched: no call of it will end without a stop */
/* As tracee_set_regs() at TRACEE_EVENT or TRACEE_GROUP, but the kernel itself knows a restart code afterwards. */
[[nodiscard]] int stop_set_for_kernel(struct tracee *t, const struct regs *regs, uint64_t deadline_ns);
/* Of any task that we trace, and that stands at the entry of a call. */
[[nodiscard]] int stop_set_first_argument(pid_t pid, uint64_t value);

/* Resumes to that stop in a call. Group stops and interrupts that come between are passed over. */
[[nodiscard]] int stop_at_call(struct tracee *t, enum tracee_stop wanted, uint64_t deadline_ns);

#endif
