/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Our copy of a pipe's end or of a connected stream socket. Only stream.c and peers.c tell the two apart. */
#ifndef GODWIT_HOME_STREAM_H
#define GODWIT_HOME_STREAM_H

#include <errno.h>
#include <sys/types.h>

#include "wire/channel.h"
#include "wire/wire.h"

/* The socket has this error pending in place of the one in stream_history. */
constexpr int STREAM_RESTORED_ERROR = -EMSGSIZE;

/* What outlasts a loan. */
struct stream_history {
	uint64_t written; /* bytes, by the guest */
	uint64_t plain; /* of those, since it last spliced anything */
	bool spliced;
	bool enlarged; /* by us, to twice its size at least */
	int error; /* of the socket, which a write of ours has taken; -errno */
};

struct stream {
	int own; /* the guest's open file */
	enum channel_type type;
	int flags; /* as F_GETFL gives them */
	ino_t ino, peer; /* the inode of a pipe is both; peer 0: it is on another machine */
	struct stream_history history;
};

struct stream_room {
	uint64_t now, most; /* as in CHANNEL_ROOM */
};

/* With own, and type CHANNEL_PIPE or 0: fills in the rest. False: it is in a mode that only home can serve. */
bool stream_suits(struct stream *x);
uint64_t stream_count(const struct stream *x); /* bytes that can be read */
uint64_t stream_unsent(const struct stream *x); /* that were written, and may not have reached the other end */
/* Copies the bytes from `skip` to `until`, which it has, and leaves them there. `room` has CHANNEL_BYTES_MOST bytes.
 * *ret_odd: only home can tell what follows those that are returned. */
struct wire_bytes stream_look(const struct stream *x, uint64_t skip, uint64_t until, uint8_t *room, bool *ret_odd);
uint64_t stream_drop(const struct stream *x, uint64_t bytes, uint8_t *room); /* returns how many it had */
/* Writes without waiting. Bytes, -EAGAIN, -EPIPE if nobody will read them, or another error. */
ssize_t stream_put(struct stream *x, const void *p, size_t n);
struct stream_room stream_room(struct stream *x); /* may enlarge a pipe */
void stream_forget(void); /* closes what these functions keep open */

#endif
