/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reading ahead in a pipe. With the reply to a read, the host gets a copy of the bytes that follow (PIPE_CONTENT). They
 * stay in the pipe until the host says that the guest has read them (PIPE_TAKEN). The loan ends before the guest's next
 * call at home.
 * Promise: whenever the deputy makes a call or the process moves, the pipe holds exactly what the guest has not read.
 * Must not: lend from a pipe that another process can read, unless that only waits for the guest (idle_ancestors.c);
 * keep it open between two loans.
 *
 * tee(2) looks into a pipe, but always from its first byte. So the copy goes through a pipe of our own, from which we
 * drop what the host has already. Only references to pages move for that.
 */
#include "pipe_reads.h"
#include "home/core/deputy.h"
#include "lent.h"
#include "home/core/link.h"
#include "pipe_ends.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/log.h"

#define AHEAD_LEAST (16U << 10)
#define PIECE (256U << 10) /* goes before the reply, or twice what the guest reads in one call */
#define WORTH_READS 64 /* that the pipe can fill, for which we search for other readers */
#define IN_VAIN_MOST 8 /* then one read in 128 brings a loan */

struct pipe_reads {
	int fd; /* the guest's */
	int copy[2], null;
	uint64_t streamed; /* bytes that the guest has read */
	uint64_t ahead; /* so many the host should have in hand */
	unsigned in_vain, skip; /* loans in a row of which nothing was read; reads that bring none */
	struct waiters waiters; /* that have the pipe, too */
	bool shared; /* another reader has turned up: this loan is the last */
	struct {
		int own; /* our end of the pipe; negative: there is no loan */
		uint64_t seq, bytes; /* of the read that it follows */
		uint64_t sent, taken;
	} loan;
};

void pipe_reads_forget(struct shepherd *s)
{
	_cleanup_free_ struct pipe_reads *p = take_ptr(s->loans->pipe_reads);

	if (!p)
		return;
	cleanup_closep(&p->copy[0]);
	cleanup_closep(&p->copy[1]);
	cleanup_closep(&p->null);
	cleanup_closep(&p->loan.own);
}

bool pipe_reads_have(const struct shepherd *s, int fd)
{
	return s->loans->pipe_reads && s->loans->pipe_reads->fd == fd;
}

void pipe_reads_note(struct deputy *d)
{
	struct pipe_reads *p = d->s->loans->pipe_reads;

	if (p && p->loan.own >= 0 && d->s->threads_n > 1) {
		(void)close(take_fd(&p->loan.own));
		d->s->loans->loan_crossed = true;
	}
	if (p && (p->shared || p->waiters.woken || p->loan.own >= 0 ||
		  sysc_leaves(d->call.m.nr, d->call.m.args, p->fd) == SYSC_LEAVES_NOTHING))
		pipe_reads_forget(d->s);
}

static uint64_t bytes_in(int own)
{
	int bytes;

	return ioctl(own, FIONREAD, &bytes) < 0 ? 0 : (uint64_t)bytes;
}

/* A pipe that carries short messages is not worth the search for other readers. */
static bool is_own_stream(struct shepherd *s, int fd, int64_t got, struct waiters *ret)
{
	_cleanup_close_ int own = pipe_is_unnamed(s, fd) ? pipe_open_end(s, fd, O_RDONLY) : -1;
	struct stat st;

	return own >= 0 && (got >= PIPE_PAGE || bytes_in(own) > MIN(WORTH_READS * (uint64_t)got, PIPE_PAGE)) &&
	       fstat(own, &st) == 0 && pipe_end_is_own(s, fd, &st, S_IRUSR, ret);
}

void pipe_reads_add(struct deputy *d, int fd, int64_t got)
{
	struct shepherd *s = d->s;
	struct waiters waiters;
	struct pipe_reads *p;

	if (!pipe_may_be_lent(d, true) || !is_own_stream(s, fd, got, &waiters))
		return;
	lent_count_anew(s, fd); /* for when it is forgotten, as at each fork */
	pipe_reads_forget(s);
	p = s->loans->pipe_reads = malloc(sizeof(*p));
	if (!p)
		return;
	*p = (struct pipe_reads){.fd = fd, .copy = {-1, -1}, .waiters = waiters, .loan.own = -1};
	p->null = open("/dev/null", O_WRONLY | O_CLOEXEC);
	if (p->null < 0 || pipe2(p->copy, O_CLOEXEC | O_NONBLOCK) < 0)
		pipe_reads_forget(s);
}

/* False: the pipe had fewer. */
static bool drop_bytes(const struct pipe_reads *p, int from, uint64_t bytes)
{
	for (ssize_t n; bytes; bytes -= (uint64_t)n) {
		n = splice(from, NULL, p->null, NULL, bytes, SPLICE_F_NONBLOCK);
		if (n <= 0)
			return false;
	}
	return true;
}

/* Reads the n bytes that our pipe has, and returns how many of them the host may have. `to` has room for one more.
 *
 * A writer with O_DIRECT makes packets, at whose end a read stops and drops the rest: pipe(2). If our read reaches a
 * byte that we have added, there are none. Else the last page that it gives may be one. */
static uint32_t read_copy(const struct pipe_reads *p, uint8_t *to, ssize_t n)
{
	ssize_t got;

	(void)!write(p->copy[1], "", 1); /* fails if the pipe is full */
	got = read(p->copy[0], to, (size_t)n + 1);
	if (got > n)
		return (uint32_t)n - 1;
	return got > (ssize_t)PIPE_PAGE ? (uint32_t)got - PIPE_PAGE : 0;
}

/* Bytes behind those that the host has, `most` at most. It never gets the pipe's last byte: a read that has waited
 * there for more, and has kept a signal waiting, must not sleep when it comes here after all. */
static uint32_t peek_bytes(const struct pipe_reads *p, uint8_t *to, uint64_t most)
{
	uint64_t has = p->loan.sent - p->loan.taken;
	ssize_t more = tee(p->loan.own, p->copy[1], has + most + 1, SPLICE_F_NONBLOCK) - (ssize_t)has;
	uint32_t got = more > 1 && drop_bytes(p, p->copy[0], has) ? read_copy(p, to, more) : 0;

	(void)drop_bytes(p, p->copy[0], PIPE_STREAM_BYTES);
	return got;
}

static struct wire_bytes next_content(struct shepherd *s, struct pipe_reads *p)
{
	uint64_t has = p->loan.sent - p->loan.taken, least = MAX(AHEAD_LEAST, 2 * p->loan.bytes), most;

	static_assert(sizeof(s->page_buffer) >= PIPE_STREAM_BYTES, "room for all that may be ahead");
	p->ahead = MIN(MAX(MAX(p->ahead, least), p->loan.taken / 2), PIPE_STREAM_BYTES - PIPE_PAGE);
	/* Looking costs the same for little as for much. */
	if (has > p->ahead - p->ahead / 8 || p->shared || shepherd_moves(s) || !loans_are_allowed(s) ||
	    !idle_ancestors_sleep(&p->waiters))
		return (struct wire_bytes){0};
	most = p->loan.sent ? p->ahead - has : MIN(p->ahead, MAX(PIECE, least));
	if (pipe_pages(p->copy[0]) * PIPE_PAGE <= p->ahead) /* if Linux refuses that, we see less far */
		(void)fcntl(p->copy[0], F_SETPIPE_SZ, MIN(pipe_pages(p->loan.own) * PIPE_PAGE, PIPE_STREAM_BYTES));
	return (struct wire_bytes){s->page_buffer, peek_bytes(p, s->page_buffer, most)};
}

static int put_content(struct shepherd *s, struct pipe_reads *p, struct wire_bytes content)
{
	struct wire_pipe_content m = {.seq = p->loan.seq, .at = p->loan.sent, .content = content};

	p->loan.sent += content.len;
	s->bytes_out += content.len;
	return wire_pipe_content_encode(&m, link_out(s->link));
}

int pipe_reads_offer(struct deputy *d, int64_t got)
{
	const struct wire_call *m = &d->call.m;
	struct shepherd *s = d->s;
	struct pipe_reads *p = s->loans->pipe_reads;
	uint64_t asked = sysc_transfer(m->nr).vector ? (uint64_t)got : m->args[2];
	struct wire_bytes content;

	if (!got || !pipe_reads_have(s, (int)m->args[0]) || s->loans->loan_crossed || !pipe_may_be_lent(d, true))
		return 0;
	/* The pipe is about to be enlarged. Then it may hold enough for reads that no loan has served. */
	if (p->streamed < PIPE_STREAM_BYTES && p->streamed + (uint64_t)got >= PIPE_STREAM_BYTES)
		p->skip = p->in_vain = 0;
	if (p->skip) {
		p->skip--;
		p->streamed += (uint64_t)got;
		return 0;
	}
	if ((uint64_t)got < asked && p->streamed >= PIPE_STREAM_BYTES) /* it has emptied the pipe */
		return 0;
	p->loan = (__typeof__(p->loan)){.own = pipe_open_end(s, p->fd, O_RDONLY), .seq = m->seq, .bytes = asked};
	if (p->loan.own < 0)
		return 0;
	(void)pipe_note_stream(p->loan.own, &p->streamed, (uint64_t)got);
	content = next_content(s, p);
	if (content.len >= p->loan.bytes)
		return put_content(s, p, content);
	(void)close(take_fd(&p->loan.own));
	return 0;
}

/* What the guest has not read was sent in vain. That is kept in proportion to what it has read. */
static void end_loan(struct pipe_reads *p)
{
	bool ran_dry = p->loan.sent - p->loan.taken < p->loan.bytes;

	(void)close(take_fd(&p->loan.own));
	p->ahead = ran_dry ? 2 * p->loan.taken : p->loan.taken / 2;
	p->in_vain = p->loan.taken ? 0 : MIN(p->in_vain + 1, IN_VAIN_MOST);
	p->skip = (1U << p->in_vain) / 2;
}

int pipe_taken(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct pipe_reads *p = s->loans->pipe_reads;
	struct wire_pipe_taken m;
	int r = wire_pipe_taken_decode(&m, body, n);

	if (r == 0 && s->loans->loan_crossed && m.last && !m.bytes) {
		s->loans->loan_crossed = false;
		return 0;
	}
	if (r < 0 || !p || p->loan.own < 0 || m.bytes > p->loan.sent - p->loan.taken)
		return -EPROTO;
	(void)pipe_note_stream(p->loan.own, &p->streamed, m.bytes);
	/* What the host still has of its copy is no longer in the pipe. */
	if (!p->shared && !drop_bytes(p, p->loan.own, m.bytes)) {
		p->shared = true;
		log_some(LOG_WARN_,
			 "process %d: another process reads the pipe at descriptor %d, and has got the same bytes",
			 s->pid, p->fd);
	}
	p->loan.taken += m.bytes;
	if (m.last) {
		end_loan(p);
		return 0;
	}
	r = put_content(s, p, next_content(s, p));
	return r < 0 ? r : shepherd_send(s);
}
