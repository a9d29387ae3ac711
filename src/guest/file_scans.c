/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest that goes through a file by pread() which it also writes, as a database does. Such a file gets no lease, so
 * what follows the bytes that it asks for serves only the calls that come at once.
 * Promise: it is as if the guest had made those calls at the moment when home read. Must not: use that content once the
 * guest may have learned or done anything else, or a clock could show it to be older than HOLDS_NS (moment.c).
 */
#include "lent.h"
#include "alone.h"
#include "calls.h"
#include "link.h"
#include "memory.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "../base/clock.h"

#define ASK_LEAST (32U << 10)
#define HOLDS_NS (2300 * NSEC_PER_USEC) /* from the question on; a later answer serves only the call that waited */

/* Twice as much as the guest has come through while the last answer held. */
static int ask_for_content(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f)
{
	struct agent *a = g->a;
	struct scan *s = &a->files->scan;
	uint64_t at = req->data.args[3], used = s->file == f->id && at > s->at ? at - s->at : 0;
	struct wire_file_ask m = {.file = f->id, .at = at};
	int r = files_flush(a);

	m.bytes = (uint32_t)MIN(MAX(2 * MAX(used, req->data.args[2]), ASK_LEAST), SCAN_BYTES);
	if (r == 0)
		r = wire_file_ask_encode(&m, link_out(a->link));
	if (r < 0)
		return r;
	f->asks++;
	s->file = f->id;
	s->at = at;
	s->call = req->id;
	s->bytes = s->moment.ns = 0;
	s->asked_ns = clock_mono_ns();
	loop_expect(a->loop, HOLDS_NS / 2);
	(void)agent_send(a);
	return lent_wait_for(g, CALL_NEEDS_CONTENT, req, 0);
}

static bool holds(const struct agent *a, const struct scan *s)
{
	return lent_is_undisturbed(a, &s->moment) &&
	       moment_is_recent(a, (int64_t)(clock_mono_ns() - s->asked_ns), HOLDS_NS);
}

int scans_serve(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f)
{
	struct agent *a = g->a;
	const struct scan *s = &a->files->scan;
	uint64_t want = req->data.args[2], at = req->data.args[3];
	bool again = s->file == f->id && s->call == req->id;
	int r;

	if (again && f->asks)
		return lent_wait_for(g, CALL_NEEDS_CONTENT, req, 0);
	if (a->threads_n > 1 || f->pipe.heard_ns || alone_any(a) || !want || want > SCAN_BYTES / 4 || at > AT_MOST ||
	    (!again && !lent_reads_on(f, at, want)))
		return 0;
	if (s->file != f->id || at < s->at || at + want > s->at + s->bytes || !(again || holds(a, s)))
		return again ? 0 : ask_for_content(g, req, f);
	if (agent_mem_write(a, req->data.args[1], s->content + (at - s->at), want) < 0)
		return 0; /* home knows what such a read gives */
	r = agent_answer(a, req->id, (int64_t)want, 0);
	return r < 0 ? r : 1;
}

int scans_content(struct agent *a, struct guest_file *f, struct wire_bytes content)
{
	struct scan *s = &a->files->scan;
	const struct guest_thread *g = a->threads[0];

	if (!f->asks || content.len > SCAN_BYTES)
		return -EPROTO;
	loop_arrived(a->loop, 0);
	a->files_news = true;
	/* A signal may have taken the call away for which it was asked, and its handler have written since. */
	if (--f->asks || s->file != f->id || g->call.phase != CALL_NEEDS_CONTENT || g->held.id != s->call)
		return 0;
	if (!content.len) { /* the file ends before, or cannot be read */
		f->row = -(int)(SCAN_BYTES / 4096);
		return 0;
	}
	memcpy(s->content, content.data, content.len);
	s->bytes = content.len;
	s->moment = moment_begin(a, false);
	return 0;
}
