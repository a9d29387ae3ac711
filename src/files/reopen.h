/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An open() is a lookup and an OPEN, and the name may go to another file between the two. After ESTALE the kernel tries
 * only once more. So this time the other node holds the file open from the lookup on, and the OPEN goes by that.
 * Promise: the caller gets the file that had the name at a moment of its call. Must not: change a file, or hold it for
 * writing; the lookup may belong to a later call of the thread.
 */
#ifndef GODWIT_FILES_REOPEN_H
#define GODWIT_FILES_REOPEN_H

#include <stdint.h>
#include "../wire/wire.h"
#include "mount.h"

struct call;

/* Answers a lookup, and frees the call. */
typedef void (*reopen_fn)(struct call *c, const struct wire_file_entry *e);

void reopen_expect(fuse_req_t req); /* an OPEN that is about to get ESTALE */
/* A lookup has found the regular file e. Calls give with that or with what is held, at once or later; or fails the
 * call. */
void reopen_hold(struct call *c, const struct wire_file_entry *e, reopen_fn give);
uint32_t reopen_held(const struct call *c); /* for an OPEN: the number of the file that is held for it, or 0 */
void reopen_end(fuse_req_t req); /* its thread has opened a file */

#endif
