/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Has the kernel forget what it keeps of a file's content.
 * Promise: by threads of its own, for the kernel waits until pages that are being read have come, and those the loop
 * brings. A file whose pages do not come holds up no other. Must not: touch anything of the loop's.
 */
#ifndef GODWIT_FILES_NOTICE_H
#define GODWIT_FILES_NOTICE_H

#include "../base/loop.h"
#include "inodes.h"
#include "mount.h"

struct notices;

typedef void (*notice_fn)(void *arg); /* is called by the loop */

[[nodiscard]] int notices_new(struct notices **ret, struct loop *loop);
/* len 0: to the end. */
void notice_content(struct notices *n, const struct inode *i, off_t at, off_t len);
/* Calls done when the kernel has forgotten what it was told to of that file so far; that may be at once. */
void notices_then(struct notices *n, fuse_ino_t ino, notice_fn done, void *arg);

#endif
