/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Files of home that the guest reads and writes here, without a trip for each call.
 * Promise: no byte of a leased file is given out that home would not show at the same moment (those of readahead.c may
 * be up to 10 ms old); what is written is there before anybody can learn of it.
 * Must not: answer for a descriptor that anybody else reads by, or go on when home may be gone.
 *
 * Home keeps others from writing a file that is read (a lease, src/home/loan/read.c). It lends one at its open(), or at
 * the third read in a row. From then on the descriptor's position is ours, and the content comes ahead of the guest.
 * The file goes back at the events of wire/loans.def. read.c, readahead.c, write.c, position.c, device.c and flags.c
 * answer the calls.
 *
 * The content may also come from a cache (revalidate.c), or from an equal system file of this node (memory/dedup.c).
 * A file of /mfs may lie on this node. We read that by the executor's own open file, whose lease says for how long.
 *
 * A guest that makes many small calls in a row gets a window (stub/windows.c). One for reading is closed before
 * anything else is done with its descriptor. The one for writing serves all files, and is emptied before home hears
 * anything else.
 */
#include "lent.h"
#include "guest/time/clock.h"
#include "direct.h"
#include "guest/core/link.h"
#include "guest/memory/access.h"
#include "guest/core/stats.h"
#include "guest/core/threads.h"
#include "guest/stub/windows.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "image/twin.h"
#include "syscalls/question.h"
#include "wire/ticket.h"

#define TICKET_NS NSEC_PER_SEC

#define OFTEN 16 /* small calls in a row, which are worth a window */
#define LONG (4U << 20) /* so much more of a file is worth one at once */
#define SMALL (128U << 10)
#define ROW 4 /* so many of them are worth asking ahead */
#define LOOK_NS NSEC_PER_SEC /* so long one stays open for reading; home waits for two seconds beyond the term */

static void forget_file(struct agent *a, struct guest_file *f)
{
	loan_remove(&a->loans->table, &f->loan);
	if (f->content.ring)
		content_release(a, &f->content);
	if (f->content.whole > RING_BYTES) /* rings_trim() */
		(void)lent_look_soon(a);
	cleanup_closep(&f->direct);
	cleanup_closep(&f->twin.fd);
	free(f);
	threads_note_lease(a);
	a->loans_due = true; /* for those that wait for content */
}

int file_give_back(struct agent *a, struct loan *l)
{
	struct guest_file *f = file_of(l);
	struct loan_tags tags = {0};
	uint32_t id = l->id;
	int r;

	reads_end(a, f);
	scans_close_window(a);
	r = writes_flush(a); /* who waits for this file finds all that the guest wrote before its last read */
	if (f->position != f->told)
		loan_set(&tags, LOAN_TAG_POSITION, f->position);
	forget_file(a, f);
	return r < 0 || !id ? r : loan_put_return(link_out(a->link), id, LOAN_USED, &tags);
}

static bool is_leased(const struct agent *a, const struct guest_file *f)
{
	return f->direct >= 0 ? fcntl(f->direct, F_GETLEASE) == F_RDLCK : term_lasts(a);
}

void lent_before_message(struct agent *a)
{
	struct guest_file *f;

	for (size_t i = 0; (f = lent_next(a, LOANS_OF(LOAN_READ), &i));) {
		if (f->window && f->direct >= 0 && !is_leased(a, f))
			reads_end(a, f);
	}
}

/* Also for a direct file that nobody reads: if its executor has died, writers wait for us. */
static void on_look(void *arg)
{
	struct agent *a = arg;
	struct guest_file *f;
	bool direct = false;

	for (size_t i = 0; (f = lent_next(a, LOANS_OF(LOAN_READ), &i));) {
		reads_end(a, f);
		direct |= f->direct >= 0;
		if (f->direct >= 0 && !is_leased(a, f) && file_give_back(a, &f->loan) < 0)
			agent_end(a, 1, "out of memory");
	}
	rings_trim(a);
	if (a->loans->cache)
		blocks_rest(a->loans->cache);
	a->loans->look = direct ? loop_add_timer(a->loop, clock_mono_ns() + LOOK_NS, on_look, a) : nullptr;
	if (a->state == AGENT_RUNNING)
		(void)agent_send(a);
}

bool lent_look_soon(struct agent *a)
{
	if (!a->loans->look)
		a->loans->look = loop_add_timer(a->loop, clock_mono_ns() + LOOK_NS, on_look, a);
	return a->loans->look;
}

/* What the call may do to the file at home. */
static void note_trip(struct guest_file *f, const struct seccomp_notif *req, unsigned events)
{
	bool moves = events & (LOAN_AT_SEEK | LOAN_AT_CLOSE), leased = f->loan.kind == LOAN_READ;

	if ((int)req->data.args[0] == f->loan.fd)
		f->touched |= !sysc_question((unsigned)req->data.nr, call_args(req)).asks;
	else
		f->touched |= !leased && (moves || (events & LOAN_AT_POSITION));
	if (!leased && moves)
		f->cached.at = PLACE_UNKNOWN;
}

int file_sync(struct agent *a, struct loan *l, const struct seccomp_notif *req, unsigned *events)
{
	struct guest_file *f = file_of(l);
	int r;

	if (req)
		note_trip(f, req, *events);
	if (req && opens_trial_ends_by(f, (unsigned)req->data.nr, call_args(req)))
		*events |= LOAN_AT_TRIAL;
	/* Home has the position of one that is read only by pread(), as a database is. */
	if (f->position == f->told && !f->window)
		*events &= ~(unsigned)LOAN_AT_POSITION;
	if (loan_ends_at(l->kind, *events))
		return 0;
	r = positions_tell(a, f);
	f->has_position &= !(*events & LOAN_AT_SEEK);
	return r;
}

/* ---- calls ----------------------------------------------------------------------------------------------------- */

bool lent_reads_on(struct guest_file *f, uint64_t at, uint64_t bytes)
{
	bool near = at + NEAR >= f->read_to && at <= f->read_to + NEAR;

	f->read_to = at + bytes;
	f->row = near ? MIN(f->row + 1, ROW) : 0;
	return f->row == ROW;
}

/* The answer needs nobody, and the news travels with what is sent next, by on_look() at the latest. */
static int serve_close(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f)
{
	struct agent *a = g->a;
	uint32_t id = f->loan.id;
	int r;

	if (f->touched || a->loans->locks || !lent_look_soon(a))
		return CALL_PASSES;
	forget_file(a, f);
	r = writes_flush(a);
	if (r == 0)
		r = loan_put_return(link_out(a->link), id, LOAN_CLOSED, nullptr);
	return r < 0 ? r : answer_value(&a->guest, req->id, 0);
}

static int serve_leased(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
			const struct sysc_transfer *t)
{
	if (t->reads && !t->flags)
		return reads_serve(g, req, f, t);
	switch (call_is(req)) {
	case SYSC_IS_CLOSE:
		return serve_close(g, req, f);
	case SYSC_IS_SEEK:
		return reads_seek(g, req, f);
	case SYSC_IS_UNREAD:
		return reads_tell_rest(g, req, f);
	default:
		return opens_serve(g->a, req, f);
	}
}

static int serve_call(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		      const struct sysc_transfer *t)
{
	int r;

	if (f->loan.kind == LOAN_READ)
		return serve_leased(g, req, f, t);
	if (f->loan.kind == LOAN_DEVICE)
		return devices_serve(g, req, f, t);
	if (t->writes && !t->flags && f->loan.kind != LOAN_SCAN)
		return writes_serve(g, req, f, t);
	if (t->reads && !t->flags && (t->at || f->has_position))
		return scans_serve(g, req, f, t);
	r = call_is(req) == SYSC_IS_SEEK ? positions_seek(g->a, req, f) : CALL_PASSES;
	return r != CALL_PASSES ? r : opens_serve(g->a, req, f);
}

/* Is it one that windows are good for? */
static bool is_small(const struct seccomp_notif *req, const struct guest_file *f)
{
	const struct sysc_transfer t = sysc_transfer((unsigned)req->data.nr);
	enum sysc_meaning is = call_is(req);
	bool leased = f->loan.kind == LOAN_READ;

	if (is == SYSC_IS_SEEK && !leased)
		return f->turn.written_at && req->data.args[2] <= SEEK_CUR;
	if (is == SYSC_IS_SEEK || is == SYSC_IS_ISATTY || is == SYSC_IS_UNREAD)
		return leased;
	if (t.vector)
		return !t.at && leased == t.reads;
	return (t.reads || (t.writes && !leased)) && req->data.args[2] <= SMALL;
}

static unsigned events_by_time(struct agent *a, const struct guest_file *f)
{
	if (f->loan.kind != LOAN_READ)
		return opens_trial_has_expired(f) ? LOAN_AT_TRIAL : 0;
	return is_leased(a, f) && (!f->shared || positions_tell_soon(a)) ? 0 : LOAN_AT_TERM;
}

int file_serve(struct guest_thread *g, const struct seccomp_notif *req, struct loan *l)
{
	const struct sysc_transfer t = sysc_transfer_made((unsigned)req->data.nr, call_args(req));
	struct guest_file *f = file_of(l);
	struct agent *a = g->a;
	int r;

	if (loan_ends_at(l->kind, events_by_time(a, f)))
		return file_give_back(a, l);
	reads_end(a, f);
	if (f->direct >= 0)
		stats_directly(a);
	if (f->direct >= 0 && t.reads) /* its lease is not home's */
		epoch_note(a->epoch, EPOCH_EFFECT);
	if (!is_small(req, f))
		f->turn.streak = 0;
	else if (f->turn.streak < OFTEN)
		f->turn.streak++;
	r = f->turn.streak == OFTEN || (f->turn.streak >= 2 && f->size > f->position + LONG) ? windows_prepare(g, req)
											     : 0;
	return r != CALL_PASSES ? r : serve_call(g, req, f, &t);
}

/* ---- what home says -------------------------------------------------------------------------------------------- */

bool lent_has_written_since(const struct agent *a, uint64_t seq)
{
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		const struct agent_call *c = &a->guest.threads[i]->call;

		if (c->phase == CALL_AT_HOME && c->seq == seq)
			return a->loans->wrote_ns >= c->since_ns;
	}
	return true;
}

struct guest_file *lent_new(struct agent *a, struct loan l)
{
	_cleanup_free_ struct guest_file *f = loan_count(&a->loans->table, LOANS_FILES) < FILES_MOST
						  ? calloc(1, sizeof(*f))
						  : nullptr;

	if (!f)
		return nullptr;
	f->loan = l;
	f->direct = f->twin.fd = -1;
	f->used_ns = clock_mono_ns();
	if (loan_add(&a->loans->table, &f->loan) < 0)
		return nullptr;
	if (l.kind == LOAN_READ && !(f->content.ring = ring_take(a, RING_BYTES))) {
		loan_remove(&a->loans->table, &f->loan);
		return nullptr;
	}
	return take_ptr(f);
}

/* May another thread have moved, closed or shared it since the call that it follows from? */
static bool is_contested(const struct agent *a, const struct loan_grant *m)
{
	const struct loan *l = &m->loan;

	return m->seq < a->loans->spread ||
	       threads_may_change(a, m->seq, l->fd,
				  l->kind == LOAN_READ ? SYSC_LEAVES_POSITION : SYSC_LEAVES_NOTHING) ||
	       (l->copy >= 0 && (loan_by_fd(&a->loans->table, LOANS_ALL, l->copy) ||
				 threads_may_change(a, m->seq, l->copy, SYSC_LEAVES_POSITION)));
}

/* A file of /mfs that lies on this node; or -errno. */
static int redeem_ticket(struct agent *a, struct wire_bytes given, uint64_t *ret_size)
{
	_cleanup_close_ int fd = -1;
	struct ticket ticket;
	struct stat st;

	if (given.len != sizeof(ticket))
		return -EPROTO;
	memcpy(&ticket, given.data, sizeof(ticket));
	fd = ticket_redeem(&ticket, clock_mono_ns() + TICKET_NS);
	if (fd < 0) {
		log_some(LOG_INFO_, "guest %d reads a file of this node by way of its home: %s", a->guest.home_pid,
			 strerror(-fd));
		return fd;
	}
	if (fstat(fd, &st) < 0 || !lent_look_soon(a))
		return -EIO;
	*ret_size = (uint64_t)st.st_size;
	return take_fd(&fd);
}

static void begin_reading(struct agent *a, struct guest_file *f, const struct loan_tags *t)
{
	struct wire_bytes content = t->data[LOAN_TAG_CONTENT];

	f->position = f->told = t->value[LOAN_TAG_POSITION];
	f->shared = loan_has(t, LOAN_TAG_SHARED);
	f->notes_read = loan_has(t, LOAN_TAG_NOTES_READ);
	f->inode = t->value[LOAN_TAG_NOTES_READ];
	content_begin(&f->content, f->position);
	f->content.asked += content.len;
	if (content.len)
		content_add(&f->content, f->position, content.data, content.len);
	if (loan_has(t, LOAN_TAG_DIGEST))
		f->twin = dedup_open(a, t->data[LOAN_TAG_PATH], f->size, t->data[LOAN_TAG_DIGEST], TWIN_OPENED_MOST);
}

int file_take(struct agent *a, const struct loan_grant *m)
{
	const struct loan_tags *t = &m->tags;
	enum loan_kind kind = m->loan.kind;
	uint64_t size = t->value[LOAN_TAG_SIZE];
	_cleanup_close_ int direct = -1;
	struct guest_file *f;

	if (m->loan.fds_n != 1 || !m->loan.id != (kind == LOAN_DEVICE) ||
	    t->value[LOAN_TAG_GIVES] > DEVICE_GIVES_RANDOM)
		return -EPROTO;
	if (kind == LOAN_WRITE)
		writes_note_grant(a, t->value[LOAN_TAG_CREDIT]);
	if (is_contested(a, m))
		return LOAN_NOT_NOW;
	if (kind == LOAN_READ && loan_has(t, LOAN_TAG_TICKET) &&
	    (direct = redeem_ticket(a, t->data[LOAN_TAG_TICKET], &size)) < 0)
		return LOAN_NOT_THERE;
	f = lent_new(a, m->loan);
	if (!f)
		return LOAN_NOT_NOW;
	f->size = size;
	f->direct = take_fd(&direct);
	f->device = (struct guest_device){loan_has(t, LOAN_TAG_TAKES), t->value[LOAN_TAG_GIVES]};
	f->trial = kind == LOAN_WRITE && loan_has(t, LOAN_TAG_TRIAL) ? FILE_OFTEN : 0;
	if (loan_has(t, LOAN_TAG_INODE))
		f->cached = (struct cache_place){blocks_name(t->value[LOAN_TAG_DEVICE], t->value[LOAN_TAG_INODE]),
						 kind == LOAN_WRITE ? t->value[LOAN_TAG_POSITION] : 0};
	opens_note(a, f, m->seq);
	if (kind == LOAN_READ)
		begin_reading(a, f, t);
	return LOAN_USED;
}
