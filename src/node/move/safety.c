/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See safety.h. Promise: only the shepherd's own word makes a process safe. */
#include "safety.h"

#include <stdio.h>
#include <sys/param.h>
#include "base/say.h"
#include "node/process/helpers.h"
#include "move.h"
#include "node/core/control.h"
#include "node/core/json.h"
#include "node/core/node.h"
#include "node/core/planner.h"
#include "node/process/processes.h"

#define ORDER_NS (30 * NSEC_PER_SEC) /* beside the image itself */

static void say_safety(const struct tracked *t, char *buf, size_t cap)
{
	const struct safety *s = &t->shepherd->safety;
	uint64_t now = clock_mono_ns();
	int n;

	if (s->safe) {
		(void)snprintf(buf, cap, "if %s is lost, it goes back to its checkpoint of %s ago", t->host,
			       say_seconds((now - MIN(now, s->taken_ns)) / NSEC_PER_SEC).s);
		return;
	}
	n = snprintf(buf, cap, "%s", s->known ? s->why : "its shepherd has not reported yet");
	if (s->next_ns > now + NSEC_PER_SEC && (size_t)n < cap)
		(void)snprintf(buf + n, cap - (size_t)n,
			       ". The next checkpoint is due in %s; `godwit checkpoint %d` takes one now",
			       say_seconds((s->next_ns - now) / NSEC_PER_SEC).s, t->pid);
}

void safety_json(const struct tracked *t, json_t *to)
{
	char text[2 * ERR_TEXT_MAX];

	if (!tracked_has_host(t) || !t->shepherd)
		return;
	say_safety(t, text, sizeof(text));
	(void)json_object_set_new(to, "safe", json_boolean(t->shepherd->safety.safe));
	(void)json_object_set_new(to, "safety", json_text(text));
}

static struct request *take_request(struct safety *s)
{
	loop_remove(take_ptr(s->deadline));
	s->waits->gone = nullptr;
	return take_ptr(s->waits);
}

static void on_client_gone(struct request *req, void *arg)
{
	req_reply(take_request(arg), nullptr);
}

static void on_timeout(void *arg)
{
	struct safety *s = arg;

	s->deadline = nullptr;
	req_refuse(take_request(s), REASON_TIMEOUT,
		   "it has no checkpoint yet: its host is silent, or it is in the midst of a move or a call. The order "
		   "stands");
}

void safety_order(struct tracked *t, struct request *req)
{
	struct safety *s = t->host[0] && t->shepherd ? &t->shepherd->safety : nullptr;
	uint64_t ns = ORDER_NS + measure_size_now(t) / MOVE_LEAST_BYTES_PER_MS * NSEC_PER_MSEC;

	if (!s) {
		req_refuse(req, REASON_ALREADY_THERE, "process %d is at home, where it depends on no other node",
			   t->pid);
	} else if (s->waits ||
		   helper_send(t->shepherd, NODE_FRAME(t->node, helper_checkpoint, &(struct wire_helper_checkpoint){0}),
			       -1) < 0) {
		req_refuse(req, REASON_BUSY, "process %d is getting a checkpoint already, or is ending", t->pid);
	} else {
		s->waits = req;
		s->deadline = loop_add_timer(t->node->loop, clock_mono_ns() + ns, on_timeout, s);
		req->gone = on_client_gone;
		req->gone_arg = s;
	}
}

void safety_heard(struct helper *h, const struct wire_helper_safety *m)
{
	struct tracked *t = tracked_find(h->node, (pid_t)h->pid);
	struct safety *s = &h->safety;
	bool frozen = t && tracked_on_disk(t); /* It has no checkpoint then, and needs none. */

	s->known = true;
	s->safe = m->safe;
	s->taken_ns = m->taken_ns;
	s->bytes = m->bytes;
	s->next_ns = m->next_ns;
	wire_str_copy(s->why, sizeof(s->why), m->sentence);
	if (t && t->shepherd == h)
		t->paid_ns = m->paid_ns;
	if (m->answers && s->waits)
		req_reply(take_request(s),
			  json_pack("{s:I, s:b, s:I, s:o*}", "pid", (json_int_t)h->pid, "safe", s->safe || frozen,
				    "bytes", (json_int_t)s->bytes, "why", s->why[0] ? json_text(s->why) : nullptr));
}

static void send_turn(struct helper *h)
{
	(void)!helper_send(h, NODE_FRAME(h->node, helper_checkpoint_turn, &(struct wire_helper_checkpoint_turn){0}),
			   -1);
}

void safety_due(struct helper *h, bool is_due)
{
	struct policy_event ev = {
	    .type = POLICY_EV_CHECKPOINT, .now_ns = clock_mono_ns(), .checkpoint = {h->pid, is_due}};

	if (policy_event(h->node, &ev, nullptr) < 0 && is_due) /* The planner has no room for another task. */
		send_turn(h);
}

void safety_give_turn(struct node *n, pid_t pid)
{
	const struct tracked *t = tracked_find(n, pid);

	if (t && t->shepherd)
		send_turn(t->shepherd);
}

void safety_end(struct helper *h)
{
	if (h->safety.waits && h->fate == HELPER_END_HOME)
		req_refuse(take_request(&h->safety), REASON_ALREADY_THERE,
			   "the process has come home, where it depends on no other node");
	else if (h->safety.waits)
		req_refuse(take_request(&h->safety), REASON_NO_SUCH_PROCESS, "the process has ended, or godwitd does");
}
