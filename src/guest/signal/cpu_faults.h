/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Instructions of the guest that fail. */
#ifndef GODWIT_GUEST_CPU_FAULTS_H
#define GODWIT_GUEST_CPU_FAULTS_H

#include "guest/core/threads.h"

[[nodiscard]] int cpu_fault_prepare(struct agent *a, struct err *e); /* before the filter is installed */
/* The thread stands before a signal of the kernel here. 1: home is asked, and it goes on standing; 0: the instruction
 * is to be made again at home. */
[[nodiscard]] int cpu_fault_ask(struct guest_thread *g);
[[nodiscard]] int cpu_fault_ask_again(struct guest_thread *g); /* home may have passed over the first time */
bool cpu_fault_is(const struct guest_thread *g, const struct guest_signal *s); /* has home sent that for it? */

#endif
