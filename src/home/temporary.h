/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The content of temporary files, on its way to a host and back. */
#ifndef GODWIT_HOME_TEMPORARY_H
#define GODWIT_HOME_TEMPORARY_H

#include "shepherd.h"

/* DIRECT_CONTENT of all of it, and the empty one that ends it. */
int temporary_send(struct shepherd *s, uint32_t id, int fd, uint64_t size) _must_check_;
/* What comes back goes into the file, or, from the moment when its disk takes no more, all of it into *spare: memory,
 * -1 at first, which becomes the caller's. */
int temporary_put(int fd, int *spare, struct wire_bytes content, uint64_t at) _must_check_;
int temporary_finish(int fd, int *spare, const struct stat *st) _must_check_;
/* The process is to have the spare at these descriptors before it makes another call. Takes the spare. */
int temporary_replace_soon(struct shepherd *s, int spare, const int *numbers, size_t n) _must_check_;
int temporary_replace(struct deputy *d) _must_check_; /* the deputy stands, and does so */
void temporary_forget(struct shepherd *s); /* in the shepherd of a child */

#endif
