/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The files that the tries of one `godwit run --retry` have written, as godwit-watcher knows them.
 * Promise: a try may write to a file that an earlier one may have extended only if it empties the file first.
 * Must not: make a system call.
 */
#ifndef GODWIT_LAUNCH_WRITTEN_H
#define GODWIT_LAUNCH_WRITTEN_H

#include <stdint.h>
#include <sys/types.h>

struct file_identity {
	uint64_t device, inode;
	uint64_t generation; /* This tells apart files that have had the same inode, or is 0. */
};

struct written {
	unsigned try; /* The present try has this number, which the owner raises. */
	size_t count;
	void *tree;
};

enum written_verdict {
	WRITTEN_PASSES,
	WRITTEN_APPENDS, /* This is the try's first append to a file that it is not known to have emptied. */
	WRITTEN_REPEATS, /* The open must be refused. */
	WRITTEN_NO_MEMORY,
};

/* The try is about to open a file of that size for writing, with these flags of open(2). */
enum written_verdict written_note_open(struct written *all, const struct file_identity *id, off_t size, int flags);
/* The try may have written a file that it has opened unseen. Returns WRITTEN_PASSES or WRITTEN_NO_MEMORY. */
enum written_verdict written_note_unseen(struct written *all, const struct file_identity *id, off_t size);
void written_release(struct written *all);

#endif
