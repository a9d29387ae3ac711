/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Calls that this host's kernel cannot make.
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

bool abilities_lack(unsigned nr)
{
	return nr >= FUTEX2_FIRST && nr <= FUTEX2_LAST && lacks_futex2();
}
