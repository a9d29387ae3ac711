/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What another node has said of a name a moment ago. A program asks the kernel for the same name several times in a row
 * (lstat, open, fstat, listxattr), or for each name that it has just read from a directory.
 * Promise: it counts for TOLD_NS, for the user to whom it was said, and no longer once a request of this node may have
 * changed it. Must not: be used to open a file, or say that there is none.
 */
#ifndef GODWIT_FILES_TOLD_H
#define GODWIT_FILES_TOLD_H

#include "../base/clock.h"
#include "inodes.h"
#include "remote.h"

#define TOLD_NS (10 * NSEC_PER_MSEC) /* about as long as an answer may be on its way */
#define TOLD_LIST_NS (250 * NSEC_PER_MSEC) /* with its directory: until its reader has come to it */

struct told;

struct told *told_new(void); /* NULL: out of memory */
/* While r's answer is handled. */
void told_keep(struct told *t, const struct remote *r, const struct inode *parent, const char *name,
	       const struct wire_file_entry *e, uint64_t ns);
/* False: it has to be asked for. */
bool told_find(const struct told *t, const struct remote *r, const struct inode *parent, const char *name,
	       struct wire_file_entry *ret);
void told_drop(struct told *t, const struct inode *parent, const char *name);

#endif
