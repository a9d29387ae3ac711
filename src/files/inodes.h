/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The names of other nodes' files that the kernel has heard of.
 * Promise: a name that leads to another file than before gets another number; a file that has lost its name is known as
 * long as the kernel knows it. Must not: believe a name without asking; that is done by who uses it.
 */
#ifndef GODWIT_FILES_INODES_H
#define GODWIT_FILES_INODES_H

#include <limits.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include "../base/cleanup.h"
#include "../wire/wire.h"

/* So long the kernel believes that a name is a directory. What is asked for in it is asked for by its whole path, so
 * that each user's rights count; if that leads to another directory, ESTALE has the kernel look again. But it does not
 * ask before it refuses to write to one. */
#define DIR_SECONDS 0.25

struct file;
struct mount;

struct inode {
	struct inode *next; /* of the same hash */
	struct inode *parent; /* nullptr: the root of a node, or it has lost its name */
	char *name;
	char *target; /* of a symbolic link, as the kernel is told it; nullptr if it may not be read */
	const char *node;
	struct mount *mount; /* the connection by which the kernel knows it */
	uint64_t dev, ino, born_ns; /* of the file there */
	uint64_t serial; /* no other one has had it */
	uint64_t lookups; /* of the kernel */
	uint64_t looked_ns; /* the last of them */
	uint32_t children; /* that have it as parent */
	bool top; /* the root of a node */
	bool verbatim; /* it lies in the view of FILES_VERBATIM */
	bool directory;
	bool mount_point; /* submounts.h */
	bool shared_memory; /* a remote command has created it in /dev/shm, and its processes may map it */
	bool made_here; /* a process of this node has created it as a named pipe */
	bool was_open;
	bool kept; /* the kernel may have content of it, of the times below */
	uint64_t version, cached_version; /* count changes of those times; of which the kernel's pages are */
	uint64_t kept_size;
	int64_t kept_mtime_ns, kept_ctime_ns;
	uint64_t lent_size; /* as the kernel was told last */
	int64_t lent_ctime_ns;
	bool lent_anew; /* with another size, which the kernel takes only when who has asked runs again */
	pid_t refused; /* the thread that has last got ESTALE from opening it */
	bool locked; /* somebody here has had a lock on it */
	struct dir_lock *dir_lock; /* or nullptr */
	struct file *files; /* through which it is open */
};

struct inodes {
	struct inode **hash;
	size_t size, n; /* size: a power of two */
	size_t most; /* of n, since memory was last given back */
	uint64_t serial; /* the last one */
};

/* The inode of that name, for the file that the entry describes; the kernel is told of it once more. nullptr: no
 * memory.
 */
struct inode *inode_look(struct inodes *all, struct inode *parent, const char *name, const struct wire_file_entry *e);
struct inode *inode_find(const struct inodes *all, const struct inode *parent, const char *name); /* nullptr: none */
/* The root of a node. node stays the caller's, and must stay. */
struct inode *inode_top(struct inodes *all, struct mount *mount, const char *node, bool verbatim);
void inode_forget(struct inodes *all, struct inode *i, uint64_t lookups);
/* It may be freed if nothing holds it: its last file was closed. */
void inode_loose(struct inodes *all, struct inode *i);

/* A name has gone, or leads elsewhere now; exchange: both exist afterwards. The kernel knows the parents. */
void inode_unname(struct inodes *all, const struct inode *parent, const char *name);
[[nodiscard]] int inode_rename(struct inodes *all, struct inode *parent, const char *name, struct inode *new_parent,
			       const char *new_name, bool exchange);

/* Its path on its node, with name behind it unless that is nullptr. 0, ENAMETOOLONG, or ESTALE: it has lost its name.
 */
[[nodiscard]] int inode_path(const struct inode *i, const char *name, char ret[static PATH_MAX + 1]);

uint64_t inode_identity(const struct inode *i); /* for a question by its path: files.h */
/* The same for a question about a name in it. 0 while the kernel may have come here by a path that is right. */
uint64_t inode_identity_as_parent(const struct inode *dir);
bool inode_is(const struct inode *i, const struct wire_file_entry *e);

#endif
