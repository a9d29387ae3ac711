/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The position of a file without a lease. It is home's, and may be shared. If it is not, home tells it
 * (LOAN_SYNC), and the guest seeks and reads without a trip: Fortran opens even its input for writing.
 * The position of a file with a lease is ours. If others share it, home is kept up to date.
 * Promise: home has the position before it writes there or makes any call. Must not: take one that a call or a write
 * of another thread may have changed since.
 *
 * SEEK_END is a trip. So is SEEK_CUR until home has told the position, which it never does with O_APPEND.
 */
#include "lent.h"
#include "guest/core/link.h"

#include <errno.h>
#include <unistd.h>

#include "base/clock.h"

#define TELL_NS (10 * NSEC_PER_MSEC)

int positions_told(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_loan_sync m;
	struct guest_file *f;
	int r = wire_loan_sync_decode(&m, body, n);

	f = r < 0 || m.what != LOAN_SYNC_POSITION ? nullptr : lent_by_id(a, m.loan);
	if (!f)
		return r;
	if (f->loan.kind == LOAN_READ)
		return -EPROTO;
	if (m.value > AT_MOST || lent_has_written_since(a, m.seq) ||
	    threads_may_change(a, m.seq, f->loan.fd, SYSC_LEAVES_POSITION))
		return 0;
	f->position = f->told = m.value;
	f->has_position = true;
	return 0;
}

static int send_seek(struct agent *a, struct guest_file *f, uint64_t position)
{
	const struct wire_loan_sync m = {.loan = f->loan.id, .what = LOAN_SYNC_POSITION, .value = position};

	f->jumped = true;
	f->cached.at = position;
	return wire_loan_sync_encode(&m, link_out(a->link));
}

int positions_set(struct agent *a, struct guest_file *f, uint64_t position)
{
	f->position = f->told = position;
	return send_seek(a, f, position);
}

int positions_tell(struct agent *a, struct guest_file *f)
{
	if (f->shared)
		reads_end(a, f);
	if (!(f->has_position || f->shared) || f->position == f->told)
		return 0;
	return positions_set(a, f, f->position);
}

/* The window closes, so the guest's next read sets the timer again. */
static int tell_shared(struct agent *a)
{
	struct guest_file *f;
	int r = 0;

	for (size_t i = 0; r == 0 && (f = lent_next(a, LOANS_OF(LOAN_READ), &i));)
		r = f->shared ? positions_tell(a, f) : 0;
	return r;
}

static void on_tell(void *arg)
{
	struct agent *a = arg;

	a->loans->tell = nullptr;
	if (tell_shared(a) < 0)
		agent_end(a, 1, "out of memory");
	(void)agent_send(a);
}

int positions_before_write(struct agent *a)
{
	return a->loans->tell ? tell_shared(a) : 0;
}

bool positions_tell_soon(struct agent *a)
{
	if (!a->loans->tell)
		a->loans->tell = loop_add_timer(a->loop, clock_mono_ns() + TELL_NS, on_tell, a);
	return a->loans->tell;
}

bool positions_are_movable(const struct guest_file *f)
{
	return f->loan.kind != LOAN_DEVICE;
}

/* If others may share the position, the seek goes home in its turn, as a write does. */
int positions_move(struct agent *a, struct guest_file *f, uint64_t to)
{
	if (f->has_position) {
		f->position = to;
		return 0;
	}
	f->trial -= f->trial > 0;
	writes_note_effect(a);
	return send_seek(a, f, to);
}

int positions_seek(struct agent *a, const struct seccomp_notif *req, struct guest_file *f)
{
	int whence = (int)req->data.args[2], r;
	uint64_t to = req->data.args[1];
	bool between_writes = a->loans->writes && f->turn.in_window;

	if (!positions_are_movable(f) || !(whence == SEEK_SET || (whence == SEEK_CUR && f->has_position)))
		return 0;
	r = writes_end(a);
	to += whence == SEEK_CUR ? f->position : 0;
	if (r < 0 || to > AT_MOST || (r = positions_move(a, f, to)) < 0)
		return r;
	if (between_writes)
		writes_begin(a, req, &f->loan);
	r = answer_error(answer_value(&a->guest, req->id, (int64_t)to));
	writes_send_soon(a);
	return r < 0 ? r : 1;
}
