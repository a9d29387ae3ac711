/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Capabilities; see rights.h. */
#include "rights.h"

#include <cap-ng.h>
#include <errno.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <unistd.h>

#define RIGHT(capability) (1ULL << (capability))
#define TRACER (RIGHT(CAP_SYS_PTRACE) | RIGHT(CAP_KILL) | RIGHT(CAP_SYS_NICE))

static const uint64_t needed[OWN__MAX] = {
    /* The state directory belongs to the daemon's user. */
    [OWN_KEYS] = RIGHT(CAP_DAC_OVERRIDE),
    /* To mount, to call the daemon as a user, to see why a caller ends, to leave it a note of lost writes, and to find
     * and kill the holders of a lock that has ended. */
    [OWN_FILES] = RIGHT(CAP_SYS_ADMIN) | RIGHT(CAP_SETUID) | RIGHT(CAP_SYS_PTRACE) | RIGHT(CAP_CHOWN) |
		  RIGHT(CAP_DAC_OVERRIDE) | RIGHT(CAP_KILL),
    /* Without the last two, fewer files are known not to be written. */
    [OWN_SHEPHERD] = TRACER | RIGHT(CAP_LEASE) | RIGHT(CAP_CHECKPOINT_RESTORE),
    [OWN_AGENT] = TRACER,
    /* To see an opener's flags, to mark any file, to signal a holder, and to end its lease. */
    [OWN_GATE] = RIGHT(CAP_SYS_PTRACE) | RIGHT(CAP_DAC_OVERRIDE) | RIGHT(CAP_KILL) | RIGHT(CAP_LEASE),
    /* To mark a file system, to mark files that the user cannot read, and to see an opener's flags. */
    [OWN_WATCHER] = RIGHT(CAP_SYS_ADMIN) | RIGHT(CAP_DAC_READ_SEARCH) | RIGHT(CAP_SYS_PTRACE),
    [OWN_INIT] = RIGHT(CAP_CHECKPOINT_RESTORE),
};

/* libcap-ng would also read /proc/self/status twice, for sets that do not matter here. */
static uint64_t permitted(void)
{
	struct __user_cap_header_struct who = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3];

	return syscall(SYS_capget, &who, sets) < 0 ? 0 : (uint64_t)sets[1].permitted << 32 | sets[0].permitted;
}

bool rights_have(unsigned capability)
{
	return permitted() & RIGHT(capability);
}

int rights_keep(enum own_program program)
{
	uint64_t kept = needed[program] & permitted();

	capng_clear(CAPNG_SELECT_BOTH);
	for (unsigned c = 0; c <= CAP_LAST_CAP; c++) {
		if ((kept & RIGHT(c)) && capng_update(CAPNG_ADD, CAPNG_EFFECTIVE | CAPNG_PERMITTED, c) < 0)
			return -EPERM;
	}
	return capng_apply(CAPNG_SELECT_CAPS) < 0 ? -EPERM : 0;
}
