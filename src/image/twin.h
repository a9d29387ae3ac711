/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Twins: a program or library that home and host both have, at the same path and with the same bytes.
 * Promise: a digest is of the bytes that the file has as long as twin_unchanged() says so; a node works it out once
 * for all its helpers. Must not: vouch for a file that anybody but root may write, or not everybody may read.
 */
#ifndef GODWIT_IMAGE_TWIN_H
#define GODWIT_IMAGE_TWIN_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>
#include "../base/cleanup.h"

#define TWIN_TREE "/usr/" /* all of them are below it */
#define TWIN_DIGEST 32 /* bytes; SHA-256 */

/* The digests that this node has worked out since it was started; as root. A descriptor, or -errno. */
int twin_table(const char *run_dir) _must_check_;
/* Of the file that fd has open for reading, whose attributes are st. -ENOTSUP: it is no such file; -EAGAIN: it may be
 * written just now. */
int twin_digest(int table, int fd, const struct stat *st, uint8_t ret[static TWIN_DIGEST]) _must_check_;
/* Does the file still have the content that st describes? Ask after reading it. */
bool twin_unchanged(int fd, const struct stat *st);

#endif
