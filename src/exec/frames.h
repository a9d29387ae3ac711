/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Frames of src/wire over a Unix stream socket, and the socket of a user's broker.
 * Promise: a frame is handed out whole or not at all; a peer that sends what it may not is an error; nothing blocks.
 * Must not: know what a message means, but for the number of its command.
 */
#ifndef GODWIT_EXEC_FRAMES_H
#define GODWIT_EXEC_FRAMES_H

#include "../base/buf.h"
#include "../base/err.h"
#include "../wire/wire.h"

struct frames {
	int fd; /* not owned */
	struct buf in, out;
	size_t given; /* bytes at the head of `in` that were given out */
	unsigned accept; /* WIRE_FROM_* bits of the other end */
};

void frames_init(struct frames *f, int fd, unsigned accept);
void frames_release(struct frames *f); /* closes nothing */
/* Reads once what the socket has. 0, -EAGAIN: nothing there, -EPIPE: the end, or -errno. */
[[nodiscard]] int frames_fill(struct frames *f);
/* The next whole frame: 1 with *h and *body (valid until the next call), 0: none yet, or -EPROTO. */
[[nodiscard]] int frames_next(struct frames *f, struct wire_header *h, uint8_t **body);
/* Sends what waits in `out`: 0 all of it, -EAGAIN: not all, or -errno. */
[[nodiscard]] int frames_flush(struct frames *f);

/* Has the other end of a link been silent for so long, of which something was heard last at that time? Not when
 * something of it is still to be read: then it was this process that was held up. */
bool link_is_silent(int fd, uint64_t heard_ns, uint64_t for_ns);

/* The command's number, with which the body of each message of remote execution begins. */
uint32_t frame_id(const uint8_t *body, uint32_t length);
void frame_set_id(uint8_t *body, uint32_t length, uint32_t id);
/* Appends a frame as it came, with another number. -ENOBUFS, -ENOMEM */
[[nodiscard]] int frame_pass(struct buf *out, const struct wire_header *h, const uint8_t *body, uint32_t id);

/*
 * The socket of this user's broker for our control group and the daemon at `control`, by its number: the first one
 * whose listener is this user. Its name is abstract, so that nothing of it stays behind and no directory must be
 * trusted; who listens, the kernel says. broker_connect: a connected socket, -ECONNREFUSED when nobody listens there,
 * -EPERM when somebody else does, -EAGAIN when too many wait there. broker_listen: a listening socket, -EADDRINUSE.
 * Without `control` it gets a name that nobody can have taken or will find; broker_connect_to() has it.
 */
#define BROKERS_MOST 16 /* of a user: each keeps an executor on other nodes, also while it is idle */
#define BROKER_NAMES 8
#define BROKER_SHARED BROKER_NAMES /* the first of as many numbers that are the same for all control groups */
unsigned broker_count(void); /* of this user */
[[nodiscard]] int broker_connect(const char *control, unsigned number);
[[nodiscard]] int broker_connect_to(int listening);
[[nodiscard]] int broker_listen(const char *control, unsigned number);

#endif
