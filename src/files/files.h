/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What godwit-files and the executor that serves it agree on: the questions of FILES_ASK.
 */
#ifndef GODWIT_FILES_FILES_H
#define GODWIT_FILES_FILES_H

#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>
#include "base/hash.h"
#include "../base/clock.h"

/* path: from the root, its last part is not followed; where a file is open, `file` counts instead. An answer to what
 * makes, changes or locks a file has its entry. The entry of a symbolic link comes with data: its target, and the same
 * without each ".." that would climb above the root, both with their NUL. There is none if it may not be read.
 *
 * A question that goes by path may say what the caller takes that to lead to: -ESTALE if it does not. owner is the
 * files_identity() of the file for CHANGE, LINK, MAY, SET, UNSET and LIST, and of its directory for LOOK, MAKE,
 * REMOVE, RENAME and OPEN. size is that of the directory of `other` for RENAME and LINK, and of the file for OPEN. 0:
 * any.
 *
 * For MAKE and OPEN, uid has the bits that the caller's umask has taken from mode: a default ACL overrides it.
 *
 * For LOOK, MAY and OPEN, `at` may be FILES_WATCH. For OPEN, mtime_ns is the ctime of the content that the caller has
 * already, or 0. */
enum files_what {
	FILES_LOOK = 1, /* the entry of path; value: the device of the node's root directory */
	FILES_CHANGE, /* flags: enum files_change; mode, uid, gid, size, atime_ns, mtime_ns */
	FILES_MAKE, /* mode with its kind, at: a device's number, other: where a symbolic link leads to */
	FILES_REMOVE, /* flags: those of unlinkat(2) */
	FILES_RENAME, /* to other; flags: those of renameat2(2) */
	FILES_LINK, /* other becomes a name of path */
	FILES_OPEN, /* as `file`; flags and mode: open(2). to: not 0, the same file as that open one. data: all of a
		       small file that may be kept */
	FILES_CLOSE, /* nothing is answered */
	FILES_READ, /* size bytes from at; fewer: the end. flags: FILES_KEEP_AGAIN */
	FILES_WRITE, /* data to at; flags: FILES_AT_END, FILES_ANSWERED */
	FILES_PAUSE, /* the caller counts on no earlier FILES_RESERVED any more; nothing is answered */
	FILES_SYNC, /* flags 1: as fdatasync(2) */
	FILES_LIST, /* entries behind at of the directory that is open as `file`, or is to be; value 1: there are no
		       more. flags: FILES_TRY_LOCK */
	FILES_SPACE, /* data: struct statvfs as eleven u64 */
	FILES_MAY, /* mode: access(2). size: a files_identity(), whose writes and close are done first */
	FILES_GET, /* data: the extended attribute `other`; -ERANGE above 64 KiB */
	FILES_GET_ALL, /* data: the names of all, each with its NUL */
	FILES_SET, /* other: data; flags: setxattr(2) */
	FILES_UNSET, /* other */
	FILES_LOCK, /* mode: F_RDLCK, F_WRLCK or F_UNLCK from at on, size bytes (0: all), for owner; -EAGAIN: not now.
		       value 1: owner has locks on the file now */
	FILES_LOCK_TEST, /* the same; data: type, start, length and process of what is in the way, as four u64 */
	FILES_UNLOCK, /* owner has closed the file: all of his locks. flags: FILES_BAR_OPENS; value 1: that is done */
	FILES_LOCK_ALL, /* flags: flock(2) */
	FILES_ALLOCATE, /* flags, at, size: fallocate(2) */
	FILES_SEEK, /* flags: SEEK_DATA or SEEK_HOLE from at; value: where */
	FILES_COPY, /* size bytes from at, to the open file `flags` from `to` on: copy_file_range(2) */
	FILES_DROPPED, /* the answer to FILES_WANTED; nothing is answered */
	FILES_TICKET, /* data: struct ticket, by which a guest on that node reads the file itself */
	FILES_CHECK, /* value: a number that changes when the answers with FILES_WATCHED have become void */
	FILES_KILL, /* kill(2) with the pid in flags and the signal in mode */
	FILES_PLACEHOLDER, /* starts one with the pid in flags, unless the file has one; value: its next signal, or 0.
			      FILES_WANTED announces a signal */
	FILES__MAX
};

/* This ioctl on a file of a node asks for FILES_KILL: exec/kills.h. */
struct files_kill {
	int32_t pid, signo;
};
#define FILES_KILL_IOCTL _IOW(0xd7, 0x73, struct files_kill)

/* This one asks for FILES_PLACEHOLDER, and returns the value: exec/placeholders.h. Its caller gets the following signal
 * for each FILES_WANTED, and when the link is lost. Any other process that might have taken over the pid ignores that
 * by default. */
#define FILES_PLACEHOLDER_IOCTL _IOW(0xd7, 0x74, int32_t)
constexpr int FILES_PLACEHOLDER_SIGNAL = SIGURG;

/* Opens a node's root for these ioctls. The flags are those of opendir(), which take no lock. Returns -1 with errno. */
static inline int files_open_root(int root)
{
	return openat(root, ".", O_RDONLY | O_DIRECTORY | O_NONBLOCK | O_CLOEXEC);
}

enum files_change { FILES_MODE = 1, FILES_UID = 2, FILES_GID = 4, FILES_SIZE = 8, FILES_ATIME = 16, FILES_MTIME = 32 };
#define FILES_NOW INT64_MIN /* as atime_ns and mtime_ns: the time there */

#define FILES_TO_EXECUTE 040 /* __FMODE_EXEC, which FUSE leaves among the flags of open(2) */
#define FILES_KEEP_AGAIN 1 /* the caller has dropped the content, and would keep it again: FILES_KEPT */
#define FILES_AT_END 1 /* fcntl(2) can change O_APPEND */
#define FILES_ANSWERED 2 /* the program has been told of success, under FILES_RESERVED */
#define FILES_WATCH 1 /* the caller would keep the answer: recall.h */
#define FILES_TRY_LOCK 1 /* flock(2) the directory that is opened: FILES_LOCKED */
#define FILES_BAR_OPENS 1 /* others wait in open(2) until FILES_CLOSE or FILES_DROPPED */

/* FILES_ANSWER.kept, after opening, reading and writing */
#define FILES_KEPT 1 /* the content may be kept until FILES_WANTED */
#define FILES_SETTLED 2 /* a later change will have another ctime */
#define FILES_RESERVED 4 /* FILES_AHEAD more bytes will fit, behind this write or the end of the file */
#define FILES_LOCKED 8 /* no other process has the lock of the directory, or can get it */
#define FILES_CLAIMED 16 /* an index of wal.h that only this link uses: it may be mapped */
#define FILES_BARRED 32 /* one that others use: it must not be locked */
#define FILES_WATCHED 64 /* after FILES_WATCH, also with an error: the answer holds as long as FILES_CHECK says */

/* Before a node's name in /mfs, this gives the view in which symbolic links are as on that node. It serves as a root.
 */
#define FILES_VERBATIM ".."

/* The running server locks this file in the daemon's directory. Its time of modification is that server's start. */
constexpr char FILES_SERVER_LOCK[] = "files.lock";

#define FILES_AHEAD (4U << 20) /* bytes that are written before the answer has come */
#define FILES_DATA_MAX (1U << 20) /* of one message */
#define FILES_SMALL (64U << 10) /* comes with the answer to FILES_OPEN */
#define FILES_OPEN_MAX (1U << 20) /* numbers of open files */
#define FILES_XATTR_MAX 65536
#define FILES_SILENT_NS \
	(7 * NSEC_PER_SEC) /* then the caller drops what it keeps, before the executor ends its leases */
/* Beyond the patience, as the last ping may be three seconds older than the outage. The holders of locks are killed
 * before the executor can give their locks up. It gives up before the caller does, so that it carries out nothing of
 * which a program has been told that it failed. */
#define FILES_HOLDERS_MORE_NS (3 * NSEC_PER_SEC)
#define FILES_EXECUTOR_MORE_NS (9 * NSEC_PER_SEC)
#define FILES_CALLER_MORE_NS (13 * NSEC_PER_SEC)

/* Returns true for the trees of installed software and its settings, which seldom change. */
static inline bool files_is_system_path(const char *path)
{
	static const char *const trees[] = {"/usr", "/opt",   "/etc",   "/bin", "/sbin",
					    "/lib", "/lib32", "/lib64", "/nix", "/gnu"};
	size_t n = *path ? 1 + strcspn(path + 1, "/") : 0;

	for (size_t i = 0; i < sizeof(trees) / sizeof(*trees); i++)
		if (strlen(trees[i]) == n && !memcmp(path, trees[i], n))
			return true;
	return false;
}

static inline uint64_t files_hash(uint64_t seed, const char *text)
{
	return hash_add_text(HASH_START ^ seed, text);
}

/* The inode number that a file of a node has in /mfs. The roots of all nodes share a device number, and so do all
 * files for a process that does not see the mounts of submounts.h. */
static inline uint64_t files_ino(const char *node, uint64_t dev, uint64_t ino)
{
	return files_hash(dev, node) * 0x9e3779b97f4a7c15ULL + ino;
}

/* Without the time of birth, which overlayfs changes at the first write. Never 0. */
static inline uint64_t files_identity(uint64_t dev, uint64_t ino)
{
	return files_ino("", dev, ino) * 2 + 1;
}

/* A time as it travels. Those before 1677 and after 2262 become the nearest that can. */
static inline int64_t files_ns(int64_t sec, int64_t nsec)
{
	const int64_t most = INT64_MAX / (int64_t)NSEC_PER_SEC - 1;

	return (sec > most ? most : sec < -most ? -most : sec) * (int64_t)NSEC_PER_SEC + nsec;
}

#endif
