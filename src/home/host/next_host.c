/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The next host lays out a guest's mappings before the freeze, which takes 3 us for each.
 * Promise: the guest's calls are served meanwhile, and a host that fails here costs the guest nothing. Must not: wait
 * for either host, once the link is open.
 *
 *           LAYOUT_ASK                   IMAGE_AHEAD_DONE, an error, or the deadline
 *   NONE ---------------> LAYS_OUT ---------------------------------------------------> DONE ---> NONE
 *
 * The present host answers LAYOUT_ASK in any case, even if the move is given up meanwhile.
 */
#include "next_host.h"
#include "connect.h"
#include "home/spill/spill.h"
#include "home/transport/link.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>

#include "base/clock.h"
#include "base/fault.h"
#include "wire/reasons.h"

#define LAYOUT_NS (60 * NSEC_PER_SEC)

struct next_host {
	enum { NEXT_NONE, NEXT_LAYS_OUT, NEXT_DONE } state;
	enum { ANSWER_NONE, ANSWER_AWAITED, ANSWER_COMES } answer; /* This tracks the present host's answer. */
	uint64_t mig;
	struct link *link;
	struct loop_watch *watch, *late;
	struct err error;
};

struct next_host *next_host_new(void)
{
	return calloc(1, sizeof(struct next_host));
}

void next_host_forget(struct shepherd *s)
{
	if (s->next_host->link)
		link_forget(s->next_host->link);
	*s->next_host = (struct next_host){0};
}

bool next_host_is_awaited(const struct shepherd *s)
{
	return s->next_host->state == NEXT_LAYS_OUT || s->next_host->answer != ANSWER_NONE;
}

uint64_t next_host_order(const struct shepherd *s)
{
	return s->next_host->mig;
}

static void end_wait(struct next_host *n)
{
	loop_remove(take_ptr(n->watch));
	loop_remove(take_ptr(n->late));
	n->state = NEXT_DONE;
}

void next_host_drop(struct shepherd *s)
{
	struct next_host *n = s->next_host;

	end_wait(n);
	link_free(n->link);
	*n = (struct next_host){.answer = n->answer};
}

void next_host_drop_all(struct shepherd *s)
{
	next_host_drop(s);
	s->next_host->answer = ANSWER_NONE;
}

static void note_failure(struct next_host *n, int r)
{
	if (!n->error.code)
		(void)err_set(&n->error, r, "the mappings cannot be passed on");
	if (!n->error.reason)
		n->error.reason = REASON_LINK_LOST;
	end_wait(n);
}

static int send_waiting(struct next_host *n)
{
	int r = link_flush(n->link, &n->error);

	if (r == -EAGAIN)
		n->error.code = 0;
	return r < 0 && r != -EAGAIN ? r : loop_set_events(n->watch, link_events(n->link));
}

static void on_link(void *arg, int fd, uint32_t events)
{
	struct next_host *n = arg;
	struct wire_header h;
	const uint8_t *body;
	int r = send_waiting(n);

	if (r == 0)
		r = link_recv(n->link, &h, &body, &n->error);
	if (r > 0)
		r = shepherd_judge_built(&h, body, WIRE_IMAGE_AHEAD_DONE, &n->error) == 0 ? 1 : n->error.code;
	if (r < 0)
		note_failure(n, r);
	else if (r > 0)
		end_wait(n);
}

static void on_late(void *arg)
{
	struct next_host *n = arg;

	n->late = nullptr;
	note_failure(n, err_reason(&n->error, REASON_TIMEOUT, -ETIMEDOUT, "the other node did not answer in time"));
}

int next_host_pass_on(struct shepherd *s, const struct wire_header *h, const uint8_t *body)
{
	struct next_host *n = s->next_host;
	bool empty = n->answer == ANSWER_AWAITED && h->type == WIRE_IMAGE_AHEAD;
	int r;

	if (n->answer == ANSWER_NONE || (h->type != WIRE_IMAGE_VMAS && h->type != WIRE_IMAGE_AHEAD))
		return 0;
	n->answer = h->type == WIRE_IMAGE_AHEAD ? ANSWER_NONE : ANSWER_COMES;
	if (n->state != NEXT_LAYS_OUT)
		return 1;
	if (empty) {
		end_wait(n);
		return 1;
	}
	r = wire_pass_on(h, body, link_out(n->link));
	if (r == 0)
		r = send_waiting(n);
	if (r < 0)
		note_failure(n, r);
	return 1;
}

static int start_layout(struct shepherd *s, struct err *e)
{
	struct next_host *n = s->next_host;

	assert(n->link);
	n->watch = loop_add_fd(s->loop, link_fd(n->link), EPOLLIN, on_link, n);
	n->late = loop_add_timer(s->loop, clock_mono_ns() + LAYOUT_NS, on_late, n);
	if (!n->watch || !n->late || wire_layout_ask_encode(&(struct wire_layout_ask){0}, link_out(s->link)) < 0) {
		next_host_drop(s);
		return err_set(e, -ENOMEM, "out of memory");
	}
	n->state = NEXT_LAYS_OUT;
	n->answer = ANSWER_AWAITED;
	prompt_hurry(&s->relaxed, true);
	return shepherd_send(s) < 0 ? -ECANCELED : 1;
}

static int take_link(struct shepherd *s, struct link **ret, struct err *e)
{
	struct next_host *n = s->next_host;
	int r = n->error.code;

	if (r < 0)
		*e = n->error;
	else if (fault_point(FAULT_SHEP_LAID_OUT) < 0)
		r = err_reason(e, REASON_FAULT, -EIO, "fault point shep-laid-out");
	if (r == 0)
		*ret = take_ptr(n->link);
	next_host_drop(s);
	return r;
}

int next_host_link(struct shepherd *s, const struct wire_helper_move *order, struct link **ret, struct err *e)
{
	struct next_host *n = s->next_host;
	int r;

	if (n->state == NEXT_DONE)
		return take_link(s, ret, e);
	r = shepherd_open_link(s, order, &n->link, e);
	if (r < 0)
		return r;
	n->mig = order->mig;
	if (shepherd_on_disk(s) || spill_is_on(s))
		return take_link(s, ret, e);
	return start_layout(s, e);
}
