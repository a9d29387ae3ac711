/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A link whose other end is a file: it records frames, and later gives them as often as they are wanted.
 * Promise: the file has only encrypted records, and a damaged one ends the link before any of its bytes is given out.
 * Each is compressed first, as the disk is shared with others.
 */
#include "disk_file.h"
#include "inner.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <zstd.h>

static constexpr size_t RECORD_BYTES = 128 << 10; /* at most, before compression */
static constexpr int LEVEL = -3; /* The process is stopped meanwhile, so speed counts for more than size. */

struct record_head {
	uint64_t bytes; /* that follow */
	struct disk_seal seal;
};

struct recording {
	struct disk_file *file;
	/* This is write_record(). By a pointer, programs without such files cannot reach calls that their filters lack.
	 */
	int (*write)(struct link *l, const uint8_t *p, size_t n);
	ZSTD_CCtx *compressor; /* nullptr from link_replay() on */
	ZSTD_DCtx *expander; /* nullptr until a record is read */
	struct {
		struct record_head head;
		uint8_t body[ZSTD_COMPRESSBOUND(RECORD_BYTES)];
	} record;
};

static int write_record(struct link *l, const uint8_t *p, size_t n)
{
	struct recording *x = l->recording;
	size_t bytes = ZSTD_compressCCtx(x->compressor, x->record.body, sizeof(x->record.body), p, n, LEVEL);
	int r = ZSTD_isError(bytes) ? -ENOMEM
				    : disk_file_seal(x->file, l->sent, x->record.body, bytes, &x->record.head.seal);

	x->record.head.bytes = bytes;
	if (r == 0)
		r = disk_file_write(x->file, l->sent, &x->record, sizeof(x->record.head) + bytes);
	if (r == 0)
		l->sent += sizeof(x->record.head) + bytes;
	return r;
}

int link_new_file(struct link **ret, struct disk_file *file)
{
	_cleanup_free_ struct recording *x = calloc(1, sizeof(*x));
	_cleanup_free_ struct link *l = calloc(1, sizeof(*l));

	if (!l || !x || !(x->compressor = ZSTD_createCCtx()))
		return -ENOMEM;
	x->file = file;
	x->write = write_record;
	l->recording = take_ptr(x);
	l->socket.fd = disk_file_fd(file);
	l->file = LINK_RECORDS;
	l->ready = true;
	l->accept = ~0U;
	buf_init(&l->in, 0);
	buf_init(&l->out, LINK_OUT_MAX);
	*ret = take_ptr(l);
	return 0;
}

void file_release(struct link *l)
{
	disk_file_free(l->recording->file);
	(void)ZSTD_freeCCtx(l->recording->compressor);
	(void)ZSTD_freeDCtx(l->recording->expander);
	free(l->recording);
}

bool link_file_fits(const struct link *l)
{
	return disk_file_fits(l->recording->file);
}

void link_replay(struct link *l)
{
	(void)ZSTD_freeCCtx(take_ptr(l->recording->compressor));
	l->file = LINK_REPLAYS;
	l->received = l->given = 0;
	l->head_known = false;
	buf_release(&l->in);
	buf_release(&l->out);
}

int file_flush(struct link *l, struct err *e)
{
	while (l->file == LINK_RECORDS && l->out.len) {
		size_t n = MIN(l->out.len, RECORD_BYTES);
		int r = l->recording->write(l, buf_head(&l->out), n);

		if (r < 0) {
			err_set(&l->error, r, "its file cannot be written: %s", strerror(-r));
			return link_fail(l, e);
		}
		buf_consume(&l->out, n);
	}
	buf_clear(&l->out);
	return 0;
}

/* Reads the record at that offset into x->record, and decrypts it. */
static int load_record(struct recording *x, uint64_t at)
{
	const struct record_head *head = &x->record.head;
	int r = disk_file_read(x->file, at, &x->record.head, sizeof(*head));

	if (r == 0 && head->bytes > sizeof(x->record.body))
		r = -EBADMSG;
	if (r == 0)
		r = disk_file_read(x->file, at + sizeof(*head), x->record.body, head->bytes);
	return r < 0 ? r : disk_file_unseal(x->file, at, x->record.body, head->bytes, &head->seal);
}

bool link_file_is_intact(const struct link *l)
{
	struct recording *x = l->recording;

	for (uint64_t at = 0; at < l->sent; at += sizeof(x->record.head) + x->record.head.bytes) {
		if (load_record(x, at) < 0)
			return false;
	}
	return true;
}

static int read_record(struct link *l)
{
	struct recording *x = l->recording;
	const struct record_head *head = &x->record.head;
	uint8_t *to = buf_reserve(&l->in, RECORD_BYTES);
	int r = load_record(x, l->received);
	size_t n;

	if (r < 0)
		return r;
	x->expander = x->expander ?: ZSTD_createDCtx();
	if (!to || !x->expander)
		return -ENOMEM;
	n = ZSTD_decompressDCtx(x->expander, to, RECORD_BYTES, x->record.body, head->bytes);
	if (ZSTD_isError(n))
		return -EBADMSG;
	buf_commit(&l->in, n);
	l->received += sizeof(*head) + head->bytes;
	return 0;
}

int file_read(struct link *l, struct err *e)
{
	int r = read_record(l);

	if (r == 0)
		return 1;
	err_set(&l->error, -EIO, "its file cannot be read: %s", r == -EBADMSG ? "it is damaged" : strerror(-r));
	return link_fail(l, e);
}
