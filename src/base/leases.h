/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the kernel's settings allow of leases on files: fcntl(2). */
#ifndef GODWIT_BASE_LEASES_H
#define GODWIT_BASE_LEASES_H

#include <stdlib.h>
#include "file.h"

#define LEASES_LEAST_SECONDS 20 /* a silent host must have stopped using a file before the kernel breaks its lease */

static inline bool leases_suffice(void)
{
	char on[32], seconds[32];

	return file_read_small("/proc/sys/fs/leases-enable", on, sizeof(on)) > 0 && strtol(on, NULL, 10) >= 1 &&
	       file_read_small("/proc/sys/fs/lease-break-time", seconds, sizeof(seconds)) > 0 &&
	       strtol(seconds, NULL, 10) >= LEASES_LEAST_SECONDS;
}

#endif
