/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A file for the memory of a process: a checkpoint, a frozen image or spilled pages. It is the user's and has no name.
 * Its key exists only in this struct, so nothing on the disk can be read once the file is freed.
 */
#ifndef GODWIT_LINK_DISK_FILE_H
#define GODWIT_LINK_DISK_FILE_H

#include <stddef.h>
#include <stdint.h>

#include "../base/cleanup.h"
#include "../base/err.h"

/* All such files of a directory together take at most this part of the space that would be free without them. */
enum disk_share {
	DISK_TENTH = 10, /* for a file that the process can do without */
	DISK_HALF = 2,
};

/* Authenticates one encrypted piece. */
struct disk_seal {
	uint64_t nonce; /* never 0 */
	uint8_t tag[16];
};

struct disk_file;

/* Creates one in that directory, if `bytes` would fit into the share. The errors have REASON_NO_DISK. */
[[nodiscard]] int disk_file_create(struct disk_file **ret, const char *directory, enum disk_share share, uint64_t bytes,
				   struct err *e);
void disk_file_free(struct disk_file *f); /* It may be nullptr. */
int disk_file_fd(const struct disk_file *f); /* The file keeps the descriptor. */
bool disk_file_fits(struct disk_file *f); /* Returns false if the disk has since become too tight for the file. */

/* Encrypts or decrypts in place the piece that belongs at offset `at`. -EBADMSG: it is not what was sealed there. */
[[nodiscard]] int disk_file_seal(struct disk_file *f, uint64_t at, uint8_t *p, size_t n, struct disk_seal *ret);
[[nodiscard]] int disk_file_unseal(struct disk_file *f, uint64_t at, uint8_t *p, size_t n,
				   const struct disk_seal *seal);

/* These transfer all bytes as they are, or return -errno. A write beyond the share gives -ENOSPC. */
[[nodiscard]] int disk_file_write(struct disk_file *f, uint64_t at, const void *p, size_t n);
[[nodiscard]] int disk_file_read(const struct disk_file *f, uint64_t at, void *p, size_t n);
[[nodiscard]] int disk_file_truncate(struct disk_file *f, uint64_t size);

#endif
