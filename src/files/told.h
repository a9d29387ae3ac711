/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What another node has just said of a file, for the rest of one system call: the kernel looks a name up, and then asks
 * for its attributes or its extended ones.
 * Promise: it is used once, by the thread to which it was said. Must not: answer a lookup; nor a request that may come
 * without one, as for a directory, or for an open file that others can write.
 */
#ifndef GODWIT_FILES_TOLD_H
#define GODWIT_FILES_TOLD_H

#include "../base/clock.h"
#include "inodes.h"

#define TOLD_NS (10 * NSEC_PER_MSEC) /* about as long as an answer may be on its way */

struct told;

struct told *told_new(void); /* nullptr: out of memory */
void told_keep(struct told *t, pid_t thread, const struct inode *i, const struct wire_file_entry *e);
/* False: it has to be asked for. What was kept before since_ns does not count. */
bool told_take(struct told *t, pid_t thread, const struct inode *i, uint64_t since_ns, struct wire_file_entry *ret);
void told_drop(struct told *t, const struct inode *i);

#endif
