/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writing ahead into pipes. The guest is the only writer that is awake (idle_ancestors.c), so the room that a pipe has
 * stays free until it is used. The host answers writes that fit (PIPE_ROOM), and all others are calls of the deputy.
 * Promise: a write that was answered never has to wait, so signals, stops and moves need not know of it.
 * Must not: keep the pipe open for longer than a row of writes, as its reader waits for the end.
 *
 * A reader that has gone meanwhile might as well have gone without reading. The host then gets no more room, and the
 * deputy's next write gets SIGPIPE or EPIPE.
 *
 * An ordinary pipe holds less than a program writes during a trip. So one that carries a stream is enlarged.
 * One whose reader lags is doubled, as writes that come together may leave pages half empty.
 *
 * After the guest's sendfile(), splice() or tee(), writes are trips until the reader has emptied the pipe. So are the
 * first writes into a pipe above SMALL_PAGES that is not empty.
 */
#include "pipe_writes.h"
#include "home/core/deputy.h"
#include "lent.h"
#include "home/core/link.h"
#include "pipe_ends.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/sock.h"
#include "syscalls/question.h"

#define IDLE_MOST 64 /* calls; telling the room costs each of them some 10 us */
#define SMALL_PAGES 32 /* an ordinary pipe that was doubled once */
#define FULL_NS (4 * NSEC_PER_SEC) /* the link is taken for broken after six */

/* With O_DIRECT each write is a packet: pipe(2). */
static bool writes_packets(const struct shepherd *s, int fd)
{
	struct proc_fd info;

	return proc_read_fd(s->pid, fd, &info) < 0 || (info.flags & O_DIRECT);
}

static struct shepherd_pipe *find_pipe(const struct pipe_writes *all, int fd)
{
	for (size_t i = 0; i < ARRAY_SIZE(all->v); i++) {
		if (all->v[i].state != PIPE_NONE && all->v[i].fd == fd)
			return (struct shepherd_pipe *)&all->v[i];
	}
	return NULL;
}

bool pipe_writes_have(const struct pipe_writes *all, int fd)
{
	return find_pipe(all, fd);
}

static struct shepherd_pipe *find_free(struct pipe_writes *all)
{
	for (size_t i = 0; i < ARRAY_SIZE(all->v); i++) {
		if (all->v[i].state == PIPE_NONE)
			return &all->v[i];
	}
	return NULL;
}

void pipe_writes_add(struct shepherd *s, struct pipe_writes *all, int fd)
{
	_cleanup_close_ int own = -1;
	struct shepherd_pipe *p = find_free(all);
	struct waiters waiters;
	struct stat st;

	if (!p || !pipe_is_unnamed(s, fd))
		return;
	own = pipe_open_end(s, fd, O_WRONLY);
	/* A process that reads it itself may mean to raise a signal or an event by the write. */
	if (own >= 0 && fstat(own, &st) == 0 && !writes_packets(s, fd) && pipe_has_end(s->pid, &st, S_IRUSR) == 0 &&
	    pipe_end_is_own(s, fd, &st, S_IWUSR, &waiters))
		*p = (struct shepherd_pipe){.fd = fd, .state = PIPE_TOLD, .ino = st.st_ino, .waiters = waiters};
}

/* At most, as pipe_room_for() says; the first page may be nearly read. A piece that was spliced takes a page of room,
 * however small it is. If we have not seen that happen, make_room() can still double a small pipe. */
static uint64_t room_in_use(const struct shepherd_pipe *p, bool spliced)
{
	int bytes;

	if (ioctl(p->own, FIONREAD, &bytes) < 0 ||
	    ((uint64_t)bytes > p->plain && (spliced || pipe_pages(p->own) > SMALL_PAGES)))
		return UINT32_MAX;
	return bytes ? ((uint64_t)bytes / PIPE_PAGE * 2 + 2) * PIPE_PAGE : 0;
}

static bool is_same_pipe(const struct shepherd_pipe *p, const struct shepherd_pipe *other)
{
	return other == p || (other->state != PIPE_NONE && other->ino == p->ino);
}

/* Descriptors of one pipe, as after 2>&1, share its room. What one was granted cannot be taken back. */
static int tell_room(struct shepherd *s, struct pipe_writes *all, struct shepherd_pipe *p, uint64_t size, uint64_t used)
{
	struct wire_pipe_room m = {.seq = all->seq, .fd = (uint32_t)p->fd};
	unsigned others = 0;

	for (const struct shepherd_pipe *o = all->v; o < all->v + ARRAY_SIZE(all->v); o++) {
		if (o == p || !is_same_pipe(p, o))
			continue;
		others++;
		used += o->granted - MIN(o->written, o->granted);
	}
	m.most = (uint32_t)(size / (others + 1));
	m.until = p->written + MIN(size - MIN(used, size), m.most);
	p->granted = MAX(p->granted, m.until);
	return wire_pipe_room_encode(&m, link_out(s->link));
}

static bool has_reader(int own)
{
	struct pollfd f = {.fd = own};

	return poll(&f, 1, 0) == 0;
}

void pipe_writes_note(struct pipe_writes *all, const struct wire_call *call)
{
	/* Calls are refused unseen during a move; and flags can be set by a duplicate. */
	bool unknown = call->seq != all->seq + 1 || all->recalled || call_is(call) == SYSC_IS_SET_FLAGS;
	bool splices = sysc_splices(call->nr);

	all->seq = call->seq;
	all->splices |= splices;
	all->recalled = false;
	for (struct shepherd_pipe *p = all->v; p < all->v + ARRAY_SIZE(all->v); p++) {
		if (p->state == PIPE_NONE)
			continue;
		p->idle = (int)call->args[0] == p->fd ? 0 : p->idle + 1;
		p->written = p->granted = 0;
		if (splices)
			p->plain = 0;
		p->state = unknown || p->idle > IDLE_MOST ||
				   sysc_leaves(call->nr, call->args, p->fd) == SYSC_LEAVES_NOTHING
			       ? PIPE_NONE
			       : PIPE_TOLD;
	}
}

static void close_pipe(struct shepherd_pipe *p)
{
	if (p->state != PIPE_OPEN)
		return;
	(void)close(p->own);
	p->state = PIPE_WRITTEN;
}

static int open_pipe(const struct shepherd *s, struct shepherd_pipe *p)
{
	if (p->state == PIPE_OPEN)
		return 0;
	p->own = pipe_open_end(s, p->fd, O_WRONLY);
	if (p->own < 0)
		return p->own;
	p->used = room_in_use(p, s->loans->pipes.splices);
	p->state = PIPE_OPEN;
	return 0;
}

void pipe_writes_close(const struct shepherd *s, struct pipe_writes *all)
{
	for (struct shepherd_pipe *p = all->v; p < all->v + ARRAY_SIZE(all->v); p++) {
		close_pipe(p);
		if (p->state == PIPE_WRITTEN && shepherd_moves(s)) /* the next host is not to hear of it */
			p->state = PIPE_TOLD;
	}
}

/* The room that it has while it is empty; 0: it is to get none. more: bytes that the deputy has just written. */
static uint64_t size_now(struct shepherd *s, struct shepherd_pipe *p, uint64_t more)
{
	if (!idle_ancestors_sleep(&p->waiters) || open_pipe(s, p) < 0 || !has_reader(p->own))
		return 0;
	(void)pipe_note_stream(p->own, &p->streamed, more);
	return (MAX(pipe_pages(p->own), 1) - 1) * (uint64_t)PIPE_PAGE;
}

int pipe_writes_tell(const struct deputy *d, struct pipe_writes *all, int64_t ret)
{
	const struct wire_call *m = &d->call.m;
	int r = 0;

	for (struct shepherd_pipe *p = all->v; r == 0 && p < all->v + ARRAY_SIZE(all->v); p++) {
		bool wrote = ret > 0 && (int)m->args[0] == p->fd && sysc_transfer(m->nr).writes;
		uint64_t size;

		if (p->state == PIPE_NONE || all->recalled || !pipe_may_be_lent(d, false))
			continue;
		p->plain += wrote ? (uint64_t)ret : 0;
		size = size_now(d->s, p, wrote ? (uint64_t)ret : 0);
		close_pipe(p);
		p->state = size ? PIPE_TOLD : PIPE_NONE;
		r = size ? tell_room(d->s, all, p, size, p->used) : 0;
	}
	return r;
}

int pipe_writes_tell_more(struct shepherd *s, struct pipe_writes *all)
{
	bool any = false;
	int r = 0;

	for (struct shepherd_pipe *p = all->v; r == 0 && p < all->v + ARRAY_SIZE(all->v); p++) {
		uint64_t size;

		if (p->state == PIPE_NONE || p->state == PIPE_TOLD)
			continue;
		any = s->link && s->state == SHEPHERD_RUNS;
		size = any && !all->recalled ? size_now(s, p, 0) : 0;
		close_pipe(p);
		p->state = PIPE_TOLD;
		r = any ? tell_room(s, all, p, size, p->used) : 0;
	}
	return r < 0 || !any ? r : shepherd_send(s);
}

/* Somebody has opened the pipe by way of /proc and written into our room, or its reader has made it smaller. */
static int make_room(int own, uint64_t deadline_ns)
{
	int bytes = fcntl(own, F_GETPIPE_SZ), r;

	if (bytes > 0 && fcntl(own, F_SETPIPE_SZ, 2 * (unsigned)bytes) > 0)
		return 0;
	r = sock_wait(own, POLLOUT, deadline_ns);
	return r < 0 ? -EIO : 0;
}

static int write_all(int own, struct wire_bytes content)
{
	uint64_t deadline = clock_mono_ns() + FULL_NS;
	int r = 0;

	for (uint32_t done = 0; r == 0 && done < content.len;) {
		ssize_t wrote = pipe_write_now(own, content.data + done, content.len - done);

		if (wrote < 0)
			r = wrote == -EAGAIN ? make_room(own, deadline) : (int)wrote;
		else
			done += (uint32_t)wrote;
	}
	return r;
}

/* Returns the error if the bytes are lost. */
static int write_pipe(struct shepherd *s, struct pipe_writes *all, struct shepherd_pipe *p, struct wire_bytes content)
{
	int r = open_pipe(s, p);
	bool waited = p->used; /* other bytes did, for the reader */

	if (r == 0)
		r = write_all(p->own, content);
	if (r == 0) {
		p->plain += content.len;
		(void)pipe_note_stream(p->own, &p->streamed, content.len);
	}
	for (struct shepherd_pipe *o = all->v; o < all->v + ARRAY_SIZE(all->v); o++)
		o->used += !is_same_pipe(p, o) ? 0 : r < 0 ? UINT32_MAX : pipe_room_for(content.len);
	if (r == 0 && waited)
		pipe_note_backlog(p->own, p->used);
	return r == -EPIPE || r == -ENOENT || r == -ESRCH ? 0 : r; /* no reader, or the process was killed */
}

int pipe_writes_make(struct shepherd *s, struct pipe_writes *all, const struct wire_pipe_write *m, int *ret_lost)
{
	struct shepherd_pipe *p = find_pipe(all, (int)m->fd);

	if (!p)
		return -EPROTO;
	p->idle = 0;
	p->written += pipe_room_for(m->content.len);
	if (p->state == PIPE_TOLD)
		p->state = PIPE_WRITTEN;
	*ret_lost = write_pipe(s, all, p, m->content);
	all->recalled |= *ret_lost != 0; /* only a write of the deputy can report that */
	return 0;
}
