/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What Btrfs tells only in /sys/fs/btrfs, of the file system that has that file. */
#ifndef GODWIT_BASE_BTRFS_H
#define GODWIT_BASE_BTRFS_H

#include <stdint.h>

#include "cleanup.h"

int btrfs_has_quotas(int fd) _must_check_; /* 1: they are on; 0; -errno */
/* Bytes of data that have been written, but that statfs(2) still counts as free. -errno */
int btrfs_pending(int fd, uint64_t *ret) _must_check_;

#endif
