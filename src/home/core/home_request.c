/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records that the process has to come home. step.c starts the move once the present handler has returned.
 * Must not: start a move, or talk to the host.
 */
#include "home_request.h"

#include "wire/reasons.h"

void shepherd_want_home(struct shepherd *s, unsigned reason, unsigned nr)
{
	bool known = s->request->pending && s->request->reason == reason; /* A failed return is requested again. */

	s->request->pending = true;
	s->request->optional = false;
	s->request->reason = reason;
	s->request->nr = nr;
	if (known)
		return;
	s->request->last_reason = reason;
	if ((reason == REASON_CALL_HOME || reason == REASON_FORK || reason == REASON_EXEC) &&
	    nr < ARRAY_SIZE(s->counts))
		s->counts[nr].brought_home++;
}

void shepherd_want_home_now(struct shepherd *s, unsigned reason)
{
	if (!s->request->pending || s->request->optional) {
		s->request->pending = true;
		s->request->optional = false;
		s->request->reason = reason;
		s->request->nr = 0;
	}
	loop_remove(s->retry->timer);
	s->retry->timer = nullptr;
}

void shepherd_prefer_home(struct shepherd *s, unsigned reason)
{
	if (s->request->pending)
		return;
	shepherd_want_home(s, reason, 0);
	s->request->optional = true;
}

void shepherd_cancel_home(struct shepherd *s)
{
	s->request->pending = false;
}

bool shepherd_home_now(const struct shepherd *s)
{
	return s->request->pending && !s->retry->timer && !s->lent && s->link;
}

void retry_forget(struct shepherd *s)
{
	loop_remove(s->retry->timer);
	s->retry->timer = nullptr;
	s->retry->failed = 0;
	s->retry->since_ns = 0;
}
