/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The content of temporary files, on its way to a host and back. */
#ifndef GODWIT_HOME_TEMPORARY_H
#define GODWIT_HOME_TEMPORARY_H

#include "home/core/shepherd.h"

/* Where that of one file goes when it comes back; zero at first. */
struct temporary_return {
	enum {
		TEMPORARY_OWN, /* into the file */
		TEMPORARY_SPARE, /* its disk takes no more: all of it into memory */
		TEMPORARY_DEAD, /* its file system has shut down: nowhere */
	} state;
	int spare;
};

/* DIRECT_CONTENT of all of it, and the empty one that ends it. */
[[nodiscard]] int temporary_send(struct shepherd *s, uint32_t id, int fd, uint64_t size);
/* If a piece of the file is lost, so is the process, and these fail: core/fate.h. */
[[nodiscard]] int temporary_put(struct shepherd *s, int fd, struct temporary_return *t, struct wire_bytes content,
				uint64_t at);
[[nodiscard]] int temporary_finish(struct shepherd *s, int fd, struct temporary_return *t, const struct stat *st,
				   uint64_t position);
/* If there is a spare, the process is to have it at these descriptors before it makes another call. */
[[nodiscard]] int temporary_replace_soon(struct shepherd *s, struct temporary_return *t, const int *numbers, size_t n);
[[nodiscard]] int temporary_replace(struct deputy *d); /* The stopped deputy installs the spares. */

void temporary_release(struct temporary_return *t);
void temporary_forget(struct shepherd *s); /* in the shepherd of a child */

#endif
