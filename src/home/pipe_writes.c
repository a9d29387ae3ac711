/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writing ahead into pipes. The guest is the only writer, so the room that a pipe has stays free until it is used. The
 * host answers writes that fit (PIPE_ROOM), and all others are calls of the deputy.
 * Promise: a write that was answered never has to wait, so signals, stops and moves need not know of it. Must not: keep
 * the pipe open, as its reader waits for the end.
 *
 * A reader that has gone meanwhile might as well have gone without reading. The host then gets no more room, and the
 * deputy's next write gets SIGPIPE or EPIPE.
 *
 * An ordinary pipe holds less than a program writes during a trip. So one that carries a stream is enlarged.
 *
 * A terminal gets room in the same way, but cannot keep that promise: terminal.c does the writing and the waiting.
 */
#include "pipe_writes.h"
#include "deputy.h"
#include "link.h"
#include "pipe_ends.h"
#include "terminal.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "../base/clock.h"
#include "../base/file.h"
#include "../base/sock.h"

#define IDLE_MOST 64 /* calls; telling the room costs each of them some 10 us */
#define FULL_NS (4 * NSEC_PER_SEC) /* the link is taken for broken after six */
#define TERMINAL_PAGES 16 /* so far the guest may be ahead of its terminal */

/* With O_DIRECT each write is a packet: pipe(2). */
static bool writes_packets(const struct shepherd *s, int fd)
{
	char path[60], text[256];
	unsigned flags;

	(void)snprintf(path, sizeof(path), "/proc/%d/fdinfo/%d", s->pid, fd);
	return file_read_small(path, text, sizeof(text)) < 0 || sscanf(text, "pos: %*u flags: %o", &flags) != 1 ||
	       (flags & O_DIRECT);
}

static struct shepherd_pipe *find_pipe(const struct pipe_writes *all, int fd)
{
	for (size_t i = 0; i < ARRAY_SIZE(all->v); i++) {
		if (all->v[i].pages && all->v[i].fd == fd)
			return (struct shepherd_pipe *)&all->v[i];
	}
	return NULL;
}

bool pipe_writes_have(const struct pipe_writes *all, int fd)
{
	return find_pipe(all, fd);
}

static bool is_other_name(const struct shepherd *s, const struct pipe_writes *all, const struct stat *pipe)
{
	for (size_t i = 0; i < ARRAY_SIZE(all->v); i++) {
		_cleanup_close_ int own = all->v[i].pages && !all->v[i].terminal
					      ? pipe_open_end(s, all->v[i].fd, O_WRONLY)
					      : -1;
		struct stat st;

		if (own >= 0 && fstat(own, &st) == 0 && st.st_ino == pipe->st_ino)
			return true;
	}
	return false;
}

static struct shepherd_pipe *find_free(struct pipe_writes *all)
{
	for (size_t i = 0; i < ARRAY_SIZE(all->v); i++) {
		if (!all->v[i].pages)
			return &all->v[i];
	}
	return NULL;
}

/* There is one backlog, and so one terminal. */
bool pipe_writes_add_terminal(struct shepherd *s, struct pipe_writes *all, int fd)
{
	struct shepherd_pipe *p = find_free(all);
	unsigned device = p ? terminal_device(s, fd) : 0;

	for (size_t i = 0; i < ARRAY_SIZE(all->v); i++) {
		if (all->v[i].pages && all->v[i].terminal && all->v[i].terminal != device)
			return false;
	}
	if (device)
		*p = (struct shepherd_pipe){.fd = fd, .pages = TERMINAL_PAGES, .terminal = device};
	return device;
}

void pipe_writes_add(struct shepherd *s, struct pipe_writes *all, int fd)
{
	_cleanup_close_ int own = -1;
	struct shepherd_pipe *p = find_free(all);
	struct stat st;

	if (!p || !pipe_is_unnamed(s, fd))
		return;
	own = pipe_open_end(s, fd, O_WRONLY);
	/* A process that reads it itself may mean to raise a signal or an event by the write. */
	if (own >= 0 && fstat(own, &st) == 0 && !is_other_name(s, all, &st) && !writes_packets(s, fd) &&
	    pipe_has_end(s->pid, &st, S_IRUSR) == 0 && !pipe_others_have_end(s, &st, S_IWUSR))
		*p = (struct shepherd_pipe){.fd = fd, .pages = pipe_pages(own)};
}

/* At most. A write begins a new page unless it fits into the last, so two neighbours hold more than one page's worth;
 * the first may be nearly read: fs/pipe.c. */
static uint32_t pages_in_use(const struct shepherd_pipe *p, int own)
{
	int bytes;

	if (ioctl(own, FIONREAD, &bytes) < 0)
		return p->pages;
	return bytes ? (uint32_t)bytes / PIPE_PAGE * 2 + 2 : 0;
}

static int tell_room(struct shepherd *s, const struct pipe_writes *all, const struct shepherd_pipe *p, uint32_t used)
{
	struct wire_pipe_room m = {.seq = all->seq, .fd = (uint32_t)p->fd, .pages = p->pages, .until = p->written};

	m.until += used < p->pages ? p->pages - used : 0;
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
	bool unknown = call->seq != all->seq + 1 || all->recalled ||
		       (call->nr == SYS_fcntl && call->args[1] == F_SETFL);

	all->seq = call->seq;
	all->recalled = false;
	for (struct shepherd_pipe *p = all->v; p < all->v + ARRAY_SIZE(all->v); p++) {
		p->idle = (int)call->args[0] == p->fd ? 0 : p->idle + 1;
		p->written = 0;
		if (p->pages &&
		    (unknown || p->idle > IDLE_MOST || sysc_leaves(call->nr, call->args, p->fd) == SYSC_LEAVES_NOTHING))
			p->pages = 0;
	}
}

static int tell_of_pipe(struct shepherd *s, const struct pipe_writes *all, struct shepherd_pipe *p)
{
	_cleanup_close_ int own = pipe_open_end(s, p->fd, O_WRONLY);

	p->pages = own >= 0 && has_reader(own) ? pipe_pages(own) : 0;
	return p->pages ? tell_room(s, all, p, pages_in_use(p, own)) : 0;
}

static int tell_of_terminal(struct shepherd *s, const struct pipe_writes *all, struct shepherd_pipe *p)
{
	p->pages = s->threads_n == 1 && terminal_device(s, p->fd) == p->terminal ? TERMINAL_PAGES : 0;
	return p->pages ? tell_room(s, all, p, 0) : 0;
}

int pipe_writes_tell(const struct deputy *d, struct pipe_writes *all)
{
	struct shepherd *s = d->s;
	int r = 0;

	for (struct shepherd_pipe *p = all->v; r == 0 && p < all->v + ARRAY_SIZE(all->v); p++) {
		if (p->pages && !all->recalled && pipe_may_be_lent(d, false))
			r = p->terminal ? tell_of_terminal(s, all, p) : tell_of_pipe(s, all, p);
	}
	return r;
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
		ssize_t wrote = write(own, content.data + done, content.len - done);

		if (wrote < 0)
			r = errno == EAGAIN ? make_room(own, deadline) : -errno;
		else
			done += (uint32_t)wrote;
	}
	return r;
}

/* Returns the pages that are in use afterwards. */
static int write_pipe(struct shepherd *s, struct shepherd_pipe *p, struct wire_bytes content, int *ret_lost)
{
	_cleanup_close_ int own = pipe_open_end(s, p->fd, O_WRONLY);
	uint32_t used = own < 0 ? 0 : pages_in_use(p, own);
	int r = own < 0 ? own : write_all(own, content);

	*ret_lost = r == -EPIPE || r == -ENOENT || r == -ESRCH ? 0 : r; /* no reader, or the process was killed */
	if (r < 0)
		return (int)p->pages;
	if (pipe_note_stream(own, &p->streamed, content.len))
		p->pages = PIPE_STREAM_BYTES / PIPE_PAGE;
	return (int)(used + pipe_pages_for(content.len));
}

static int write_terminal(struct shepherd *s, const struct shepherd_pipe *p, struct wire_bytes content)
{
	int r = terminal_write(s, p->fd, content);

	return r < 0 ? r : terminal_device(s, p->fd) == p->terminal ? 0 : (int)p->pages;
}

int pipe_writes_make(struct shepherd *s, struct pipe_writes *all, const struct wire_pipe_write *m, int *ret_lost)
{
	struct shepherd_pipe *p = find_pipe(all, (int)m->fd);
	int used, r;

	if (!p)
		return -EPROTO;
	used = p->terminal ? write_terminal(s, p, m->content) : write_pipe(s, p, m->content, ret_lost);
	if (used < 0)
		return used;
	p->idle = 0;
	p->written += pipe_pages_for(m->content.len);
	r = tell_room(s, all, p, (uint32_t)used);
	return r < 0 ? r : shepherd_send(s);
}
