/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Signals that the process ignores: the kernel does not even wake it for them, unless it is traced.
 * Promise: none of them ends or shortens a call of a deputy, or of a thread that is traced at home. A handler that
 * another thread sets meanwhile gets those that come after it, and no others.
 *
 * They are blocked for as long as the call lasts. SIGCONT is not: it does something also when it is ignored.
 *
 * Setting an action for one of them drops it in all threads, if it is pending. A handler that another thread sets may
 * restart the call, which gives sockets and sigtimedwait() a new timeout.
 */
#include "ignored_signals.h"
#include "home/core/deputy.h"
#include "home/core/mailbox.h"
#include "signals.h"
#include "home/core/home_request.h"

#include <errno.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "wire/reasons.h"

#define BIT(sig) (1ULL << ((sig) - 1))
#define IGNORED_BY_DEFAULT (BIT(SIGCHLD) | BIT(SIGURG) | BIT(SIGWINCH)) /* signal(7) */
#define FLOOD 2000 /* in a second; each takes a stop, of 50 us or more */
#define OVERRUNS_MOST 100 /* count for one signal: its timer may just have been blocked for long */

struct ignored {
	bool known;
	uint64_t set;
	uint64_t came, since_ns; /* how many have stopped a deputy within this second */
};

struct ignored *ignored_new(void)
{
	return calloc(1, sizeof(struct ignored));
}

void ignored_forget(struct shepherd *s)
{
	s->ignored->known = false;
}

static int load_ignored_set(struct shepherd *s, pid_t tid)
{
	struct inspect now;
	int r = s->ignored->known ? 0 : inspect_signals(tid, &now);

	if (r < 0 || s->ignored->known)
		return r;
	s->ignored->set = (now.sig_ignored | (IGNORED_BY_DEFAULT & ~now.sig_caught)) &
			  ~(BIT(SIGCONT) | BIT(SIGKILL) | BIT(SIGSTOP));
	s->ignored->known = true;
	return 0;
}

int ignored_block(struct deputy *d)
{
	int r = load_ignored_set(d->s, d->t.pid);

	return r < 0 ? r : tracee_mask_more(&d->t, d->s->ignored->set);
}

/* What is neither blocked nor wanted would have been dropped instead of waited for. */
static int narrow_wait(struct deputy *d)
{
	uint64_t set;
	int r = tracee_read(&d->t, d->call.args[0], &set, sizeof(set));

	set &= ~d->t.more;
	return r < 0 ? r : tracee_write(&d->t, d->call.args[0], &set, sizeof(set));
}

/* One with a mask of its own begins anew after them, and keeps its time. For others the mask stays what it is where
 * that does no harm: everybody can see it, proc(5). */
static bool needs_blocking(const struct deputy *d)
{
	const struct wire_call *m = &d->call.m;

	return sysc_cut_by_signal(m->nr, m->args) && (d->call.undisturbed || sysc_disturbed(m->nr, m->args));
}

int ignored_during(struct deputy *d, uint64_t *ret)
{
	bool needs = needs_blocking(d);
	int r = needs ? load_ignored_set(d->s, d->t.pid) : 0;

	*ret = needs && r == 0 ? d->s->ignored->set : 0;
	return r;
}

int ignored_enter(struct deputy *d)
{
	unsigned nr = d->call.m.nr;
	int r;

	if (!needs_blocking(d))
		return 0;
	r = ignored_block(d);
	return r == 0 && nr == SYS_rt_sigtimedwait && d->t.more && d->call.args[0] ? narrow_wait(d) : r;
}

int ignored_waiting(struct deputy *d)
{
	struct inspect now;
	uint64_t open;

	if (load_ignored_set(d->s, d->t.pid) < 0 || inspect_signals(d->t.pid, &now) < 0)
		return -1;
	open = now.sig_waiting & ~now.sig_blocked;
	return open & ~d->s->ignored->set ? -1 : open != 0;
}

/* Its last call, or that of another thread, may have changed an action without our having heard of it yet. */
bool ignored_surely(struct deputy *d, int sig)
{
	if (d->t.stop == TRACEE_SIGNAL && d->ignored_stop == d->t.stops)
		return true;
	return d->s->threads_n == 1 && call_is(&d->call.m) != SYSC_IS_SIGACTION &&
	       load_ignored_set(d->s, d->t.pid) == 0 && (d->s->ignored->set & BIT(sig));
}

void ignored_count(struct deputy *d)
{
	struct ignored *i = d->s->ignored;
	uint64_t now = clock_mono_ns();

	if (now > i->since_ns + NSEC_PER_SEC) {
		i->since_ns = now;
		i->came = 0;
	}
	i->came += 1 + (d->t.info.si_code == SI_TIMER ? MIN((unsigned)d->t.info.si_overrun, OVERRUNS_MOST) : 0);
	if (i->came > FLOOD)
		shepherd_prefer_home(d->s, REASON_SIGNAL);
}

bool ignored_came(struct deputy *d, int sig)
{
	struct inspect now;

	return load_ignored_set(d->s, d->t.pid) == 0 && inspect_signals(d->t.pid, &now) == 0 &&
	       (d->s->ignored->set & ~now.sig_blocked & BIT(sig));
}

/* Does the signal wait for the thread only because that is traced? */
static bool holds_back(const struct deputy *d, uint64_t bit)
{
	uint64_t besides = d->t.more | mailbox_blocks(d);
	bool wants = d->state == DEPUTY_BUSY && call_is(&d->call.m) == SYSC_IS_SIGWAIT && !(besides & bit);
	struct inspect now;

	return !wants && inspect_signals(d->t.pid, &now) == 0 &&
	       (now.sig_waiting & bit & ~(d->t.masked ? d->t.saved_mask : now.sig_blocked & ~besides));
}

/* A thread may have taken the signal, and we have not heard of it yet. Ask only after none is left to take. */
static void note_taken(struct shepherd *s, int sig)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		if (tracee_stands_before(&s->threads[i]->t) == sig)
			s->threads[i]->ignored_stop = s->threads[i]->t.stops + 1;
	}
}

bool ignored_needs_drop(struct deputy *by)
{
	struct shepherd *s = by->s;
	uint64_t sig = by->call.m.args[0];

	if (s->threads_n == 1 || call_is(&by->call.m) != SYSC_IS_SIGACTION || !by->call.m.args[1] || !sig ||
	    sig >= _NSIG || load_ignored_set(s, by->t.pid) < 0 || !(s->ignored->set & BIT(sig)))
		return false;
	for (size_t i = 0; i < s->threads_n; i++) {
		if (s->threads[i] != by && holds_back(s->threads[i], BIT(sig)))
			return true;
	}
	note_taken(s, (int)sig);
	return false;
}

int ignored_drop(struct deputy *by)
{
	int sig = (int)by->call.m.args[0], r = signals_repeat_action(by, sig);

	note_taken(by->s, sig);
	return r;
}

/* Libraries ask for the action of SIGPIPE, or ignore it again, around each of their calls. */
static bool is_still_ignored(struct deputy *by, uint64_t sig)
{
	return load_ignored_set(by->s, by->t.pid) == 0 && (by->s->ignored->set & BIT(sig));
}

int ignored_changed(struct deputy *by)
{
	struct shepherd *s = by->s;
	uint64_t sig = by->call.m.args[0];
	int r = 0;

	ignored_forget(s);
	for (size_t i = 0; r == 0 && sig && sig < _NSIG && i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];

		if (d == by || d->state != DEPUTY_BUSY || !((d->t.more | d->call.blocks) & BIT(sig)) ||
		    d->t.stop != TRACEE_RUNNING || is_still_ignored(by, sig))
			continue;
		r = tracee_interrupt(&d->t);
		if (r == 0)
			d->call.met |= CALL_MET_HANDLER;
	}
	return r == -ESRCH ? 0 : r;
}
