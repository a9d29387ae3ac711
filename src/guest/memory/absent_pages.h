/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A page beyond the end of its file, which a call of the host's kernel has touched. No stop ends the kernel's wait for
 * it (fault_signal_pending() in the kernel's sched/signal.h), so the guest could not come home.
 * Promise: the call fails or ends short, as at home. Must not: leave a poisoned page in an image.
 */
#ifndef GODWIT_GUEST_ABSENT_PAGES_H
#define GODWIT_GUEST_ABSENT_PAGES_H

#include "guest/core/agent.h"

void absent_note_fault(struct guest_process *proc, pid_t tid, uint64_t page); /* that thread waits for the page */
/* Home has no such page. Does nothing on Linux before 6.6, and for an instruction, which a stop does interrupt. */
void absent_fail_calls(struct guest_process *proc, uint64_t page);
[[nodiscard]] int absent_clear(struct agent *a); /* the guest stands; its image is next */

#endif
