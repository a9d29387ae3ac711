/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Calls that say how much they have done, and that a stop can end before all is: what is left of them.
 * Promise: the rest is asked for by calls of the same effect, which never touch other memory than the first one.
 * Must not: know whether somebody else had a reason to end the call.
 */
#include <errno.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <fcntl.h>

#include "segment.h"

#define IOV_SIZE 16
/* Offsets in struct msghdr. */
enum { MSG_IOV = 16, MSG_IOVLEN = 24, MSG_CONTROL = 32 };
#define NONE (-1)

enum what { BYTES, VECTOR, MESSAGE, COPY }; /* what buf points to; COPY: the kernel moves on by itself */

static const struct row {
	uint16_t nr, piece; /* the call, and the one that does the rest, or a piece of it */
	uint8_t what, on; /* enum sysc_on */
	int8_t buf, len, flags; /* arguments */
	uint32_t more; /* flags of the rest */
} rows[] = {
    {SYS_write, SYS_write, BYTES, SYSC_ON_STREAM, 1, 2, NONE, 0},
    {SYS_writev, SYS_write, VECTOR, SYSC_ON_STREAM, 1, 2, NONE, 0},
    /* SIGPIPE is for who has sent nothing: net/ipv4/tcp.c, net/unix/af_unix.c. */
    {SYS_sendto, SYS_sendto, BYTES, SYSC_ON_STREAM, 1, 2, 3, MSG_NOSIGNAL},
    {SYS_sendmsg, SYS_sendto, MESSAGE, SYSC_ON_STREAM, 1, 2, 2, MSG_NOSIGNAL},
    {SYS_recvfrom, SYS_recvfrom, BYTES, SYSC_ON_SOCKET, 1, 2, 3, 0},
    {SYS_recvmsg, SYS_recvfrom, MESSAGE, SYSC_ON_SOCKET, 1, 2, 2, 0},
    /* Each gives as much as is asked for, drivers/char/mem.c, random.c. */
    {SYS_read, SYS_read, BYTES, SYSC_ON_SOURCE, 1, 2, NONE, 0},
    {SYS_readv, SYS_read, VECTOR, SYSC_ON_SOURCE, 1, 2, NONE, 0},
    {SYS_sendfile, SYS_sendfile, COPY, SYSC_ON_ANY, NONE, 3, NONE, 0},
    {SYS_copy_file_range, SYS_copy_file_range, COPY, SYSC_ON_ANY, NONE, 4, NONE, 0},
    /* What a pipe has is enough for it. */
    {SYS_splice, SYS_splice, COPY, SYSC_ON_ANY, NONE, 4, 5, SPLICE_F_NONBLOCK},
};

static const struct row *find(unsigned nr, const uint64_t args[6])
{
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		if (rows[i].nr != nr)
			continue;
		/* Others have enough with what is there. */
		return rows[i].on != SYSC_ON_SOCKET || (args[rows[i].flags] & (MSG_WAITALL | MSG_PEEK)) == MSG_WAITALL
			   ? &rows[i]
			   : nullptr;
	}
	return nullptr;
}

enum sysc_on sysc_goes_on(unsigned nr, const uint64_t args[6])
{
	const struct row *row = find(nr, args);

	return row ? row->on : SYSC_ON_NOTHING;
}

bool sysc_disturbed(unsigned nr, const uint64_t args[6])
{
	const struct sysc_row *row = sysc_row(nr);

	if (nr == SYS_preadv2 || nr == SYS_pwritev2) /* at this offset they also work on streams */
		return (int64_t)args[3] == -1;
	/* A socket may have a time limit: signal(7). */
	return row && (row->restart == SYSC_RESTART_NEVER || sysc_goes_on(nr, args) != SYSC_ON_NOTHING ||
		       (row->detail->nargs && strcmp(row->detail->arg[0].name, "sockfd") == 0));
}

bool sysc_begins_anew(unsigned nr, const uint64_t args[6], int64_t ret)
{
	const uint64_t peek = MSG_PEEK | MSG_WAITALL;

	if (nr == SYS_getrandom)
		return ret > 0 && (uint64_t)ret < args[1];
	return nr == SYS_recvfrom && ret > 0 && (args[3] & peek) == peek && (uint64_t)ret < args[2];
}

/* The buffer among count at addr in which byte `done` lies, from there on. 0: all are full. */
static int find_buffer(const struct sysc_memory *mem, uint64_t addr, uint64_t count, uint64_t done, uint64_t *ret_at,
		       uint64_t *ret_len)
{
	for (uint64_t i = 0; i < count; i++) {
		uint8_t raw[IOV_SIZE];
		uint64_t len;

		if (mem->read(mem->ctx, addr + i * IOV_SIZE, raw, sizeof(raw)) < 0)
			return -EFAULT;
		len = seg_get64(raw + 8);
		if (done < len) {
			*ret_at = seg_get64(raw) + done;
			*ret_len = len - done;
			return 1;
		}
		done -= len;
	}
	return 0;
}

int sysc_rest(unsigned nr, const uint64_t args[6], uint64_t done, const struct sysc_memory *mem, struct sysc_piece *ret)
{
	const struct row *row = find(nr, args);
	uint64_t at = 0, len = 0, flags;
	uint8_t h[MSG_CONTROL + 8];
	int r = 1;

	if (!row)
		return 0;
	switch (row->what) {
	case VECTOR:
		r = find_buffer(mem, args[row->buf], args[row->len], done, &at, &len);
		break;
	case MESSAGE:
		r = mem->read(mem->ctx, args[row->buf], h, sizeof(h));
		/* The rest would drop descriptors that come with it. A short count leaves them for the next call. */
		if (r == 0 && nr == SYS_recvmsg && seg_get64(h + MSG_CONTROL))
			return 0;
		if (r == 0)
			r = find_buffer(mem, seg_get64(h + MSG_IOV), seg_get64(h + MSG_IOVLEN), done, &at, &len);
		break;
	default:
		at = row->buf == NONE ? 0 : args[row->buf] + done;
		len = args[row->len] > done ? args[row->len] - done : 0;
		r = len != 0;
		break;
	}
	if (r <= 0)
		return r;
	flags = row->flags == NONE ? 0 : args[row->flags] | row->more;
	if (row->piece == SYS_sendto)
		flags &= ~(uint64_t)MSG_FASTOPEN; /* it is connected by now */
	*ret = (struct sysc_piece){.nr = row->piece, .len = len};
	if (row->what == COPY) {
		memcpy(ret->args, args, sizeof(ret->args));
		ret->args[row->len] = len;
		if (row->flags != NONE)
			ret->args[row->flags] = flags;
	} else {
		ret->args[0] = args[0];
		ret->args[1] = at;
		ret->args[2] = len;
		ret->args[3] = flags; /* read() and write() have none */
	}
	return 1;
}
