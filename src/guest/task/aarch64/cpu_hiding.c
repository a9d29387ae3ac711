/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An arm64 host cannot hide features, and takes no guest for which it would have to. */
#include "guest/task/cpu_hiding.h"

#include <errno.h>

int cpu_hiding_configure(struct wire_bytes features)
{
	return features.len ? -EPROTO : 0;
}

int cpu_hiding_prepare(struct agent *a, struct err *e)
{
	return 0;
}

int cpu_hiding_stopped(struct guest_thread *g)
{
	return 0;
}
