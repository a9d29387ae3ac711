/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A link whose other end is a file: it records frames, and later gives them as often as they are wanted. */
#include "inner.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int link_new_file(struct link **ret, int fd)
{
	struct link *l = calloc(1, sizeof(*l));

	if (!l)
		return -ENOMEM;
	l->socket.fd = fd;
	l->file = LINK_RECORDS;
	l->ready = true;
	l->accept = ~0U;
	buf_init(&l->in, 0);
	buf_init(&l->out, LINK_OUT_MAX);
	*ret = l;
	return 0;
}

void link_replay(struct link *l)
{
	l->file = LINK_REPLAYS;
	l->received = l->given = 0;
	l->head_known = false;
	buf_release(&l->in);
	buf_release(&l->out);
}

int file_flush(struct link *l, struct err *e)
{
	while (l->file == LINK_RECORDS && l->out.len) {
		ssize_t n = pwrite(l->socket.fd, buf_head(&l->out), l->out.len, (off_t)l->sent);

		if (n <= 0) {
			int error = n < 0 ? errno : ENOSPC;

			err_set(&l->error, -error, "its file cannot be written: %s", strerror(error));
			return link_fail(l, e);
		}
		l->sent += (uint64_t)n;
		buf_consume(&l->out, (size_t)n);
	}
	buf_clear(&l->out);
	return 0;
}

int file_read(struct link *l, uint8_t *to, size_t most, struct err *e)
{
	ssize_t n = pread(l->socket.fd, to, most, (off_t)l->received);

	if (n <= 0) {
		err_set(&l->error, -EIO, "its file cannot be read: %s", n < 0 ? strerror(errno) : "it ends too early");
		return link_fail(l, e);
	}
	buf_commit(&l->in, (size_t)n);
	l->received += (uint64_t)n;
	return 1;
}
