/* SPDX-License-Identifier: GPL-2.0-or-later */
/* From a complete image to a running guest. */
#ifndef GODWIT_GUEST_START_H
#define GODWIT_GUEST_START_H

#include "guest/core/agent.h"

/* The place where calls can be made that the filter lets pass; 0: there is none. The guest cannot change it. */
static inline uint64_t agent_own_call(const struct agent *a)
{
	return vdso_stub_call(&a->b.copy);
}
int agent_built(struct agent *a, struct err *e) _must_check_; /* after IMAGE_END: fence the guest */
int agent_serve(struct agent *a) _must_check_; /* listens to the guest's calls */
int agent_serve_faults(struct agent *a) _must_check_; /* and to its faults: what they ask for comes by the link */
int agent_run(struct agent *a) _must_check_; /* lets all threads go from their images' raw registers */

#endif
