/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The content of temporary files, on its way to a host and back. */
#ifndef GODWIT_HOME_TEMPORARY_H
#define GODWIT_HOME_TEMPORARY_H

#include "shepherd.h"

/* Where that of one file goes when it comes back; zero at first. */
struct temporary_return {
	enum {
		TEMPORARY_OWN, /* into the file */
		TEMPORARY_SPARE, /* its disk takes no more: all of it into memory */
		TEMPORARY_DEAD, /* its file system has shut down: nowhere */
		TEMPORARY_FAILED /* a piece is lost */
	} state;
	int spare;
};

/* DIRECT_CONTENT of all of it, and the empty one that ends it. */
int temporary_send(struct shepherd *s, uint32_t id, int fd, uint64_t size) _must_check_;
int temporary_put(int fd, struct temporary_return *t, struct wire_bytes content, uint64_t at) _must_check_;
int temporary_finish(int fd, struct temporary_return *t, const struct stat *st, uint64_t position) _must_check_;
/* If there is a spare, the process is to have it at these descriptors before it makes another call. */
int temporary_replace_soon(struct shepherd *s, struct temporary_return *t, const int *numbers, size_t n) _must_check_;
void temporary_release(struct temporary_return *t);
int temporary_replace(struct deputy *d) _must_check_; /* the deputy stands, and does so */
void temporary_forget(struct shepherd *s); /* in the shepherd of a child */

#endif
