/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads of a file that home has lent (file.c), from content that is fetched ahead of the guest.
 * Promise: a read gets all that the file has for it, as at home. A file that is not read is back within a second,
 * as its lease fails every writer that opens with O_NONBLOCK. Must not: ask whether the lease still holds, which
 * file_serve() has done.
 */
#include "lent.h"
#include "guest/core/link.h"
#include "guest/memory/access.h"
#include "guest/cache/cache.h"
#include "guest/core/stats.h"
#include "guest/core/affinity.h"

#include <errno.h>
#include <stdckdint.h>
#include <string.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"

#define PIECE (256U << 10) /* asked for at once */
#define TRIP_MOST RING_BYTES /* a longer pread() comes in pieces, which home sends while the host copies */
#define JUMP_BYTES (32U << 10) /* at 2 Gb/s, they cost as much as a trip */
#define STRIDE (RING_BYTES / 4) /* so far a window is moved at a time */
#define STRIDE_NS (100 * NSEC_PER_MSEC) /* the window of a guest that takes longer for that is not moved */
#define VIEW_BYTES \
	(RING_BYTES / 2) /* of a new one: at its end the agent hears from the guest, in time to ask for more */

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
		a->loans->direct_bytes += (uint64_t)got;
	}
	return 0;
}

/* As far as that has the content. */
static void read_twin(const struct agent *a, struct guest_file *f, uint64_t until)
{
	struct content *c = &f->content;

	while (c->end < until) {
		struct iovec to = content_span(c, c->end, until);

		if (!dedup_read(a, &f->twin, c->end, to.iov_base, to.iov_len))
			return;
		c->asked = c->end += to.iov_len;
	}
}

static bool lies_here(const struct guest_file *f)
{
	return f->direct >= 0 || f->twin.fd >= 0;
}

/* -EIO: it is left to home. */
static int fetch_until(struct agent *a, struct guest_file *f, uint64_t until)
{
	struct content *c = &f->content;
	int r = 0;

	if (until == c->asked)
		return 0;
	if (!lent_look_soon(a))
		return -ENOMEM;
	if (f->direct >= 0)
		return read_direct(a, f, until);
	read_twin(a, f, until);
	if (c->asked == until)
		return 0;
	while (r == 0 && c->asked < until) {
		bool there;
		uint64_t bytes = cached_run(a, f, c->asked, MIN(until - c->asked, PIECE), &there);

		r = cached_ask(a, f, c->asked, (uint32_t)bytes);
		c->asked += bytes;
	}
	return r < 0 ? r : agent_send(a);
}

/* Returns by how many bytes. */
static uint64_t note_position(struct agent *a, struct guest_file *f, uint64_t position)
{
	uint64_t bytes = position > f->position ? position - f->position : 0;

	f->position = position;
	stats_window(a, SYS_read, f->loan.fd, bytes, f->direct >= 0);
	return bytes;
}

void reads_end(struct agent *a, struct guest_file *f)
{
	if (f->window)
		(void)note_position(a, f, window_position(a, f->loan.fd));
	f->window = false;
}

/* The window of a guest that reads on shows all that has come, and more is fetched. Returns how far the guest has read
 * since the last time. */
static uint64_t move_window(struct agent *a, struct guest_file *f)
{
	struct content *c = &f->content;
	uint64_t position, bytes, until;
	struct window_view v;
	int r;

	if (!f->window || !window_hold(a, f->loan.fd, &position))
		return 0;
	bytes = note_position(a, f, position);
	if (!bytes || !content_reaches(c, position)) {
		window_show_next(a, f->loan.fd, nullptr);
		return 0;
	}
	until = content_plan(c, position, 0, f->size);
	v = content_view(c, f->size, f->size);
	window_show_next(a, f->loan.fd, &v);
	r = fetch_until(a, f, until);
	if (r < 0 && r != -EIO)
		agent_end(a, 1, "out of memory");
	return v.last ? 0 : bytes;
}

static void on_stride(void *arg)
{
	struct agent *a = arg;
	struct pace *p = &a->loans->reading;
	uint64_t most = 0;
	struct guest_file *f;
	bool open = false;

	p->timer = nullptr;
	for (size_t i = 0; (f = lent_next(a, LOANS_OF(LOAN_READ), &i));) {
		uint64_t bytes = move_window(a, f);

		most = MAX(most, bytes);
		open |= f->window;
	}
	affinity_note_speed(a, most, p->every_ns);
	if (open && p->every_ns < STRIDE_NS) /* if that fails, the guest calls at the end of its window */
		(void)pace_set(p, a->loop, pace_next(p, most, STRIDE, STRIDE_NS), on_stride, a);
}

/* Trips come in groups, and each reply would wait behind what is fetched. So that is done when the group is over. */
void reads_note_reply(struct agent *a)
{
	pace_shift(&a->loans->reading);
}

int reads_content(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_file_content m;
	struct guest_file *f;
	int r = wire_file_content_decode(&m, body, n);

	if (r < 0)
		return r;
	f = lent_by_id(a, m.file);
	if (!f) /* given back meanwhile */
		return 0;
	cached_note_read(a, f, m.at, m.content);
	if (f->loan.kind != LOAN_READ)
		return scans_content(a, f, m.content);
	if (!m.content.len) /* home will say what is wrong */
		return file_give_back(a, &f->loan);
	content_add(&f->content, m.at, m.content.data, m.content.len);
	a->loans_due = true;
	return 0;
}

int reads_same(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_file_same m;
	int r = wire_file_same_decode(&m, body, n);
	struct guest_file *f = r < 0 ? nullptr : lent_by_id(a, m.file);

	if (!f)
		return r;
	if (f->loan.kind != LOAN_READ)
		return scans_content(a, f, (struct wire_bytes){nullptr, m.bytes});
	if (m.round == f->content.round) /* else the ring may have other bytes there by now */
		content_confirm(&f->content, m.at, m.bytes);
	a->loans_due = true;
	return 0;
}

/* As much of a read as is here, from *done on. */
static int copy_content(struct agent *a, const struct content *c, const struct places *p, uint64_t from, uint64_t want,
			uint64_t *done)
{
	while (*done < want && from + *done >= c->begin && from + *done < c->end) {
		struct iovec here = content_span(c, from + *done, MIN(from + want, c->end));
		int r = answer_write(&a->guest, (struct answer_out){*done, here.iov_base, here.iov_len, p});

		if (r < 0)
			return r;
		*done += here.iov_len;
	}
	return 0;
}

static bool any_reads(const struct agent *a, const struct guest_file *f)
{
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		if (a->guest.threads[i]->call.phase == CALL_NEEDS_CONTENT &&
		    (int)a->guest.threads[i]->held.data.args[0] == f->loan.fd)
			return true;
	}
	return false;
}

/* The rest of such a read comes from the same position. */
static bool is_half_read(const struct agent *a, const struct guest_file *f)
{
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		const struct guest_thread *g = a->guest.threads[i];
		const uint64_t *args = (const uint64_t *)g->held.data.args;

		if (g->call.phase == CALL_NEEDS_CONTENT && (int)args[0] == f->loan.fd &&
		    !sysc_transfer_made((unsigned)g->held.data.nr, args).at)
			return true;
	}
	return false;
}

/* Calls that follow the one that is about to be answered find what lies around `at`. */
static void begin_reading(struct agent *a, const struct seccomp_notif *req, struct guest_file *f, uint64_t at)
{
	const struct window_view v = content_view(&f->content, at + VIEW_BYTES, f->size);

	if (f->turn.streak < 2 || !f->begun || is_half_read(a, f) || !windows_table(a) ||
	    !content_reaches(&f->content, at) || !lent_look_soon(a))
		return;
	f->window = window_show(a, req, &v, f->position);
	if (f->window && sysc_transfer((unsigned)req->data.nr).at) /* if it reads on, we hear of it next there */
		f->read_to = v.end;
	if (f->window && !v.last)
		(void)pace_set(&a->loans->reading, a->loop, PACE_FASTEST_NS, on_stride, a);
}

/* For a call that a window could have answered, too. */
int reads_answer(struct agent *a, const struct seccomp_notif *req, struct guest_file *f, uint64_t at, int64_t ret)
{
	begin_reading(a, req, f, at);
	return answer_value(&a->guest, req->id, ret);
}

/* Has what a pread() wants been asked for, or is it worth that? */
static bool is_near(struct guest_file *f, uint64_t from, uint64_t want, bool was_held)
{
	const struct content *c = &f->content;

	return was_held || c->whole || (from >= c->begin && from <= c->asked && c->asked > c->begin) ||
	       lent_reads_on(f, from, want);
}

/* A database looks ahead at one page of its tree, and comes back. What lies between is kept. */
static bool looks_ahead(const struct guest_file *f, uint64_t from, uint64_t want)
{
	return want <= NEAR && from > f->read_to + NEAR && from > f->content.begin && from < f->content.asked &&
	       !lies_here(f) && !f->content.whole;
}

/* In a font, an archive or a database, it comes back to what it has read. For each column of an array it jumps ahead
 * many times, and back once. Once all that has cost as much as the whole file would, the host keeps all of it. */
static void note_jump(struct agent *a, struct guest_file *f, uint64_t from, bool placed)
{
	struct content *c = &f->content;
	bool back = placed ? from < f->read_to && (from < c->begin || from >= c->asked) : from < c->begin;
	bool jumps = back || from > c->asked;

	f->jumps += jumps;
	if (jumps && !placed && !c->whole && !lies_here(f)) /* it waits for a trip, which a pread() makes as a call */
		a->loans->served += SERVED_PER_TRIP;
	if (back && !c->whole && f->jumps > f->size / JUMP_BYTES && !content_keep_all(a, c, f->size))
		f->jumps = 0;
}

static int serve_look_ahead(struct agent *a, const struct seccomp_notif *req, struct guest_file *f,
			    const struct places *p, uint64_t from, uint64_t want)
{
	uint64_t done = 0;

	f->read_to = from + want;
	if (copy_content(a, &f->content, p, from, want, &done) < 0 || done < want)
		return 0;
	return answer_value(&a->guest, req->id, (int64_t)done);
}

/* Home reads ahead without a trace, and sets the access time when it hears of the guest's first read. */
static int note_begun(struct agent *a, struct guest_file *f)
{
	f->begun = true;
	if (f->notes_read)
		cache_forget_inode(a, f->inode);
	return f->direct >= 0 ? 0
			      : wire_file_ask_encode(&(struct wire_file_ask){.file = f->loan.id}, link_out(a->link));
}

int reads_serve(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		const struct sysc_transfer *t)
{
	struct agent *a = g->a;
	struct content *c = &f->content;
	uint64_t from = t->at ? req->data.args[3] : f->position, left, want;
	uint64_t done = g->held.id == req->id ? g->held_done : 0;
	static struct places p;
	int r;

	if ((int64_t)from < 0 || !iovecs_of(a, req->data.args, t->vector, &p) || p.bytes > INT64_MAX - from)
		return 0;
	r = p.bytes && !f->begun ? note_begun(a, f) : 0;
	if (r < 0)
		return r;
	left = f->size > from ? f->size - from : 0;
	want = p.bytes < left ? p.bytes : left;
	if (want && g->held.id != req->id && !any_reads(a, f))
		note_jump(a, f, from, t->at);
	if (t->at && g->held.id != req->id && looks_ahead(f, from, want))
		return serve_look_ahead(a, req, f, &p, from, want);
	/* Content is fetched for one thread at a time, and only for those that read on or read much. */
	if (!t->at)
		f->row = 0;
	else if (!lies_here(f) && p.bytes <= TRIP_MOST &&
		 (any_reads(a, f) || !is_near(f, from, want, g->held.id == req->id)))
		return 0;
	if (any_reads(a, f))
		return answer_later(g, CALL_NEEDS_TURN, req, 0);
	do {
		if (copy_content(a, c, &p, from, want, &done) < 0)
			return 0; /* home knows what such a read gives */
		r = want ? fetch_until(a, f, content_plan(c, from + done, want - done, f->size)) : 0;
		if (r < 0)
			return r == -EIO ? 0 : r;
	} while (done < want && lies_here(f));
	if (done < want)
		return answer_later(g, CALL_NEEDS_CONTENT, req, done);
	if (t->at)
		f->read_to = from + done;
	else
		f->position += done;
	if (!t->vector || !t->at)
		return reads_answer(a, req, f, from + done, (int64_t)done);
	return answer_value(&a->guest, req->id, (int64_t)done);
}

int reads_seek(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f)
{
	int64_t to = (int64_t)req->data.args[1], base;

	if (is_half_read(g->a, f))
		return answer_later(g, CALL_NEEDS_TURN, req, 0);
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
	if (ckd_add(&to, to, base) || to < 0 || (uint64_t)to > f->size)
		return 0;
	f->position = (uint64_t)to;
	return reads_answer(g->a, req, f, f->position, to);
}

/* As cat -n asks before each read. The kernel, too, cuts the number down to an int: do_vfs_ioctl() in fs/ioctl.c. */
int reads_tell_rest(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f)
{
	uint32_t rest = (uint32_t)(f->size - f->position);

	if (is_half_read(g->a, f))
		return answer_later(g, CALL_NEEDS_TURN, req, 0);
	if (answer_write(g->proc, (struct answer_out){req->data.args[2], &rest, sizeof(rest)}) < 0)
		return 0;
	return reads_answer(g->a, req, f, f->position, 0);
}
