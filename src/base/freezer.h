/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Processes whose control group is frozen, as by `systemctl freeze`. They make no call for us, so they neither leave
 * home nor come back. */
#ifndef GODWIT_BASE_FREEZER_H
#define GODWIT_BASE_FREEZER_H

#include <sys/types.h>

#define FREEZER_WORDS "its control group is frozen; thaw it first, as by `systemctl thaw`"

bool freezer_holds(pid_t pid); /* false also if that cannot be found out */

#endif
