/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records that the process has ended, is lost, or runs another program at home. end.c then acts on that.
 * Promise: a fate is only replaced by a later one in enum fate. Must not: do more than record the fate, as its
 * callers may be in the middle of anything.
 */
#include "fate.h"
#include "deputy.h"

#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>

#include "base/log.h"
#include "base/readers.h"
#include "image/ending.h"
#include "wire/reasons.h"

struct ending *end_new(void)
{
	return calloc(1, sizeof(struct ending));
}

void end_forget(struct shepherd *s)
{
	*s->ending = (struct ending){0};
}

static int note_fate(struct shepherd *s, enum fate fate, unsigned reason, const char *why)
{
	struct ending *e = s->ending;

	assert(fate != FATE_NONE);
	if (fate > e->fate) {
		e->fate = fate;
		e->reason = reason;
		(void)snprintf(e->why, sizeof(e->why), "%s", why);
	}
	e->pending = true;
	return -ECANCELED;
}

bool fate_take(struct shepherd *s)
{
	if (!s->ending->pending)
		return false;
	assert(s->ending->fate != FATE_NONE);
	s->ending->pending = false;
	s->state = SHEPHERD_ENDS;
	return true;
}

int deputy_lost(struct shepherd *s, const char *why)
{
	return note_fate(s, FATE_LOST, REASON_LINK_LOST, why);
}

int deputy_lost_for(struct shepherd *s, unsigned reason, const char *why)
{
	return note_fate(s, FATE_LOST, reason, why);
}

int host_lost(struct shepherd *s, unsigned reason, const char *why)
{
	s->ending->by_host |= s->ending->fate == FATE_NONE;
	return note_fate(s, FATE_LOST, reason, why);
}

const char *end_take_lost_host(struct shepherd *s)
{
	bool lost = s->ending->by_host && s->ending->fate == FATE_LOST;

	s->ending->by_host = false;
	return lost ? s->ending->why : nullptr;
}

int deputy_kill(struct shepherd *s, unsigned reason, const char *why)
{
	return note_fate(s, FATE_KILL, reason, why);
}

int process_ended(struct shepherd *s)
{
	return note_fate(s, FATE_EXITED, 0, "");
}

int process_executed(struct shepherd *s)
{
	return note_fate(s, FATE_EXECUTED, 0, "");
}

bool deputy_ends(const struct shepherd *s)
{
	return (s->threads_n && tracee_end_is_held(&s->threads[0]->t)) || ending_thread(s->pid);
}

void end_kill_lost(const pid_t *pids, size_t n)
{
	size_t readers = readers_kill_with(pids, n);

	if (readers)
		log_warn("process %d is lost, so %zu processes that read its output are ended by SIGKILL", pids[0],
			 readers);
}

void end_lost_child(pid_t pid)
{
	end_kill_lost(&pid, 1);
}
