/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stops a deputy, and lets it sleep again. Any stop may turn out to be for a signal or for job control, so this file
 * belongs with those.
 * Promise: a signal that a stop reveals is handed over, held or left to the kernel, and never dropped. Must not: answer
 * a call.
 */
#include "stop.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "home/core/mailbox.h"
#include "home/core/transfer.h"
#include "jobctl.h"
#include "lent_mask.h"
#include "signals.h"

#include <errno.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <termios.h>

#include "base/file.h"

/* Returns true if the deputy's read() waits for a minimum count, and would return less if it were interrupted. */
static bool waits_for_minimum(const struct deputy *d)
{
	int fd = (int)d->call.m.args[0], least = 0;
	mode_t type = d->call.m.nr == SYS_read ? proc_fd_type(d->s->pid, fd) : 0;
	_cleanup_close_ int copy = -1;
	struct termios mode;

	if (type != S_IFSOCK && type != S_IFCHR)
		return false;
	copy = proc_copy_fd(d->s->pid, fd);
	if (type == S_IFSOCK)
		return getsockopt(copy, SOL_SOCKET, SO_RCVLOWAT, &least, &(socklen_t){sizeof(least)}) == 0 && least > 1;
	return tcgetattr(copy, &mode) == 0 && !(mode.c_lflag & ICANON) && mode.c_cc[VMIN] > 1;
}

int deputy_stop(struct deputy *d)
{
	if (d->signal_timer) {
		loop_remove(d->signal_timer);
		d->signal_timer = nullptr;
	}
	while (d->t.stop == TRACEE_RUNNING) {
		int r = tracee_interrupt(&d->t);

		if (r == 0)
			r = tracee_wait(&d->t, deputy_deadline(d));
		if (r < 0)
			return r;
		if (d->t.stop == TRACEE_ENDED)
			return process_ended(d->s);
		r = signal_loan_unblock(d);
		if (r < 0)
			return r;
		if (d->t.stop == TRACEE_SIGNAL)
			r = signals_arrived(d);
		else if (d->t.stop == TRACEE_EVENT || d->t.stop == TRACEE_GROUP)
			r = jobctl_tell(d->s);
		if (r < 0)
			return r;
	}
	return 0;
}

int deputy_take_stop(struct deputy *d)
{
	if (d->t.stop == TRACEE_ENDED)
		return process_ended(d->s);
	if (d->t.stop == TRACEE_SIGNAL && signals_arrived(d) < 0)
		return -ECANCELED;
	return deputy_stop(d);
}

int deputy_pause(struct deputy *d)
{
	struct regs regs = deputy_asleep(d);
	int r = mailbox_send_there(d);

	if (r > 0)
		d->state = DEPUTY_IDLE;
	if (r != 0)
		return r < 0 ? r : 0;
	r = tracee_set_regs(&d->t, &regs);
	if (r == 0 && !d->awaits_guest)
		r = tracee_unmask(&d->t);
	if (r == 0)
		r = tracee_resume(&d->t, TRACEE_CONT, 0);
	if (r == 0)
		d->state = DEPUTY_IDLE;
	return r;
}

int deputy_idle(struct deputy *d)
{
	int r = deputy_is_held(d) ? 0 : jobctl_wait(d);

	if (r != 0)
		return r < 0 ? r : 0;
	if (deputy_is_held(d)) { /* A second signal would overwrite the held one. */
		d->state = DEPUTY_HELD;
		return 0;
	}
	return deputy_pause(d);
}

int deputy_idle_all(struct shepherd *s)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < s->threads_n; i++) {
		if (s->threads[i]->t.stop != TRACEE_RUNNING && s->threads[i]->state != DEPUTY_BUSY)
			r = deputy_idle(s->threads[i]);
	}
	/* SIGCONT may have arrived during the move, in a thread that is in a call. */
	return r < 0 ? r : jobctl_tell(s);
}

int deputy_ask_aside(struct deputy *d)
{
	bool for_move = d->s->postcopy->drop || d->s->precopy->state != PRECOPY_NONE;
	int r;

	if (d->state != DEPUTY_BUSY || d->call.cut || d->t.group_stop || !sysc_waits(d->call.m.nr))
		return 0;
	if (!for_move && waits_for_minimum(d)) /* Only a move may cut such a read short. */
		return 0;
	r = (d->call.met & CALL_MET_ASIDE) ? 0 : tracee_interrupt(&d->t);
	if (r < 0)
		return r;
	d->call.met |= CALL_MET_ASIDE;
	return 1;
}

/* A deputy that has stepped aside has done so for this purpose, so it is preferred. */
static struct deputy *find_free(const struct shepherd *s)
{
	struct deputy *found = nullptr;

	for (size_t i = 0; i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];

		if (d->state == DEPUTY_ASIDE)
			return d;
		if (!found && (d->state == DEPUTY_IDLE || d->state == DEPUTY_PARKED))
			found = d;
	}
	return found;
}

struct deputy *deputy_borrow(struct shepherd *s, int *ret_error)
{
	struct deputy *d = find_free(s);
	int r = d ? deputy_stop(d) : 0;

	if (d && r == 0)
		r = tracee_mask_all(&d->t);
	for (size_t i = 0; !d && r == 0 && i < s->threads_n; i++)
		r = deputy_ask_aside(s->threads[i]);
	*ret_error = r < 0 ? r : 0;
	return r < 0 ? nullptr : d;
}

int deputy_give_back(struct deputy *d)
{
	int r = tracee_unmask(&d->t);

	return r < 0 || d->state == DEPUTY_ASIDE ? r : deputy_idle(d);
}

int call_take_home(struct deputy *d, unsigned reason)
{
	int r = deputy_stop(d);

	if (fate_is_pending(d->s))
		return -ECANCELED;
	d->call.phase = CALL_WAITS;
	d->state = DEPUTY_HELD;
	shepherd_want_home(d->s, reason, d->call.m.nr);
	return r;
}
