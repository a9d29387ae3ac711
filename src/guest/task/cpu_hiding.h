/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A guest is not shown the features of this host's processor that its home lacks. */
#ifndef GODWIT_GUEST_CPU_HIDING_H
#define GODWIT_GUEST_CPU_HIDING_H

#include "guest/core/threads.h"

[[nodiscard]] int cpu_hiding_configure(struct wire_bytes features); /* as in HELPER_GUEST */
[[nodiscard]] int cpu_hiding_prepare(struct agent *a,
				     struct err *e); /* while the guest is built, before its threads are */
[[nodiscard]] int
cpu_hiding_stopped(struct guest_thread *g); /* if that was for cpuid, it now stands behind it, without a signal */

#endif
