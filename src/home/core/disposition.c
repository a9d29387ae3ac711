/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds out what the kernel will do with a signal, and whether a pending one ends the process.
 * Must not: stop a deputy, or change its signals.
 */
#include "disposition.h"
#include "deputy.h"
#include "home_request.h"

#include <errno.h>

#include "base/rlimits.h"

static bool has_signal(uint64_t mask, int sig)
{
	return (mask >> (sig - 1)) & 1;
}

enum disposition disposition_of(const struct deputy *d, const struct inspect *facts, int sig)
{
	if (has_signal(facts->sig_caught, sig))
		return DISPOSITION_HANDLER;
	if (has_signal(facts->sig_ignored, sig) && sig != SIGSTOP)
		return DISPOSITION_IGNORE;
	switch (sig) {
	case SIGCHLD:
	case SIGURG:
	case SIGWINCH:
	case SIGCONT:
		return DISPOSITION_IGNORE;
	case SIGSTOP:
	case SIGTSTP:
	case SIGTTIN:
	case SIGTTOU:
		return DISPOSITION_STOP;
	case SIGQUIT:
	case SIGILL:
	case SIGTRAP:
	case SIGABRT:
	case SIGBUS:
	case SIGFPE:
	case SIGSEGV:
	case SIGXCPU:
	case SIGXFSZ:
	case SIGSYS:
		/* A core dump needs the process's memory. */
		return rlimits_allow_core(d->t.pid) ? DISPOSITION_AT_HOME : DISPOSITION_TERMINATE;
	default:
		return DISPOSITION_TERMINATE;
	}
}

/* With SA_NODEFER, no mask holds back the next signal. All those sent to a silent host would nest there at once. */
bool signals_pile_up(const struct deputy *d)
{
	return d->signals_given >= d->signals_answered + AHEAD_MOST;
}

/* The kernel delivers the lowest deliverable signal first. The thread's own mask counts, not that for injected
 * calls. */
bool signals_fatal_waits(const struct deputy *d)
{
	struct inspect now;
	int sig = tracee_stands_before(&d->t);

	if (inspect_signals(d->t.pid, &now) < 0)
		return false;
	if (sig && disposition_of(d, &now, sig) != DISPOSITION_IGNORE)
		return disposition_of(d, &now, sig) == DISPOSITION_TERMINATE;
	now.sig_waiting &= ~(d->t.masked ? d->t.saved_mask : now.sig_blocked);
	for (sig = 1; sig < _NSIG; sig++)
		if (has_signal(now.sig_waiting, sig) && disposition_of(d, &now, sig) != DISPOSITION_IGNORE)
			return disposition_of(d, &now, sig) == DISPOSITION_TERMINATE;
	return false;
}

int signals_fatal_first(const struct deputy *d)
{
	struct inspect now;
	uint64_t acting = 0;
	int sig;

	if (!tracee_signal_waits(&d->t) || inspect_signals(d->t.pid, &now) < 0)
		return 0;
	for (sig = 1; sig < _NSIG; sig++)
		if (has_signal(now.sig_waiting & ~d->t.saved_mask, sig) &&
		    disposition_of(d, &now, sig) != DISPOSITION_IGNORE)
			acting |= 1ULL << (sig - 1);
	sig = tracee_first_signal(&d->t, acting);
	return sig && disposition_of(d, &now, sig) == DISPOSITION_TERMINATE ? sig : 0;
}

int signals_fatal_behind_pile(const struct deputy *d)
{
	bool awaits_room = d->s->request->room.none;
	struct inspect now;

	if (!d->signal || !(signals_pile_up(d) || awaits_room) || inspect_signals(d->t.pid, &now) < 0)
		return 0;
	now.sig_waiting &= ~(d->t.masked ? d->t.saved_mask : now.sig_blocked);
	for (int sig = 1; sig < _NSIG; sig++)
		if (has_signal(now.sig_waiting, sig) && disposition_of(d, &now, sig) == DISPOSITION_TERMINATE)
			return sig;
	return 0;
}
