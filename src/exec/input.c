/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See input.h. */
#include "input.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>
#include "../base/cleanup.h"
#include "../wire/reasons.h"

#define BIG_BYTES (1 << 20) /* of a pipe through which much goes: what may be ahead of the command */
#define MUCH_BYTES (256 << 10)

void input_init(struct input *in, bool open)
{
	struct stat st;

	*in = (struct input){.open = open, .start = -1, .events = -1, .copy = {-1, -1}, .null = -1};
	buf_init(&in->ahead, 0);
	if (open && fstat(0, &st) == 0 && S_ISREG(st.st_mode))
		in->start = lseek(0, 0, SEEK_CUR);
}

static void close_copy(struct input *in)
{
	int *fds[] = {&in->events, &in->copy[0], &in->copy[1], &in->null};

	for (size_t i = 0; i < ARRAY_SIZE(fds); i++)
		if (*fds[i] >= 0)
			(void)close(take_fd(fds[i]));
}

void input_release(struct input *in)
{
	close_copy(in);
	buf_release(&in->ahead);
}

static bool is_stream_socket(void)
{
	int type = 0;

	return getsockopt(0, SOL_SOCKET, SO_TYPE, &type, &(socklen_t){sizeof(type)}) == 0 && type == SOCK_STREAM;
}

bool input_can_be_counted(void)
{
	struct stat st;

	return fstat(0, &st) == 0 && (S_ISFIFO(st.st_mode) || is_stream_socket());
}

void input_count(struct input *in)
{
	/* Each write is an event, also where bytes are left from before: EPOLLET of a pipe. */
	struct epoll_event ev = {.events = EPOLLIN | EPOLLET};

	if (!in->open || !input_can_be_counted())
		return;
	in->events = epoll_create1(EPOLL_CLOEXEC);
	if (in->events < 0 || epoll_ctl(in->events, EPOLL_CTL_ADD, 0, &ev) < 0) {
		close_copy(in);
		return;
	}
	if (is_stream_socket())
		return;
	in->null = open("/dev/null", O_WRONLY | O_CLOEXEC);
	if (in->null < 0 || pipe2(in->copy, O_CLOEXEC | O_NONBLOCK) < 0)
		close_copy(in);
	else
		(void)fcntl(in->copy[1], F_SETPIPE_SZ, fcntl(0, F_GETPIPE_SZ));
}

/* Takes n bytes out of our copy. */
static void discard(const struct input *in, size_t n)
{
	ssize_t k = 1;

	for (; n && k > 0; n -= (size_t)k)
		k = splice(in->copy[0], nullptr, in->null, nullptr, n, SPLICE_F_NONBLOCK);
}

/* What is in the pipe behind that which was sent already. */
static ssize_t look_at_pipe(struct input *in, void *p, size_t n)
{
	size_t seen = in->ahead.len;
	struct epoll_event ev;
	ssize_t there, k;
	int all;

	if (epoll_wait(in->events, &ev, 1, 0) == 1)
		in->ended |= (ev.events & EPOLLHUP) != 0;
	there = tee(0, in->copy[1], BIG_BYTES, SPLICE_F_NONBLOCK);
	in->more = false;
	if (there <= (ssize_t)seen) {
		discard(in, there > 0 ? (size_t)there : 0);
		/* The copy may be the smaller pipe: then more is seen when the command has read. */
		if (in->ended && (ioctl(0, FIONREAD, &all) < 0 || (size_t)all <= seen))
			return 0;
		errno = EAGAIN;
		return -1;
	}
	discard(in, seen);
	k = read(in->copy[0], p, n);
	if (k > 0 && buf_append(&in->ahead, p, (size_t)k) < 0)
		return 0;
	in->more = (size_t)there > in->ahead.len;
	discard(in, (size_t)there - in->ahead.len);
	if (in->sent < MUCH_BYTES && in->sent + (uint64_t)k >= MUCH_BYTES && fcntl(0, F_GETPIPE_SZ) < BIG_BYTES &&
	    fcntl(in->copy[1], F_SETPIPE_SZ, BIG_BYTES) > 0)
		(void)fcntl(0, F_SETPIPE_SZ, BIG_BYTES);
	return k;
}

/* The same of a socket. Its end or its error shows only when the command has read all that lies before. */
static ssize_t look_at_socket(struct input *in, void *p, size_t n)
{
	size_t seen = in->ahead.len;
	_cleanup_free_ char *all = malloc(seen + n);
	struct epoll_event ev;
	ssize_t there;

	(void)epoll_wait(in->events, &ev, 1, 0);
	in->more = false;
	there = all ? recv(0, all, seen + n, MSG_PEEK | MSG_DONTWAIT) : -1;
	if (there <= 0)
		return there;
	if ((size_t)there <= seen) {
		errno = EAGAIN;
		return -1;
	}
	in->more = (size_t)there == seen + n;
	n = (size_t)there - seen;
	memcpy(p, all + seen, n);
	if (buf_append(&in->ahead, p, n) < 0) {
		errno = ENOMEM;
		return -1;
	}
	return (ssize_t)n;
}

/* Reads without waiting where the kernel can do that; where it cannot, after poll(2) that it need not. */
static ssize_t read_some(int fd, void *p, size_t n)
{
	struct iovec v = {p, n};
	ssize_t r = preadv2(fd, &v, 1, -1, RWF_NOWAIT);

	if (r >= 0 || (errno != EOPNOTSUPP && errno != ENOSYS && errno != EINVAL && errno != ESPIPE))
		return r;
	return read(fd, p, n);
}

ssize_t input_read(struct input *in, void *p, size_t n)
{
	ssize_t r;

	if (in->credit < n)
		n = (size_t)in->credit;
	if (in->events >= 0)
		r = in->copy[0] >= 0 ? look_at_pipe(in, p, n) : look_at_socket(in, p, n);
	else if (in->start >= 0)
		r = pread(0, p, n, in->start + (off_t)in->sent);
	else
		r = read_some(0, p, n);
	if (r > 0) {
		in->credit -= (uint64_t)r;
		in->sent += (uint64_t)r;
	}
	return r;
}

int input_used(struct input *in, uint64_t n, struct err *e)
{
	char bytes[16384];
	int there = 0;
	ssize_t k;

	in->credit += n;
	for (; in->events >= 0 && n; n -= (uint64_t)k) {
		k = ioctl(0, FIONREAD, &there) == 0 && there > 0
			? read_some(0, bytes, n < sizeof(bytes) ? (size_t)n : sizeof(bytes))
			: 0;
		if (k <= 0 || (size_t)k > in->ahead.len || memcmp(bytes, buf_head(&in->ahead), (size_t)k) != 0)
			return err_reason(e, REASON_INTERNAL, -EBUSY,
					  "others have read what this command was to read: give it an input of its "
					  "own, or --no-stdin");
		buf_consume(&in->ahead, (size_t)k);
		in->more = true; /* it may be that more can be seen now */
	}
	return 0;
}

int input_advance(int fd, int64_t start, int64_t distance, struct err *e)
{
	/* The kernel moves the offset in one step, so of two commands that end together the second one notices. */
	off_t now = lseek(fd, distance, SEEK_CUR);

	if (now == start + distance)
		return 0;
	if (now >= 0)
		(void)lseek(fd, -distance, SEEK_CUR);
	return err_reason(e, REASON_INTERNAL, -EBUSY,
			  "others have used descriptor %d meanwhile, so the command has had the same part of the file: "
			  "open it for this command alone",
			  fd);
}

int input_end(struct input *in, uint64_t used, struct err *e)
{
	uint64_t taken = in->sent - in->ahead.len;

	if (in->start >= 0 && used && input_advance(0, in->start, (int64_t)used, e) < 0)
		return e->code;
	return in->events >= 0 && used > taken ? input_used(in, used - taken, e) : 0;
}
