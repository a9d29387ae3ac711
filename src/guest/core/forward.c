/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends a call home, or asks for the process to go there.
 * Promise: home makes the call behind all that the guest has done here. Must not: decide which calls go.
 */
#include "forward.h"
#include "answer.h"
#include "guest/cache/cache.h"
#include "guest/cache/epoch.h"
#include "guest/loan/loans.h"
#include "guest/move/postcopy.h"
#include "guest/task/preexec.h"
#include "link.h"

#include <inttypes.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/file.h"
#include "wire/reasons.h"

#define STACK_POINTER_TRIES 20 /* without a pause */

int agent_bring_home(struct agent *a, struct guest_thread *g, unsigned reason, unsigned nr, const char *sentence)
{
	struct wire_bring_home m = {.reason = reason, .nr = (uint16_t)nr, .sentence = wire_str(sentence)};
	int r = 0;

	if (a->maker)
		return preexec_needs_agent(a);
	if (a->state == AGENT_FROZEN) /* home has the image; wherever the guest goes on, it meets the reason again */
		return 0;
	if (g && g->t.stop == TRACEE_RUNNING)
		r = tracee_interrupt(&g->t);
	if (a->home_asked || r < 0)
		return r;
	a->home_asked = true;
	if (r == 0)
		r = wire_bring_home_encode(&m, link_out(a->link));
	return r < 0 ? r : agent_send(a);
}

uint64_t agent_stack_pointer(const struct guest_thread *g)
{
	uint64_t sp = 0, deadline = clock_mono_ns() + AGENT_STEP_NS;
	char text[256];
	int tries = 0;
	bool running, late;
	const char *path = proc_path(g->t.pid, "syscall");

	/* One that we interrupt while it begins to wait for us runs for a moment more, once it has a processor. */
	do {
		late = clock_mono_ns() >= deadline;
		running = file_read_small(path, text, sizeof(text)) > 0 && strncmp(text, "running", 7) == 0;
		if (running)
			(void)(++tries < STACK_POINTER_TRIES ? sched_yield() : poll(NULL, 0, 1));
	} while (running && !late);
	(void)sscanf(text, "%*s %*s %*s %*s %*s %*s %*s %" SCNx64, &sp);
	return sp;
}

void agent_note_question(struct guest_thread *g)
{
	struct epoch *e = g->a->epoch;

	epoch_note(e, EPOCH_QUESTION);
	g->effects = e->effects;
}

int agent_note_forwarded(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	uint64_t seq = ++a->seq;
	int r = cache_before_trip(g, req);

	if (r == 0)
		r = loans_before_trip(a, req);
	if (r < 0)
		return r;
	agent_note_question(g);
	if (a->postcopy->moved &&
	    !a->postcopy->spills) /* the deputy uses some of the guest's addresses for its calls */
		postcopy_finish(a);
	g->call = (struct agent_call){.phase = CALL_AT_HOME,
				      .id = req->id,
				      .seq = seq,
				      .since_ns = clock_mono_ns(),
				      .since_boot_ns = clock_boot_ns(),
				      .nr = (unsigned)req->data.nr,
				      .is = call_is(req)};
	memcpy(g->call.args, req->data.args, sizeof(g->call.args));
	return 0;
}

bool agent_was_begun(const struct guest_thread *g, unsigned nr)
{
	return g->reissue.place == REISSUE_AT_HOME && g->reissue.nr == nr && g->reissue.code != -ERESTARTNOINTR_;
}

int agent_forward(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	struct wire_call m = {.nr = (uint16_t)req->data.nr, .tid = g->image->tid, .signals = g->signals_seen};
	int r = agent_note_forwarded(g, req);

	if (r < 0)
		return r;
	m.seq = g->call.seq;
	memcpy(m.args, g->call.args, sizeof(m.args));
	m.reissue = agent_was_begun(g, g->call.nr);
	if (call_is(req) == SYSC_IS_SIGSTACK) {
		m.sp = agent_stack_pointer(g); /* its answer depends on it */
		g->stack_is = m.args[0] ? STACK_SET : g->stack_is;
	}
	m.segments = (struct wire_bytes){a->segments.len ? buf_head(&a->segments) : NULL, a->segments.len};
	/* Around a birth, the child or its maker wants the processor that we would wait on. */
	if (!a->maker && !a->young && g->call.is != SYSC_IS_CLONE)
		loop_expect(a->loop, AGENT_REPLY_NS);
	r = wire_call_encode(&m, link_out(a->link));
	return r < 0 ? r : agent_send(a);
}

bool agent_is_compat(const struct seccomp_notif *req)
{
	return req->data.arch != MACHINE_AUDIT_ARCH;
}

void agent_note_lease(struct agent *a)
{
	for (size_t i = 0; i < a->threads_n; i++)
		a->threads[i]->call.met_lease = true;
}

int agent_leave_to_home(struct guest_thread *g, const struct seccomp_notif *req, unsigned reason)
{
	int r = agent_bring_home(g->a, g, reason, (unsigned)req->data.nr, sysc_name((unsigned)req->data.nr));

	if (r == 0)
		r = agent_take_back(g, req->id);
	return r < 0 ? r : CALL_WAITS;
}
