/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The standard input of godwit exec, on its way to another node.
 * Promise: what the command does not read is there for whoever reads next. Of a file the offset is moved at the end; a
 * pipe or socket is looked at by tee(2) or MSG_PEEK, which take nothing out of it, and emptied by as much as the
 * command has read. Must not: wait, nor make a descriptor of the caller non-blocking, which others may have open, too.
 */
#ifndef GODWIT_EXEC_INPUT_H
#define GODWIT_EXEC_INPUT_H

#include <stdint.h>
#include <sys/types.h>
#include "../base/buf.h"
#include "../base/err.h"

struct input {
	bool open;
	uint64_t credit, sent; /* bytes that may be sent, and were */
	int64_t start; /* offset of a file, which stays there until the command has ended; -1: it has none */
	/* a pipe or socket of which only that is taken which the command has read */
	int events; /* epoll(7); -1: it is none */
	int copy[2]; /* where we look at a pipe */
	int null;
	bool ended; /* nobody writes any more */
	bool more; /* there was more than could be taken */
	struct buf ahead; /* sent, and still in the pipe */
};

void input_init(struct input *in, bool open);
void input_release(struct input *in);
bool input_can_be_counted(void); /* it is a pipe, or a socket with a stream of bytes */
/* From now on nothing is taken out of such a one but by input_used(). */
void input_count(struct input *in);
/* The next bytes to send: how many, 0 at the end, -1 with errno. Does not wait. */
ssize_t input_read(struct input *in, void *p, size_t n);
/* The command has read so many bytes more. -errno with e: somebody else has read them, too. */
[[nodiscard]] int input_used(struct input *in, uint64_t n, struct err *e);
/* The command has moved its own offset of the file from start. Moves ours alike; -errno with e: others have moved it.
 */
[[nodiscard]] int input_advance(int fd, int64_t start, int64_t distance, struct err *e);
/* It has ended, and read so many bytes in all: whoever reads next begins there. The same errors. */
[[nodiscard]] int input_end(struct input *in, uint64_t used, struct err *e);

#endif
