/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A guest is not shown the features of this host's processor that its home lacks. */
#ifndef GODWIT_GUEST_CPU_HIDING_H
#define GODWIT_GUEST_CPU_HIDING_H

#include "guest/core/threads.h"

int cpu_hiding_configure(struct wire_bytes features) _must_check_; /* as in HELPER_GUEST */
int cpu_hiding_prepare(struct agent *a,
		       struct err *e) _must_check_; /* while the guest is built, before its threads are */
int cpu_hiding_stopped(struct guest_thread *g)
    _must_check_; /* if that was for cpuid, it now stands behind it, without a signal */

#endif
