/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What Btrfs tells only in /sys/fs/btrfs, of the file system that has that file. */
#ifndef GODWIT_BASE_BTRFS_H
#define GODWIT_BASE_BTRFS_H

#include <stdint.h>

#include "cleanup.h"

[[nodiscard]] int btrfs_has_quotas(int fd); /* 1: they are on; 0; -errno */
/* Bytes of data that have been written, but that statfs(2) still counts as free. -errno */
[[nodiscard]] int btrfs_pending(int fd, uint64_t *ret);

#endif
