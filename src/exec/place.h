/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Is a directory on one node the same as one on another?
 * Promise: a directory of the same name that is not the same is told, with the reason in words; nothing is created or
 * changed to find out. Must not: wait longer than the file system does.
 *
 * Two nodes that are one machine (containers, a sandbox) have one kernel, whose device and inode numbers are exact. Two
 * machines can only share what a network or cluster file system serves, or what one of them exports: at least one end
 * must see such a type. Then inode numbers must be equal, and besides them a time of last change, or an entry.
 */
#ifndef GODWIT_EXEC_PLACE_H
#define GODWIT_EXEC_PLACE_H

#include <limits.h>
#include <stdint.h>
#include "../base/err.h"
#include "../wire/wire.h"

#define PLACE_ENTRIES 16
#define PLACE_NAME_MAX 256

struct place {
	char dir[PATH_MAX];
	char boot[65]; /* boot id of the kernel */
	uint64_t dev, ino, mtime_ns, ctime_ns, fs_type;
	struct {
		char name[PLACE_NAME_MAX + 1];
		uint64_t ino;
	} entries[PLACE_ENTRIES]; /* some of them */
	unsigned n_entries;
};

/* Is that a type of file system (statfs(2)) that several machines can have in common? */
bool place_is_shared_type(uint64_t type);
/* The working directory of this process. -errno with e: it has gone, or its name cannot be found. */
[[nodiscard]] int place_read(struct place *ret, struct err *e);
/* Any directory of that name will do, as the user has said: one without an inode number. -errno with e: no name. */
[[nodiscard]] int place_any(struct place *ret, const char *dir, struct err *e);
/* Makes `want`, of another node, the working directory of this process. -errno with e (reason DIRECTORY): it is not
 * there, or not the same. */
[[nodiscard]] int place_enter(const struct place *want, struct err *e);
/* The rule, pure: 0, or -EXDEV with e. entry: the inode number here of want->entries[i].name, 0: there is none. */
[[nodiscard]] int place_same(const struct place *want, const struct place *here, const uint64_t entry[PLACE_ENTRIES],
			     struct err *e);

/* After place_enter(): is the other node the server of a file system of which this one may cache old names and times?
 */
bool place_is_served_by(const struct place *other);
/* If the working directory is on a file system that machines share: what this node has written there is on the server,
 * also what close(2) does not wait for (mapped memory, and files of which a server has left the care to us). */
void place_written(void);

/* The fields of EXEC_START that mean a place; entries must live until the message is encoded. */
void place_to_wire(const struct place *p, struct wire_exec_start *m, struct wire_place_entry entries[PLACE_ENTRIES]);
[[nodiscard]] int place_from_wire(struct place *ret, const struct wire_exec_start *m); /* -EPROTO */

#endif
