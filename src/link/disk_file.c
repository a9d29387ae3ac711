/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See disk_file.h. Pieces are encrypted with AES-256-GCM, under a random key for each file and a counter as the nonce.
 * Promise: the files stay within their share of the disk and of the user's quota, however many grow at once, and leave
 * DIRECT_ROOM free. Must not: write the key anywhere, or depend on godwitd.
 *
 * Each file announces its size before it grows, as a read lock on its directory with one byte for each MiB. The range
 * begins at an offset that follows from its owner and its inode. So anybody can add up the sizes without a master, and
 * an entry ends with its process.
 */
#include "disk_file.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "../base/file.h"
#include "../base/quota.h"
#include "../wire/direct.h"
#include "../wire/reasons.h"

static constexpr uint64_t MIB = 1 << 20;
static constexpr uint64_t STEP_MAX = 64 * MIB; /* by which a reservation grows */
/* After so many bytes the disk begins: dirty pages cannot be reclaimed, and home may be short of memory. */
static constexpr uint64_t WRITE_BYTES = 8 * MIB;
/* The lengths of the lock ranges of one file, of one user, and of all users. */
static constexpr int64_t FILE_RANGE = INT64_C(1) << 24;
static constexpr int64_t USER_RANGE = INT64_C(1) << 48;
static constexpr int64_t ALL_RANGE = INT64_C(1) << 62;

struct disk_file {
	int fd;
	int directory; /* -1: it cannot be read, so the file counts alone */
	enum disk_share share;
	int64_t lock_start;
	uint64_t size, reserved, unflushed; /* bytes */
	uint64_t others, counted_free; /* the other files' bytes, and the disk's free bytes when they were added up */
	EVP_CIPHER_CTX *cipher; /* has the key */
	uint64_t nonce; /* the last one that was used */
};

/* ---- space ----------------------------------------------------------------------------------------------------- */

/* Returns the bytes that other files have announced in a range. F_OFD_GETLK finds any one lock, not the first. */
static uint64_t add_up(int directory, int64_t start, int64_t end)
{
	uint64_t bytes = 0;

	while (start < end) {
		struct flock l = {.l_type = F_WRLCK, .l_start = start, .l_len = end - start};

		if (fcntl(directory, F_OFD_GETLK, &l) < 0 || l.l_type == F_UNLCK || l.l_len <= 0 ||
		    l.l_len > FILE_RANGE || l.l_start >= ALL_RANGE)
			break;
		bytes += (uint64_t)l.l_len * MIB + add_up(directory, start, l.l_start);
		start = l.l_start + l.l_len;
	}
	return bytes;
}

static void announce(struct disk_file *f, uint64_t bytes)
{
	int64_t length = (int64_t)MIN(howmany(MAX(bytes, 1), MIB), (uint64_t)FILE_RANGE - 1);
	struct flock held = {.l_type = F_RDLCK, .l_start = f->lock_start, .l_len = length},
		     rest = {.l_type = F_UNLCK, .l_start = f->lock_start + length};

	f->reserved = (uint64_t)length * MIB;
	(void)fcntl(f->directory, F_OFD_SETLK, &held);
	(void)fcntl(f->directory, F_OFD_SETLK, &rest);
}

static bool is_within_share(const struct disk_file *f, uint64_t taken, uint64_t unwritten, uint64_t free_now)
{
	return free_now >= unwritten + DIRECT_ROOM && taken <= (free_now - unwritten) / (f->share - 1);
}

bool disk_file_fits(struct disk_file *f)
{
	uint64_t unwritten = f->reserved - MIN(f->reserved, f->size), quota = quota_left(f->fd), free_now;
	int64_t user = f->lock_start - f->lock_start % USER_RANGE;
	struct statfs fs;

	if (!direct_has_room(f->fd, unwritten) || fstatfs(f->fd, &fs) < 0)
		return false;
	free_now = fs.f_bavail * (uint64_t)fs.f_bsize;
	/* The sum costs a call for each file, and cannot have changed much unless the free space has. */
	if (MAX(free_now, f->counted_free) - MIN(free_now, f->counted_free) > free_now / 128) {
		f->others = add_up(f->directory, 0, ALL_RANGE);
		f->counted_free = free_now;
	}
	if (!is_within_share(f, f->others + f->reserved, unwritten, free_now))
		return false;
	return quota == QUOTA_NONE ||
	       is_within_share(f, add_up(f->directory, user, user + USER_RANGE) + f->reserved, unwritten, quota);
}

/* The announcement comes first, so that of two files that grow at once, at least one sees the other. */
static bool reserve(struct disk_file *f, uint64_t bytes)
{
	uint64_t before = f->reserved;

	announce(f, bytes);
	f->counted_free = 0;
	if (disk_file_fits(f))
		return true;
	announce(f, before);
	return false;
}

/* ---- the file -------------------------------------------------------------------------------------------------- */

void disk_file_free(struct disk_file *f)
{
	if (!f)
		return;
	cleanup_closep(&f->fd);
	cleanup_closep(&f->directory);
	EVP_CIPHER_CTX_free(f->cipher);
	free(f);
}

static bool make_key(struct disk_file *f)
{
	uint8_t key[32];
	bool made;

	f->cipher = EVP_CIPHER_CTX_new();
	made = f->cipher && getrandom(key, sizeof(key), 0) == sizeof(key) &&
	       EVP_CipherInit_ex(f->cipher, EVP_aes_256_gcm(), nullptr, key, nullptr, 1) == 1;
	OPENSSL_cleanse(key, sizeof(key));
	return made;
}

static int open_in(struct disk_file *f, const char *directory, uint64_t bytes, struct err *e)
{
	struct stat st;

	f->fd = open(directory, O_TMPFILE | O_EXCL | O_RDWR | O_CLOEXEC, 0600);
	if (f->fd < 0 || fstat(f->fd, &st) < 0)
		return err_reason(e, REASON_NO_DISK, -errno, "no file can be made in %s: %s", directory,
				  strerror(errno));
	if (file_is_in_memory(f->fd))
		return err_reason(e, REASON_NO_DISK, -ENOSPC, "%s is in memory, not on a disk", directory);
	if (!make_key(f))
		return err_reason(e, REASON_NO_DISK, -ENOMEM, "no key can be made for a file in %s", directory);
	f->directory = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	f->lock_start = (int64_t)(st.st_uid % (ALL_RANGE / USER_RANGE)) * USER_RANGE +
			(int64_t)(st.st_ino % (USER_RANGE / FILE_RANGE)) * FILE_RANGE;
	if (!reserve(f, bytes))
		return err_reason(e, REASON_NO_DISK, -ENOSPC,
				  "%s, or the user's quota there, has too little free space for %llu MiB, as Godwit "
				  "takes at most %s of it; free some, or change `[node] checkpoint-directory`",
				  directory, (unsigned long long)howmany(MAX(bytes, 1), MIB),
				  f->share == DISK_TENTH ? "a tenth" : "half");
	announce(f, 0); /* Compression may leave much less than `bytes`. */
	return 0;
}

int disk_file_create(struct disk_file **ret, const char *directory, enum disk_share share, uint64_t bytes,
		     struct err *e)
{
	struct disk_file *f = malloc(sizeof(*f));
	int r;

	if (!f)
		return err_reason(e, REASON_NO_DISK, -ENOMEM, "out of memory");
	*f = (struct disk_file){.fd = -1, .directory = -1, .share = share};
	r = open_in(f, directory, bytes, e);
	if (r < 0)
		disk_file_free(f);
	else
		*ret = f;
	return r;
}

int disk_file_fd(const struct disk_file *f)
{
	return f->fd;
}

int disk_file_write(struct disk_file *f, uint64_t at, const void *p, size_t n)
{
	uint64_t end = at + n;
	int r;

	if (end > f->reserved && !reserve(f, end + MIN(end / 16, STEP_MAX)))
		return -ENOSPC;
	r = direct_put(f->fd, p, n, at);
	if (r < 0)
		return r;
	f->size = MAX(f->size, end);
	f->unflushed += n;
	if (f->unflushed >= WRITE_BYTES) {
		(void)sync_file_range(f->fd, 0, 0, SYNC_FILE_RANGE_WRITE);
		f->unflushed = 0;
	}
	return 0;
}

int disk_file_read(const struct disk_file *f, uint64_t at, void *p, size_t n)
{
	ssize_t got = pread(f->fd, p, n, (off_t)at);

	return got < 0 ? -errno : (size_t)got == n ? 0 : -EIO;
}

int disk_file_truncate(struct disk_file *f, uint64_t size)
{
	if (ftruncate(f->fd, (off_t)size) < 0)
		return -errno;
	f->size = size;
	announce(f, size);
	return 0;
}

/* ---- encryption ------------------------------------------------------------------------------------------------ */

/* The offset is authenticated too, so that a piece is valid in one place only. */
static bool transform(struct disk_file *f, bool encrypts, uint64_t nonce, uint64_t at, uint8_t *p, size_t n)
{
	uint8_t iv[12] = {0};
	int done;

	memcpy(iv, &nonce, sizeof(nonce));
	return n <= INT_MAX && EVP_CipherInit_ex(f->cipher, nullptr, nullptr, nullptr, iv, encrypts) == 1 &&
	       EVP_CipherUpdate(f->cipher, nullptr, &done, (const uint8_t *)&at, sizeof(at)) == 1 &&
	       EVP_CipherUpdate(f->cipher, p, &done, p, (int)n) == 1;
}

int disk_file_seal(struct disk_file *f, uint64_t at, uint8_t *p, size_t n, struct disk_seal *ret)
{
	int done;

	ret->nonce = ++f->nonce;
	if (!transform(f, true, ret->nonce, at, p, n) || EVP_CipherFinal_ex(f->cipher, p + n, &done) != 1)
		return -EIO;
	return EVP_CIPHER_CTX_ctrl(f->cipher, EVP_CTRL_AEAD_GET_TAG, sizeof(ret->tag), ret->tag) == 1 ? 0 : -EIO;
}

int disk_file_unseal(struct disk_file *f, uint64_t at, uint8_t *p, size_t n, const struct disk_seal *seal)
{
	struct disk_seal copy = *seal; /* OpenSSL takes no const pointer. */
	int done;

	if (!transform(f, false, copy.nonce, at, p, n) ||
	    EVP_CIPHER_CTX_ctrl(f->cipher, EVP_CTRL_AEAD_SET_TAG, sizeof(copy.tag), copy.tag) != 1)
		return -EIO;
	return EVP_CipherFinal_ex(f->cipher, p + n, &done) == 1 ? 0 : -EBADMSG;
}
