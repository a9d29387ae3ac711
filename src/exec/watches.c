/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See watches.h. */
#include "watches.h"

#include <errno.h>
#include <fcntl.h>
#include <seccomp.h>
#include <string.h>
#include "../wire/reasons.h"

static int load(scmp_filter_ctx filter)
{
	static const int calls[] = {SCMP_SYS(inotify_init), SCMP_SYS(inotify_init1), SCMP_SYS(fanotify_init)};
	int r;

	/* Programs of 32 bits have other numbers for the calls. */
	r = seccomp_arch_add(filter, seccomp_arch_native() == SCMP_ARCH_X86_64 ? SCMP_ARCH_X86 : SCMP_ARCH_ARM);
	r = r ?: seccomp_attr_set(filter, SCMP_FLTATR_ACT_BADARCH, SCMP_ACT_ALLOW);
	r = r ?: seccomp_attr_set(filter, SCMP_FLTATR_CTL_NNP, 0);
	for (size_t i = 0; i < ARRAY_SIZE(calls); i++)
		r = r ?: seccomp_rule_add(filter, SCMP_ACT_ERRNO(ENOSYS), calls[i], 0);
	r = r
		?: seccomp_rule_add(filter, SCMP_ACT_ERRNO(EINVAL), SCMP_SYS(fcntl), 1,
				    SCMP_A1_32(SCMP_CMP_EQ, F_NOTIFY));
	return r ?: seccomp_load(filter);
}

int watches_refuse(struct err *e)
{
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
	int r = filter ? load(filter) : -ENOMEM;

	seccomp_release(filter);
	return r < 0 ? err_reason(e, REASON_DIRECTORY, r,
				  "it cannot give a command a seccomp filter: %s; run `godwit doctor` there",
				  strerror(-r))
		     : 0;
}
