/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a quota may keep a file on ext4, XFS, Btrfs or tmpfs from growing. */
#ifndef GODWIT_BASE_QUOTA_H
#define GODWIT_BASE_QUOTA_H

#include <stdint.h>

#define QUOTA_NONE UINT64_MAX

bool quota_applies(int fd); /* its file system enforces one for anybody; true also if that cannot be known */
/* Bytes up to the nearest limit, soft or hard, of its owner, group and project. 0 also if that cannot be known. */
uint64_t quota_left(int fd);

#endif
