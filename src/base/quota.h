/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a quota may keep a file from growing. */
#ifndef GODWIT_BASE_QUOTA_H
#define GODWIT_BASE_QUOTA_H

#include <stdbool.h>

bool quota_applies(int fd); /* its file system enforces one for anybody; true also if that cannot be known */

#endif
