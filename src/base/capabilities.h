/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Capabilities, for programs that do not link libcap-ng. */
#ifndef GODWIT_BASE_CAPABILITIES_H
#define GODWIT_BASE_CAPABILITIES_H

#include <errno.h>
#include <linux/capability.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Drops all capabilities of the calling thread. Returns 0 or -errno. */
[[nodiscard]] static inline int capabilities_drop()
{
	struct __user_cap_header_struct head = {.version = _LINUX_CAPABILITY_VERSION_3};

	return syscall(SYS_capset, &head, (struct __user_cap_data_struct[2]){}) < 0 ? -errno : 0;
}

#endif
