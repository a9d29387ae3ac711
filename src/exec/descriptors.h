/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a command has open besides the streams that its caller sends: a file that both nodes have is opened there.
 * Promise: a file is passed only when it is the same one there; a descriptor that the command needs is there, or the
 * command does not begin. Must not: create, empty or change a file.
 *
 * EXEC_START has a word for each descriptor.
 */
#ifndef GODWIT_EXEC_DESCRIPTORS_H
#define GODWIT_EXEC_DESCRIPTORS_H

#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include "../base/err.h"

#define DESCRIPTORS_MAX 64 /* of one command */
#define DESCRIPTORS_END 256 /* higher ones are not passed on */
#define DESCRIPTOR_WORD (PATH_MAX + 400)
/* Standard input that is a file which only the caller has is sent whole before the command begins, when it has at most
 * so many bytes left: then the command can go back in it. In a larger one it can by descriptor_open_far(). */
#define DESCRIPTORS_CONTENT (16 << 20)

/*
 * Where the command has left a file, its caller is to find it: of standard input EXEC_EXIT says it, of others an
 * EXEC_OFFSET before. A file as 1 or 2 that cannot be opened there stays a stream, as if it were WATCHED.
 */
enum descriptor_kind {
	DESCRIPTOR_PIPE = 'p', /* only 0: what the command reads of it is counted, and told by EXEC_WINDOW */
	DESCRIPTOR_SAME = 's', /* the same as 0, 1 or 2 */
	DESCRIPTOR_FILE = 'f',
	DESCRIPTOR_TURNS = 't', /* only 1 and 2: a FILE in which waiting shells go on writing afterwards */
	DESCRIPTOR_WATCHED = 'w', /* only 1: a file that stays a stream, and which the command must not read */
};

struct descriptor {
	int number;
	enum descriptor_kind kind;
	bool needed; /* without it the command is not to begin */
	int same; /* SAME: as which. FILE: 0, or an earlier one that is the same open file */
	int flags; /* FILE: of open(2), those that last */
	uint64_t offset, mode, dev, ino, rdev, size, mtime_ns, ctime_ns, fs_type;
	char boot[65], path[PATH_MAX]; /* path is empty when it has none */
};

/* Returns true for a device that is the same on every machine: null, zero, full, random, urandom. */
bool descriptor_is_common_device(uint64_t mode, uint64_t rdev);
/* What this process has open there. -errno: nothing that could be a FILE. */
[[nodiscard]] int descriptor_look(struct descriptor *ret, int fd);
[[nodiscard]] int descriptor_print(const struct descriptor *d, char word[static DESCRIPTOR_WORD]); /* -ENAMETOOLONG */
[[nodiscard]] int descriptor_scan(struct descriptor *ret, const char *word); /* -EPROTO */
/* Opens here what was open there, at the same position. -errno with e: it is not here, or not the same.
 * view_of: the caller's node if this process is in a view of it, else nullptr. */
[[nodiscard]] int descriptor_open(const struct descriptor *d, const char *view_of, struct err *e);
/* Opens a regular file of that node for reading, by the files of all nodes (godwit-files), at the same position.
 * -errno: they are not shown here, or it cannot be had there. */
[[nodiscard]] int descriptor_open_far(const struct descriptor *d, const char *node);
/* The rule, pure: is it the same file? */
bool descriptor_same(const struct descriptor *there, const struct descriptor *here);

#endif
