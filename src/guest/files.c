/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Files of home that the guest reads and writes here, without a trip for each call.
 * Promise: no byte is given out that home would not show at the same moment; what is written is there before anybody
 * can learn of it. Must not: answer for a descriptor that anybody else reads by, or go on when home may be gone.
 *
 * Home keeps others from writing the file (a read lease, src/home/files.c) and says so by FILE_KEPT, at an open() or at
 * the third read in a row. From then on the descriptor's position is ours, and what is read comes ahead of the guest.
 * Before a call that may move, close or share the descriptor, home gets it back (FILE_BACK) with its position; so it
 * does when somebody wants to write the file, who waits for that, and when the guest leaves.
 *
 * Writes are answered when they are on their way (FILE_AHEAD, FILE_WRITE). All that the guest can tell anybody goes the
 * same way behind them, so that nobody can see that they were not done yet.
 *
 * So are writes into a pipe, as far as home has said that it has room (PIPE_ROOM, src/home/pipes.c). That holds until
 * the guest's next call at home or its next signal, by which it may learn that the reader has gone.
 *
 * A direct file (FILE_DIRECT) lies on this node. We read it by the executor's own open file, whose lease says for how
 * long: once somebody wants to write it, home gets it back.
 *
 * A guest that makes many small calls in a row gets a window (windows.c). One for reading is closed before anything
 * else is done with its descriptor. Only one is open for writing, and it is emptied before home hears anything else.
 *
 * A host that hears nothing any more gives up by itself: home lets writers go on after FILE_TERM_NS and a bit.
 */
#include "files.h"
#include "alone.h"
#include "calls.h"
#include "clock.h"
#include "content.h"
#include "direct.h"
#include "link.h"
#include "memory.h"
#include "signals.h"
#include "served.h"
#include "threads.h"
#include "windows.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "../base/clock.h"
#include "../base/log.h"
#include "../syscalls/question.h"
#include "../wire/ticket.h"

#define PIECE (256U << 10) /* asked for at once */
#define FRESH_NS (300 * NSEC_PER_USEC) /* as long as a question to home would take */
#define READ_MOST 0x7ffff000ULL /* read(2) */

#define TOGETHER (64U << 10) /* so much that was written goes at once; less waits for more, but not for long: */
#define TOGETHER_NS NSEC_PER_MSEC
#define WRITE_MOST (1U << 20) /* what FILE_WRITE can have: a write is one, as others may write behind the same end */

#define ROOM_NS (25 * NSEC_PER_MSEC) /* so long it is believed that a pipe has a reader */
#define PIPE_SHARE 3 /* of its room a window gets: one more is on its way, and one is being read */

#define FILES_MOST RINGS
#define TICKET_NS NSEC_PER_SEC

#define OFTEN 16 /* small calls in a row, which are worth a window */
#define SMALL (WINDOW_BYTES / 2)
#define WRITTEN_NS (10 * NSEC_PER_MSEC) /* so long what was written may stay in one */
#define LOOK_NS NSEC_PER_SEC /* so long one stays open for reading; home waits for two seconds beyond the term */

/* A file of home whose calls are answered here. */
struct guest_file {
	int fd; /* the guest's descriptor */
	uint32_t id; /* home's number for it */
	bool touched; /* home has made calls by the descriptor, which may have locked the file */
	unsigned streak; /* small calls in a row */
	struct {
		uint64_t written, until; /* pages, as in PIPE_ROOM */
		uint64_t most; /* room that it has had */
		uint64_t heard_ns; /* 0: it is no pipe */
	} pipe;
	bool written; /* writes are answered, and nothing else; the rest is of files that are read: */
	uint64_t position, told; /* of the descriptor; as home has it */
	bool window; /* one is open: the guest may be beyond that position */
	uint64_t size;
	int direct; /* the file itself; -1: its content comes from home */
	struct content content;
	_Alignas(struct stat) uint8_t attributes[sizeof(struct stat)]; /* as home said: */
	uint64_t frames, seq, since_ns; /* as long as the agent's own numbers are these */
};

struct files {
	struct guest_file **v;
	size_t n;
	struct loop_watch *timer; /* what was written is sent by then */
	struct guest_file *writes; /* has the window for writing; NULL: none */
	struct loop_watch *flush, *look; /* close that, and those for reading */
	uint64_t direct_bytes; /* read since files_direct_bytes() */
	uint64_t served; /* calls that were answered, and home was not told of */
	bool locks; /* closing any descriptor of a file takes the process's locks from it: fcntl_locking(2) */
	uint64_t spread; /* the last CALL that may have given descriptors to others */
	uint64_t home_until, until; /* by home's monotonic clock; by our own since boot */
};

struct files *files_new(void)
{
	return calloc(1, sizeof(struct files));
}

/* Calls that read or write, and where their arguments are. */
static const struct transfer {
	unsigned nr;
	bool writes;
	bool vector, at; /* args[1] and [2] are a vector; args[3] is the position */
} transfers[] = {
    {SYS_read, false, false, false}, {SYS_pread64, false, false, true}, {SYS_readv, false, true, false},
    {SYS_preadv, false, true, true}, {SYS_write, true, false, false},   {SYS_pwrite64, true, false, true},
    {SYS_writev, true, true, false}, {SYS_pwritev, true, true, true},
};

static struct guest_file *find_by_fd(const struct agent *a, int fd)
{
	for (size_t i = 0; i < a->files->n; i++) {
		if (a->files->v[i]->fd == fd)
			return a->files->v[i];
	}
	return NULL;
}

static struct guest_file *find_by_id(const struct agent *a, uint32_t id)
{
	for (size_t i = 0; i < a->files->n; i++) {
		if (a->files->v[i]->id == id && !a->files->v[i]->pipe.heard_ns)
			return a->files->v[i];
	}
	return NULL;
}

bool files_is_kept(const struct agent *a, int fd)
{
	const struct guest_file *f = find_by_fd(a, fd);

	return f && !f->written && f->direct < 0;
}

static uint64_t boot_ns(void)
{
	struct timespec ts;

	(void)clock_gettime(CLOCK_BOOTTIME, &ts);
	return (uint64_t)ts.tv_sec * NSEC_PER_SEC + (uint64_t)ts.tv_nsec;
}

void files_heard(struct agent *a, uint64_t home_mono_ns)
{
	a->files->home_until = home_mono_ns + FILE_TERM_NS;
	a->files->until = boot_ns() + FILE_TERM_NS;
}

/* By home's clock, as its word may have been long on its way; and by our own, which goes on while we are suspended. */
bool files_in_term(const struct agent *a)
{
	int64_t home = agent_clock_now(a, CLOCK_MONOTONIC);

	return home >= 0 && (uint64_t)home < a->files->home_until && boot_ns() < a->files->until;
}

static void forget_file(struct agent *a, struct guest_file *f)
{
	size_t i = 0;

	while (a->files->v[i] != f)
		i++;
	a->files->v[i] = a->files->v[--a->files->n];
	if (f->content.ring)
		ring_release(a, f->content.ring);
	if (f->direct >= 0)
		(void)close(f->direct);
	free(f);
	a->files_news = true; /* for those that wait for content */
}

static void on_write_time(void *arg)
{
	struct agent *a = arg;

	a->files->timer = NULL;
	agent_send_on(a);
}

/* Whatever else is sent takes along what waits. */
static void send_soon(struct agent *a)
{
	if (!a->files->timer && link_out(a->link)->len < TOGETHER)
		a->files->timer = loop_add_timer(a->loop, clock_mono_ns() + TOGETHER_NS, on_write_time, a);
	if (!a->files->timer || link_out(a->link)->len >= TOGETHER)
		agent_send_on(a);
}

static void end_reading(struct agent *a, struct guest_file *f)
{
	uint64_t from = f->position;

	if (f->window)
		f->position = window_position(a, f->fd);
	f->window = false;
	if (f->position > from)
		served_window(a, SYS_read, f->fd, f->position - from, f->direct >= 0);
}

static int put_written(struct agent *a, struct guest_file *f, const struct wire_file_write *m)
{
	if (!f->pipe.heard_ns)
		return wire_file_write_encode(m, link_out(a->link));
	f->pipe.written += pipe_pages_for(m->content.len);
	return wire_pipe_write_encode(&(struct wire_pipe_write){(uint32_t)f->fd, m->content}, link_out(a->link));
}

/* The most that one more write may have. */
static uint64_t room_of(const struct guest_file *f)
{
	if (!f->pipe.heard_ns)
		return WRITE_MOST;
	if (f->pipe.until <= f->pipe.written || clock_mono_ns() - f->pipe.heard_ns > ROOM_NS)
		return 0;
	return MIN((f->pipe.until - f->pipe.written) * PIPE_PAGE, WRITE_MOST);
}

static int end_writing(struct agent *a)
{
	struct guest_file *f = take_ptr(a->files->writes);
	struct wire_file_write m = {0};

	if (!f)
		return 0;
	m.file = f->id;
	m.content = window_written(a, f->fd);
	served_window(a, SYS_write, f->fd, m.content.len, false);
	return m.content.len ? put_written(a, f, &m) : 0;
}

int files_flush(struct agent *a)
{
	int r;

	if (!a->files->writes)
		return 0;
	r = end_writing(a);
	send_soon(a);
	return r;
}

static int give_back(struct agent *a, struct guest_file *f)
{
	struct wire_file_back m = {.file = f->id};
	bool lent = !f->pipe.heard_ns;
	int r;

	end_reading(a, f);
	r = files_flush(a); /* who waits for this file finds all that the guest wrote before its last read */
	m.moved = f->position != f->told;
	m.position = f->position;
	forget_file(a, f);
	return r < 0 || !lent ? r : wire_file_back_encode(&m, link_out(a->link));
}

static bool is_leased(const struct agent *a, const struct guest_file *f)
{
	return f->direct >= 0 ? fcntl(f->direct, F_GETLEASE) == F_RDLCK : files_in_term(a);
}

void files_look_at_leases(struct agent *a)
{
	for (size_t i = 0; i < a->files->n; i++) {
		struct guest_file *f = a->files->v[i];

		if (f->window && f->direct >= 0 && !is_leased(a, f))
			end_reading(a, f);
	}
}

/* Also for a direct file that nobody reads: if its executor has died, writers wait for us. */
static void on_look(void *arg)
{
	struct agent *a = arg;
	bool direct = false;

	for (size_t i = a->files->n; i-- > 0;) {
		struct guest_file *f = a->files->v[i];

		end_reading(a, f);
		direct |= f->direct >= 0;
		if (f->direct >= 0 && !is_leased(a, f) && give_back(a, f) < 0)
			agent_end(a, 1, "out of memory");
	}
	rings_trim(a);
	a->files->look = direct ? loop_add_timer(a->loop, clock_mono_ns() + LOOK_NS, on_look, a) : NULL;
}

static bool look_soon(struct agent *a)
{
	if (!a->files->look)
		a->files->look = loop_add_timer(a->loop, clock_mono_ns() + LOOK_NS, on_look, a);
	return a->files->look;
}

static void on_flush(void *arg)
{
	struct agent *a = arg;

	a->files->flush = NULL;
	if (files_flush(a) < 0)
		agent_end(a, 1, "out of memory");
}

int files_signalled(struct agent *a)
{
	int r = a->files ? files_flush(a) : 0;

	for (size_t i = a->files ? a->files->n : 0; r == 0 && i-- > 0;)
		r = a->files->v[i]->pipe.heard_ns ? give_back(a, a->files->v[i]) : 0;
	return r;
}

int files_give_back(struct agent *a)
{
	int r = 0;

	while (r == 0 && a->files->n)
		r = give_back(a, a->files->v[0]);
	return r < 0 ? r : agent_send(a);
}

static bool needs_it_home(unsigned nr, const uint64_t args[6], int fd, bool written)
{
	return sysc_leaves(nr, args, fd) > (written ? SYSC_LEAVES_OPEN : SYSC_LEAVES_ALL);
}

int files_settle(struct agent *a, unsigned nr, const uint64_t args[6])
{
	int r = 0;

	if (!a->files)
		return 0;
	window_close_mask(a);
	r = files_flush(a);
	for (size_t i = a->files->n; r == 0 && i-- > 0;) {
		struct guest_file *f = a->files->v[i];

		if (f->pipe.heard_ns || needs_it_home(nr, args, f->fd, f->written))
			r = give_back(a, f);
		else
			f->touched |= (int)args[0] == f->fd && !sysc_question(nr, args).asks;
	}
	a->files->locks |= nr == SYS_fcntl && (args[1] == F_SETLK || args[1] == F_SETLKW);
	/* A child may have what home has opened, but not told yet. */
	if (sysc_leaves(nr, args, -1) == SYSC_LEAVES_NOTHING)
		a->files->spread = a->seq;
	return r;
}

/* ---- content --------------------------------------------------------------------------------------------------- */

static int read_direct(struct agent *a, struct guest_file *f, uint64_t until)
{
	struct content *c = &f->content;

	for (c->asked = until; c->end < until;) {
		struct iovec to = content_span(c, c->end, until);
		ssize_t got = pread(f->direct, to.iov_base, to.iov_len, (off_t)c->end);

		if (got <= 0) {
			c->asked = c->end;
			return -EIO;
		}
		c->end += (uint64_t)got;
		a->files->direct_bytes += (uint64_t)got;
	}
	return 0;
}

/* The guest reads `want` bytes from `at` on: they are fetched, and what may be read next. -EIO: it is left to home. */
static int read_ahead(struct agent *a, struct guest_file *f, uint64_t at, uint64_t want)
{
	struct content *c = &f->content;
	uint64_t until = content_plan(c, at, want, f->size);
	int r = 0;

	if (until == c->asked)
		return 0;
	if (!look_soon(a))
		return -ENOMEM;
	if (f->direct >= 0)
		return read_direct(a, f, until);
	while (r == 0 && c->asked < until) {
		struct wire_file_ask m = {.file = f->id, .at = c->asked};

		m.bytes = (uint32_t)(until - c->asked < PIECE ? until - c->asked : PIECE);
		r = wire_file_ask_encode(&m, link_out(a->link));
		c->asked += m.bytes;
	}
	return r < 0 ? r : agent_send(a);
}

int file_content(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_file_content m;
	struct guest_file *f;
	int r = wire_file_content_decode(&m, body, n);

	if (r < 0)
		return r;
	f = find_by_id(a, m.file);
	if (!f || f->written) /* given back meanwhile */
		return 0;
	if (!m.content.len) /* home will say what is wrong */
		return give_back(a, f);
	content_add(&f->content, m.at, m.content.data, m.content.len);
	a->files_news = true;
	return 0;
}

/* ---- calls ----------------------------------------------------------------------------------------------------- */

/* Where a read puts what it gets. */
struct places {
	struct iovec v[IOV_MAX];
	size_t n;
	uint64_t bytes;
};

static bool get_places(struct agent *a, const __u64 args[6], bool vector, struct places *p)
{
	p->n = vector ? args[2] : 1;
	p->bytes = 0;
	p->v[0] = (struct iovec){(void *)(uintptr_t)args[1], args[2]};
	if (vector && (!p->n || p->n > IOV_MAX || agent_mem_read(a, args[1], p->v, p->n * sizeof(p->v[0])) < 0))
		return false;
	for (size_t i = 0; i < p->n; i++) {
		if (p->v[i].iov_len > READ_MOST - p->bytes)
			return false;
		p->bytes += p->v[i].iov_len;
	}
	return true;
}

/* Writes n bytes to where the read's bytes from `done` on belong. */
static int scatter_bytes(struct agent *a, const struct places *p, uint64_t done, const uint8_t *from, uint64_t n)
{
	int r = 0;

	for (size_t i = 0; r == 0 && n; i++) {
		uint64_t len = p->v[i].iov_len, part;

		if (done >= len) {
			done -= len;
			continue;
		}
		part = len - done < n ? len - done : n;
		r = agent_mem_write(a, (uint64_t)(uintptr_t)p->v[i].iov_base + done, from, part);
		from += part;
		n -= part;
		done = 0;
	}
	return r;
}

static bool any_reads(const struct agent *a, const struct guest_file *f, enum call_phase phase)
{
	for (size_t i = 0; i < a->threads_n; i++) {
		if (a->threads[i]->call.phase == phase && (int)a->threads[i]->held.data.args[0] == f->fd)
			return true;
	}
	return false;
}

static int wait_for(struct guest_thread *g, enum call_phase phase, const struct seccomp_notif *req, uint64_t done)
{
	g->call.phase = phase;
	g->held = *req;
	g->held_done = done;
	return 1;
}

/* Calls that follow the one that is about to be answered find what lies around `at`. */
static void begin_reading(struct agent *a, const struct seccomp_notif *req, struct guest_file *f, uint64_t at)
{
	struct window_view v;

	if (f->streak < 2 || !windows_table(a) || !content_view(&f->content, at, &v) || !look_soon(a))
		return;
	v.last = v.end == f->size;
	f->window = window_show(a, req, &v, f->position);
}

static void begin_writing(struct agent *a, const struct seccomp_notif *req, struct guest_file *f)
{
	uint64_t room = MIN(room_of(f), f->pipe.heard_ns ? f->pipe.most / PIPE_SHARE * PIPE_PAGE : WINDOW_BYTES);

	/* What it writes by a mapping is told at each call, to keep the order. */
	if (f->streak < 2 || !windows_table(a) || req->data.nr != SYS_write || alone_any(a))
		return;
	if (!a->files->flush)
		a->files->flush = loop_add_timer(a->loop, clock_mono_ns() + WRITTEN_NS, on_flush, a);
	if (a->files->flush && window_offer(a, req, MIN(room, WINDOW_BYTES)))
		a->files->writes = f;
}

/* For a call that a window could have answered, too. */
static int answer_kept(struct agent *a, const struct seccomp_notif *req, struct guest_file *f, uint64_t at, int64_t ret)
{
	int r;

	begin_reading(a, req, f, at);
	r = agent_answer(a, req->id, ret, 0);
	return r < 0 ? r : 1;
}

static int serve_read(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		      const struct transfer *t)
{
	struct agent *a = g->a;
	struct content *c = &f->content;
	uint64_t from = t->at ? req->data.args[3] : f->position, left, want;
	uint64_t done = g->held.id == req->id ? g->held_done : 0;
	static struct places p;
	int r;

	if ((int64_t)from < 0 || !get_places(a, req->data.args, t->vector, &p))
		return 0;
	left = f->size > from ? f->size - from : 0;
	want = p.bytes < left ? p.bytes : left;
	/* Content is fetched for one thread at a time, and only for those that read on. */
	if (t->at && f->direct < 0 &&
	    (from < c->begin || from + want > c->asked || any_reads(a, f, CALL_NEEDS_CONTENT)))
		return 0;
	if (any_reads(a, f, CALL_NEEDS_CONTENT))
		return wait_for(g, CALL_NEEDS_TURN, req, 0);
	do {
		while (done < want && from + done >= c->begin && from + done < c->end) {
			struct iovec here = content_span(c, from + done, from + want < c->end ? from + want : c->end);

			if (scatter_bytes(a, &p, done, here.iov_base, here.iov_len) < 0)
				return 0; /* home knows what such a read gives */
			done += here.iov_len;
		}
		r = want ? read_ahead(a, f, from + done, want - done) : 0;
		if (r < 0)
			return r == -EIO ? 0 : r;
	} while (done < want && f->direct >= 0);
	if (done < want)
		return wait_for(g, CALL_NEEDS_CONTENT, req, done);
	a->files_news |= any_reads(a, f, CALL_NEEDS_TURN);
	if (!t->at)
		f->position += done;
	if (!t->vector)
		return answer_kept(a, req, f, from + done, (int64_t)done);
	r = agent_answer(a, req->id, (int64_t)done, 0);
	return r < 0 ? r : 1;
}

static int serve_write(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		       const struct transfer *t)
{
	struct agent *a = g->a;
	struct wire_file_write m = {.file = f->id, .placed = t->at, .at = t->at ? req->data.args[3] : 0};
	static struct places p;
	uint8_t *to;
	int r = 0;

	if ((t->at && f->pipe.heard_ns) || (int64_t)m.at < 0 || !get_places(a, req->data.args, t->vector, &p) ||
	    !p.bytes || p.bytes > WRITE_MOST)
		return 0;
	buf_clear(&a->segments);
	to = buf_reserve(&a->segments, p.bytes);
	if (!to)
		return 0;
	m.content = (struct wire_bytes){to, (uint32_t)p.bytes};
	for (size_t i = 0; r == 0 && i < p.n; i++) {
		r = agent_mem_read(a, (uint64_t)(uintptr_t)p.v[i].iov_base, to, p.v[i].iov_len);
		to += p.v[i].iov_len;
	}
	if (r < 0)
		return 0; /* home knows how much of it is written */
	r = end_writing(a);
	if (r < 0 || p.bytes > room_of(f) || (r = put_written(a, f, &m)) < 0)
		return r;
	begin_writing(a, req, f);
	r = agent_answer(a, req->id, (int64_t)p.bytes, 0);
	if (f->pipe.heard_ns && f->pipe.written * PIPE_SHARE >= f->pipe.most) /* more room comes only in return */
		agent_send_on(a);
	else
		send_soon(a);
	return r < 0 ? r : 1;
}

static int serve_seek(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f)
{
	int64_t to = (int64_t)req->data.args[1], base;

	switch ((int)req->data.args[2]) {
	case SEEK_SET:
		base = 0;
		break;
	case SEEK_CUR:
		base = (int64_t)f->position;
		break;
	case SEEK_END:
		base = (int64_t)f->size;
		break;
	default:
		return 0;
	}
	/* How far behind its end a file may be read is the file system's. */
	if (__builtin_add_overflow(to, base, &to) || to < 0 || (uint64_t)to > f->size)
		return 0;
	f->position = (uint64_t)to;
	return answer_kept(g->a, req, f, f->position, to);
}

/* What home said holds until anybody says anything more, and no longer than a question would take: others may change
 * the attributes. */
static int serve_attributes(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f, uint64_t to)
{
	struct agent *a = g->a;
	int r;

	if (direct_is_seen(a) || f->frames != a->frames || f->seq != a->seq ||
	    clock_mono_ns() - f->since_ns > FRESH_NS ||
	    agent_mem_write(a, to, f->attributes, sizeof(f->attributes)) < 0)
		return 0;
	r = agent_answer(a, req->id, 0, 0);
	return r < 0 ? r : 1;
}

/* The answer needs nobody, and the news travels with what is sent next. */
static int serve_close(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f)
{
	struct agent *a = g->a;
	struct wire_file_closed m = {.file = f->id};
	int r;

	if (f->touched || a->files->locks)
		return 0;
	forget_file(a, f);
	r = files_flush(a);
	if (r == 0)
		r = wire_file_closed_encode(&m, link_out(a->link));
	if (r == 0)
		r = agent_answer(a, req->id, 0, 0);
	return r < 0 ? r : 1;
}

static bool names_nothing(struct agent *a, uint64_t path)
{
	char first;

	return agent_mem_read(a, path, &first, 1) == 0 && !first;
}

static int serve_call(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f)
{
	const __u64 *args = req->data.args;
	unsigned nr = (unsigned)req->data.nr;

	for (size_t i = 0; i < ARRAY_SIZE(transfers); i++) {
		if (transfers[i].nr != nr || transfers[i].writes != f->written)
			continue;
		return f->written ? serve_write(g, req, f, &transfers[i]) : serve_read(g, req, f, &transfers[i]);
	}
	switch (f->written ? UINT_MAX : nr) {
	case SYS_close:
		return serve_close(g, req, f);
	case SYS_lseek:
		return serve_seek(g, req, f);
	case SYS_fstat:
		return serve_attributes(g, req, f, args[1]);
	case SYS_newfstatat:
		return args[3] == AT_EMPTY_PATH && names_nothing(g->a, args[1]) ? serve_attributes(g, req, f, args[2])
										: 0;
	case SYS_ioctl:
		return args[1] == TCGETS ? answer_kept(g->a, req, f, f->position, -ENOTTY) : 0;
	default:
		return 0;
	}
}

/* Is it one that windows are good for? */
static bool is_small(const struct seccomp_notif *req, const struct guest_file *f)
{
	int nr = req->data.nr;

	if (nr == SYS_lseek || nr == SYS_ioctl)
		return !f->written;
	return (f->written ? nr == SYS_write : nr == SYS_read || nr == SYS_pread64) && req->data.args[2] <= SMALL;
}

int files_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	struct guest_file *f = find_by_fd(a, (int)req->data.args[0]);
	int r;

	if (!f)
		return 0;
	if (!f->written && !is_leased(a, f))
		return give_back(a, f);
	end_reading(a, f);
	if (f->direct >= 0)
		served_directly(a);
	if (!is_small(req, f))
		f->streak = 0;
	else if (f->streak < OFTEN)
		f->streak++;
	r = f->streak == OFTEN ? windows_prepare(g, req) : 0;
	if (r == 0)
		r = serve_call(g, req, f);
	a->files->served += r > 0;
	return r;
}

uint64_t files_direct_bytes(struct agent *a)
{
	uint64_t bytes = a->files->direct_bytes;

	a->files->direct_bytes = 0;
	return bytes;
}

int files_tell_served(struct agent *a)
{
	struct wire_file_served m = {.calls = a->files->served};

	a->files->served = 0;
	return m.calls ? wire_file_served_encode(&m, link_out(a->link)) : 0;
}

void files_go_on(struct agent *a)
{
	a->files_news = false;
	for (size_t i = 0; i < a->threads_n; i++) {
		struct guest_thread *g = a->threads[i];

		if (g->call.phase == CALL_NEEDS_CONTENT || g->call.phase == CALL_NEEDS_TURN)
			agent_take_held(g);
	}
}

/* ---- what home says -------------------------------------------------------------------------------------------- */

static int refuse_file(struct agent *a, uint32_t id)
{
	int r = wire_file_back_encode(&(struct wire_file_back){.file = id}, link_out(a->link));

	return r < 0 ? r : agent_send(a);
}

/* Home has offered it behind the call `seq`. Is one of another thread under way, which may move or close it? */
static bool is_in_use(const struct agent *a, uint64_t seq, int fd, bool written)
{
	for (size_t i = 0; i < a->threads_n; i++) {
		const struct agent_call *c = &a->threads[i]->call;

		if (c->phase == CALL_AT_HOME && c->seq != seq && needs_it_home(c->nr, c->args, fd, written))
			return true;
	}
	return false;
}

/* NULL: there is no room for it. */
static struct guest_file *new_file(struct agent *a, uint32_t fd, bool written)
{
	bool fits = fd <= INT_MAX && a->files->n < FILES_MOST;
	struct guest_file **v = fits ? reallocarray(a->files->v, a->files->n + 1, sizeof(struct guest_file *)) : NULL;
	struct guest_file *f = v ? calloc(1, sizeof(*f)) : NULL;

	if (v)
		a->files->v = v;
	if (f && !written && !(f->content.ring = ring_take(a)))
		free(take_ptr(f));
	if (!f)
		return NULL;
	f->fd = (int)fd;
	f->direct = -1;
	f->written = written;
	v[a->files->n++] = f;
	return f;
}

/* NULL: it was refused. */
static struct guest_file *add_file(struct agent *a, uint64_t seq, uint32_t fd, uint32_t id, bool written, int *ret)
{
	bool wanted = seq >= a->files->spread && !find_by_fd(a, (int)fd) && !find_by_id(a, id) &&
		      !is_in_use(a, seq, (int)fd, written);
	struct guest_file *f = wanted ? new_file(a, fd, written) : NULL;

	*ret = f ? 0 : refuse_file(a, id);
	if (f)
		f->id = id;
	return f;
}

static void begin_kept(const struct agent *a, struct guest_file *f, uint64_t position, const uint8_t *attributes)
{
	f->position = f->told = position;
	content_begin(&f->content, position);
	memcpy(f->attributes, attributes, sizeof(f->attributes));
	f->size = (uint64_t)((const struct stat *)f->attributes)->st_size;
	f->frames = a->frames + 1; /* the REPLY */
	f->seq = a->seq;
	f->since_ns = clock_mono_ns();
}

int file_kept(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_file_kept m;
	struct guest_file *f;
	int r = wire_file_kept_decode(&m, body, n);

	if (r < 0 || m.attributes.len != sizeof(f->attributes) || m.position > INT64_MAX)
		return -EPROTO;
	f = add_file(a, m.seq, m.fd, m.file, false, &r);
	if (!f)
		return r;
	begin_kept(a, f, m.position, m.attributes.data);
	f->content.asked += m.content.len;
	content_add(&f->content, m.position, m.content.data, m.content.len);
	return 0;
}

int file_direct(struct agent *a, const uint8_t *body, size_t n)
{
	_cleanup_close_ int fd = -1;
	struct wire_file_direct m;
	struct ticket ticket;
	struct guest_file *f;
	struct stat st;
	int r = wire_file_direct_decode(&m, body, n);

	if (r < 0 || m.attributes.len != sizeof(f->attributes) || m.pass.len != sizeof(ticket) ||
	    m.position > INT64_MAX)
		return -EPROTO;
	memcpy(&ticket, m.pass.data, sizeof(ticket));
	fd = ticket_redeem(&ticket, clock_mono_ns() + TICKET_NS);
	if (fd < 0)
		log_some(LOG_INFO_, "guest %d reads a file of this node by way of its home: %s", a->home_pid,
			 strerror(-fd));
	if (fd < 0 || fstat(fd, &st) < 0 || !look_soon(a))
		return refuse_file(a, m.file);
	f = add_file(a, m.seq, m.fd, m.file, false, &r);
	if (!f)
		return r;
	begin_kept(a, f, m.position, m.attributes.data);
	f->size = (uint64_t)st.st_size;
	f->direct = take_fd(&fd);
	return 0;
}

int file_ahead(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_file_ahead m;
	int r = wire_file_ahead_decode(&m, body, n);

	if (r < 0)
		return r;
	(void)add_file(a, m.seq, m.fd, m.file, true, &r);
	return r;
}

int pipe_room(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_pipe_room m;
	struct guest_file *f;
	int r = wire_pipe_room_decode(&m, body, n);

	if (r < 0 || m.seq != a->seq)
		return r;
	f = find_by_fd(a, (int)m.fd);
	/* The first one comes before the REPLY; a later one may meet a pipe that a signal has taken away. */
	if (!f && a->threads_n == 1 && a->threads[0]->call.phase == CALL_AT_HOME && !signals_wait(a->threads[0])) {
		f = new_file(a, m.fd, true);
	} else if (f && !f->pipe.heard_ns) {
		return -EPROTO;
	}
	if (!f)
		return 0;
	f->pipe.until = m.until;
	f->pipe.most = m.pages;
	f->pipe.heard_ns = clock_mono_ns();
	return 0;
}

int file_recalled(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_file_recall m;
	struct guest_file *f;
	int r = wire_file_recall_decode(&m, body, n);

	f = r < 0 ? NULL : find_by_id(a, m.file);
	if (f)
		r = give_back(a, f);
	return r < 0 ? r : agent_send(a); /* that it was closed may still wait */
}
