/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Digests of system files; see twin.h.
 *
 * A file is read under a read lease, so nobody has it open or mapped for writing then. Whoever writes it later has to
 * open it, and these file systems set its ctime before a byte changes. So device, inode, size and ctime name its bytes,
 * provided that the ctime is too old to be given once more.
 *
 * The table is a file of rows. A row that two helpers have written at once fails its check, and is worked out anew. A
 * lock only keeps the helpers of a burst from all reading the same file.
 */
#include "twin.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <linux/openat2.h>
#include <openssl/evp.h>
#include <poll.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include "base/hash.h"
#include "../base/clock.h"

#define USR "/usr/"
#define OPT "/opt/"
#define PIECE (128 << 10)
#define CACHE_LINE 64
#define SETTLED_SECONDS 3 /* from now, or ahead of a clock that is behind; some file systems keep whole seconds */
#define TURN_NS (2 * NSEC_PER_SEC) /* for another helper to read a file; a link is taken for broken after six */
#define LOOK_MS 2
#define SETS 8192
#define WAYS 4

struct row {
	struct name {
		uint64_t dev, ino, size, changed_s, changed_ns;
	} name;
	uint8_t digest[TWIN_DIGEST];
	uint64_t check;
};

static uint64_t mix(const void *bytes, size_t n)
{
	uint64_t h = hash_add_bytes(HASH_START, bytes, n);

	return h ^ h >> 32;
}

static struct name name_of(const struct stat *st)
{
	return (struct name){st->st_dev, st->st_ino, (uint64_t)st->st_size, (uint64_t)st->st_ctim.tv_sec,
			     (uint64_t)st->st_ctim.tv_nsec};
}

bool twin_unchanged(int fd, const struct stat *st)
{
	struct name was = name_of(st), is;
	struct stat now;

	if (fstat(fd, &now) < 0)
		return false;
	is = name_of(&now);
	return !memcmp(&was, &is, sizeof(is));
}

static bool is_below(const char *path, const char *tree)
{
	return strncmp(path, tree, strlen(tree)) == 0;
}

const char *twin_name(const char *path)
{
	return is_below(path, USR) ? path + strlen(USR) : is_below(path, OPT) ? path : nullptr;
}

/* No mount is entered but that of /usr: /opt often comes from a server, which may not answer. */
int twin_find(const char *name)
{
	struct open_how how = {.flags = O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY | O_NOATIME,
			       .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV};
	bool opt = is_below(name, OPT);
	_cleanup_close_ int tree = open(opt ? "/" : USR, O_PATH | O_CLOEXEC);
	long fd;

	if (opt && strstr(name, "/../"))
		return -EXDEV;
	fd = tree < 0 ? -1 : syscall(SYS_openat2, tree, name + opt, &how, sizeof(how));
	return fd < 0 ? -errno : (int)fd;
}

int twin_table(const char *run_dir)
{
	_cleanup_close_ int fd = -1;
	char path[300];
	struct stat st;

	(void)snprintf(path, sizeof(path), "%s/digests", run_dir);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600);
	if (fd < 0 || fstat(fd, &st) < 0)
		return -errno;
	/* The daemon's user may write into that directory. */
	if (!S_ISREG(st.st_mode) || st.st_uid != 0 || (st.st_mode & 077) || st.st_nlink != 1)
		return -EPERM;
	return take_fd(&fd);
}

/* conda lets the group write. With an ACL, that bit may stand for anybody. */
static bool only_root_writes(int fd, const struct stat *st)
{
	if (st->st_uid != 0 || (st->st_mode & S_IWOTH))
		return false;
	return !(st->st_mode & S_IWGRP) ||
	       (st->st_gid == 0 && fgetxattr(fd, "system.posix_acl_access", nullptr, 0) < 0 && errno == ENODATA);
}

static bool is_systems(int fd, const struct stat *st)
{
	/* Not overlayfs, which gives a lease beside a writable mapping; nor tmpfs, where such a one sets no time; nor
	 * images that are only read, which may all have the same times. */
	static const unsigned long types[] = {EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC, BTRFS_SUPER_MAGIC};
	struct statfs fs;

	if (!S_ISREG(st->st_mode) || !(st->st_mode & S_IROTH) || !only_root_writes(fd, st) ||
	    st->st_size > TWIN_MAPPED_MOST || fstatfs(fd, &fs) < 0)
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(types); i++) {
		if ((unsigned long)fs.f_type == types[i])
			return true;
	}
	return false;
}

static int hash_file(int fd, uint8_t ret[static TWIN_DIGEST])
{
	_cleanup_free_ uint8_t *piece = aligned_alloc(CACHE_LINE, PIECE); /* see buf_copy() */
	EVP_MD_CTX *md = EVP_MD_CTX_new();
	bool ok = piece && md && EVP_DigestInit_ex(md, EVP_sha256(), nullptr) == 1;
	ssize_t n = 1;

	for (off_t at = 0; ok && n > 0; at += n) {
		n = pread(fd, piece, PIECE, at);
		ok = n >= 0 && at <= TWIN_MAPPED_MOST && EVP_DigestUpdate(md, piece, (size_t)n) == 1;
	}
	ok = ok && EVP_DigestFinal_ex(md, ret, nullptr) == 1;
	EVP_MD_CTX_free(md);
	return ok ? 0 : -EIO;
}

/* A lease belongs to the open file, and the caller may have one of its own. */
static int open_again(int fd)
{
	int flags = fcntl(fd, F_GETFL);
	char path[40];

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	return flags < 0 ? -1 : open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | (flags & O_NOATIME));
}

/* The lease ends at once, as it would refuse writers that do not wait. Its signal is one that is ignored. */
static bool has_no_writer(int fd)
{
	return fcntl(fd, F_SETSIG, SIGURG) == 0 && fcntl(fd, F_SETLEASE, F_RDLCK) == 0 &&
	       fcntl(fd, F_SETLEASE, F_UNLCK) == 0;
}

static int hash_settled(int file, const struct stat *st, uint8_t ret[static TWIN_DIGEST])
{
	_cleanup_close_ int fd = open_again(file);
	int r;

	if (fd < 0 || llabs(time(nullptr) - st->st_ctim.tv_sec) < SETTLED_SECONDS || !has_no_writer(fd))
		return -EAGAIN;
	r = hash_file(fd, ret);
	if (r == 0 && (!has_no_writer(fd) || !twin_unchanged(fd, st)))
		r = -EAGAIN;
	return r;
}

static off_t set_of(const struct name *name)
{
	return (off_t)(mix(name, sizeof(*name)) % SETS * WAYS * sizeof(struct row));
}

/* 1: row has its digest now. 0: the table has none, and *ret_at is the place for it. */
static int look_up(int table, struct row *row, off_t *ret_at)
{
	size_t way = mix(&row->name, sizeof(row->name)) / SETS % WAYS;
	struct row set[WAYS] = {0};

	if (pread(table, set, sizeof(set), set_of(&row->name)) < 0)
		return -errno;
	for (size_t i = 0; i < WAYS; i++) {
		if (set[i].check != mix(&set[i], offsetof(struct row, check))) {
			way = i;
		} else if (!memcmp(&set[i].name, &row->name, sizeof(row->name))) {
			*row = set[i];
			return 1;
		}
	}
	*ret_at = set_of(&row->name) + (off_t)(way * sizeof(*row));
	return 0;
}

/* The lock is the process's, as helpers that have forked share the open file. */
static int lock_set(int table, const struct name *name, short type)
{
	struct flock byte = {.l_type = type, .l_whence = SEEK_SET, .l_start = set_of(name), .l_len = 1};

	return fcntl(table, F_SETLK, &byte) < 0 ? -errno : 0;
}

/* Whoever reads the file may have been stopped, so we go on without the lock in the end. */
static void await_turn(int table, const struct name *name)
{
	uint64_t deadline = clock_mono_ns() + TURN_NS;

	while (lock_set(table, name, F_WRLCK) == -EAGAIN && clock_mono_ns() < deadline)
		(void)poll(nullptr, 0, LOOK_MS);
}

static int work_out(int table, int fd, const struct stat *st, struct row *row)
{
	off_t at = 0;
	int r = look_up(table, row, &at);

	if (r == 0)
		r = hash_settled(fd, st, row->digest);
	if (r != 0)
		return r;
	row->check = mix(row, offsetof(struct row, check));
	(void)!pwrite(table, row, sizeof(*row), at); /* else the next one reads it again */
	return 1;
}

int twin_digest(int table, int fd, const struct stat *st, off_t most, uint8_t ret[static TWIN_DIGEST])
{
	struct row row = {.name = name_of(st)};
	off_t at;
	int r = is_systems(fd, st) ? look_up(table, &row, &at) : -ENOTSUP;

	if (r == 0 && st->st_size > most)
		return -EFBIG;
	if (r == 0) {
		await_turn(table, &row.name);
		r = work_out(table, fd, st, &row);
		(void)lock_set(table, &row.name, F_UNLCK);
	}
	if (r < 0)
		return r;
	memcpy(ret, row.digest, TWIN_DIGEST);
	return 0;
}
