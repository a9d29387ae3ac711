/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Direct files: what shepherd, agent and opener agree on. Is a file on one node the same as one on another?
 * Promise: two files of one name that are not the same are told apart. Must not: go by fsid or file handles, which
 * FUSE makes equal for different files. The opener compares the mount's source, the inode, the size and the times.
 *
 *   deputy opens --> shepherd ---LOAN_GRANT---> agent --DIRECT_OPEN--> opener, which is the user on the host
 *                                                 `<------ the file ------'
 */
#ifndef GODWIT_WIRE_DIRECT_H
#define GODWIT_WIRE_DIRECT_H

#include <stdint.h>
#include <sys/types.h>
#include "../base/err.h"

#define DIRECT_FILES 64 /* of one process */
#define DIRECT_BOOT 36 /* characters of a kernel's boot id */
#define DIRECT_PIECE (256U << 10) /* DIRECT_CONTENT */
#define DIRECT_ROOM (256ULL << 20) /* stays free on a disk whose writes a host answers: ten times what sockets hold */
#define DIRECT_JUMP (64U << 10) /* XFS takes so much for a write beyond the end, however short it is */
#define DIRECT_TEMPORARY_DIR "/var/tmp" /* of a host; on a disk, where /tmp may be memory: file-hierarchy(7) */
/* Bytes of them that a host keeps for a guest: they travel while it stands. */
#define DIRECT_TEMPORARY_MOST (512ULL << 20)

enum direct_kind {
	DIRECT_NONE,
	DIRECT_LOCAL, /* on a disk of the kernel that both nodes run on */
	DIRECT_COHERENT, /* each node sees at once what another has written */
	DIRECT_LOOSE, /* only when that has flushed it, and the file is opened anew: NFS */
	DIRECT_TEMPORARY, /* it has no name, and the host has its content */
	DIRECT_KIND__MAX
};

struct direct_id {
	uint64_t type, dev, ino, size; /* type: statfs(2) */
	int64_t changed[2], born[2]; /* s and ns; born: 0 where the file system does not tell */
	char source[256]; /* of the mount; of a local file, the boot id */
};

enum direct_kind direct_kind_of(uint64_t type); /* of files that have a name there */
bool direct_may_write(uint64_t type); /* else only files that are open for reading are direct there */
[[nodiscard]] int direct_boot(char ret[DIRECT_BOOT + 1]);
/* Of a regular file on a mount of process `pid`, as its server knows it now. -errno */
[[nodiscard]] int direct_id_read(struct direct_id *ret, int fd, pid_t pid);
bool direct_id_same(const struct direct_id *a, const struct direct_id *b);
bool direct_has_room(int fd, uint64_t bytes); /* besides DIRECT_ROOM */
[[nodiscard]] int direct_put(int fd, const void *p, size_t n, uint64_t at); /* all of it, or -errno */

#endif
