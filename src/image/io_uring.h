/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Rings of io_uring(7) that may travel: the idle ones of libuv, which Node.js and many other programs have from their
 * start. The kernel looks at such a ring only in io_uring_enter(2), for which a guest comes home. So its memory is like
 * shared memory that nobody else has (alone.h, VMA_RING), and the deputy keeps the ring itself.
 * Promise: says so of no ring with a request in flight. Must not: stop or change the process.
 */
#ifndef GODWIT_IMAGE_IO_URING_H
#define GODWIT_IMAGE_IO_URING_H

#include "maps.h"

#define URING_NAME "anon_inode:[io_uring]" /* of its descriptor and its mappings */

enum uring_state {
	URING_NONE, /* the process has mapped none */
	URING_IDLE, /* all that it has may travel */
	URING_BUSY, /* they will, once their requests are done */
	URING_POLLED, /* a thread of the kernel watches one */
	URING_CLOSED, /* the kernel lets no other process read their memory, as up to Linux 6.9 */
	URING_OTHER, /* one is used in another way, or nothing tells how */
};

enum uring_state uring_state_of(pid_t pid, const struct image_maps *m); /* m: its mappings, with flags */

#endif
