/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Twins: a program, library or other system file that home and host both have, at the same path and with the same
 * bytes. Promise: a digest is of the bytes that the file has as long as twin_unchanged() says so; a node works it out
 * once for all its helpers. Must not: vouch for a file that anybody but root and its group may write, or not everybody
 * may read.
 */
#ifndef GODWIT_IMAGE_TWIN_H
#define GODWIT_IMAGE_TWIN_H

#include <stdint.h>
#include <sys/stat.h>
#include "../base/cleanup.h"

#define TWIN_DIGEST 32 /* bytes; SHA-256 */
/* The first guest that uses a file waits until both nodes have read it. One that opens it may want only a few bytes. */
#define TWIN_MAPPED_MOST (128 << 20)
#define TWIN_OPENED_MOST (1 << 20)

/* What messages call the file with this path. nullptr: it lies outside of /usr and /opt. */
const char *twin_name(const char *path);
/* Opens this node's file of such a name for reading. A descriptor, or -errno. */
[[nodiscard]] int twin_find(const char *name);
/* The digests that this node has worked out since it was started; as root. A descriptor, or -errno. */
[[nodiscard]] int twin_table(const char *run_dir);
/* Of the file that fd has open for reading, whose attributes are st. A read lease that fd has stays as it is.
 * -ENOTSUP: it is no such file; -EFBIG: its digest is not known yet, and it has more than `most` bytes; -EAGAIN: it may
 * be written just now. */
[[nodiscard]] int twin_digest(int table, int fd, const struct stat *st, off_t most, uint8_t ret[static TWIN_DIGEST]);
/* Does the file still have the content that st describes? Ask after reading it. */
bool twin_unchanged(int fd, const struct stat *st);

#endif
