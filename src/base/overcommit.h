/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether this machine grants more memory than it has: the kernel's overcommit-accounting.rst. */
#ifndef GODWIT_BASE_OVERCOMMIT_H
#define GODWIT_BASE_OVERCOMMIT_H

#include "file.h"

/* False for vm.overcommit_memory=2. */
static inline bool memory_is_overcommitted(void)
{
	char mode[8];

	return file_read_small("/proc/sys/vm/overcommit_memory", mode, sizeof(mode)) <= 0 || mode[0] != '2';
}

#endif
