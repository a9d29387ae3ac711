/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Calls that an older home, or this host's kernel, cannot make.
 * Promise: a guest gets no ENOSYS from this host that home might not give. Must not: look at its memory.
 */
#include "abilities.h"

#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/fault.h"

/* futex_wake(2), of Linux 6.7. Two more follow it, and all other native calls are in Linux 6.1. */
#define FUTEX2_FIRST 454U
#define FUTEX2_LAST 456U

static bool mempolicy, limits; /* home takes those calls */

int abilities_mempolicy_offered(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_mempolicy_offer m;

	mempolicy = true;
	return wire_mempolicy_offer_decode(&m, body, n);
}

int abilities_limits_offered(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_limits_offer m;

	limits = true;
	return wire_limits_offer_decode(&m, body, n);
}

static bool lacks_futex2(void)
{
	static enum { UNKNOWN, THERE, LACKING } futex2;

	if (futex2 == UNKNOWN) {
		bool lacks = syscall(FUTEX2_FIRST, 0L, 0L, 0L, 0L) < 0 && errno != EINVAL; /* a size is needed */

		futex2 = lacks || fault_point(FAULT_GUEST_FUTEX2) < 0 ? LACKING : THERE;
	}
	return futex2 == LACKING;
}

unsigned abilities_first_lacking(void)
{
	return lacks_futex2() ? FUTEX2_FIRST : 0;
}

bool abilities_allow(unsigned nr, const uint64_t args[6])
{
	if (sysc_sets_limit(nr, args))
		return limits;
	if (nr == SYS_get_mempolicy || nr == SYS_set_mempolicy)
		return mempolicy;
	return nr < FUTEX2_FIRST || nr > FUTEX2_LAST || !lacks_futex2();
}
