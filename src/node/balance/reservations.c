/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See reservations.h.
 * Promise: a host makes the same checks as for an offer before its planner grants anything. Must not: keep any state.
 */
#include "reservations.h"

#include <errno.h>
#include <stdio.h>
#include "base/cpu_features.h"
#include "node/cluster/peers.h"
#include "node/core/launcher.h"
#include "node/core/node.h"
#include "node/core/planner.h"
#include "node/core/users.h"
#include "node/host/admission.h"
#include "node/host/bounds.h"
#include "node/move/move.h"
#include "node/process/processes.h"

static void report_answer(struct node *n, const char *host, int64_t job, bool granted, bool barred)
{
	struct policy_event ev = {.type = POLICY_EV_RESERVED, .now_ns = clock_mono_ns()};

	ev.reservation = (struct policy_reservation){.job = job, .granted = granted, .barred = barred};
	(void)snprintf(ev.reservation.node, sizeof(ev.reservation.node), "%s", host);
	(void)policy_event(n, &ev, nullptr);
}

void reservations_send(struct node *n, const struct policy_reservation *r)
{
	struct wire_peer_reserve m = {.job = r->job, .bytes = r->bytes, .cpus_milli = r->cpus_milli, .asks = r->asks};
	const struct tracked *t = r->asks ? tracked_find(n, (pid_t)r->job) : nullptr;
	struct peer *p = n->keys ? move_connect(n, r->node, &(struct err){0}) : nullptr;
	struct cpu_features cpu;
	struct user user;
	int named = t ? user_by_uid(t->ruid, &user, &(struct err){0}) : -ENOENT;
	bool is_sent;

	cpu_features_here(&cpu);
	m.cpu_features = (struct wire_bytes){cpu.bytes, r->asks ? cpu.n : 0};
	m.user = wire_str(named == 0 ? user.name : "");
	is_sent = p && named != -EAGAIN && peer_send(p, NODE_FRAME(n, peer_reserve, &m), nullptr) == 0;
	if (!is_sent && r->asks)
		report_answer(n, r->node, r->job, false, false);
}

void reservations_answered(struct node *n, const struct peer *p, const struct wire_peer_reserved *m)
{
	report_answer(n, p->name, m->job, m->granted, m->barred);
}

static int check_job(struct node *n, const char *home, const struct wire_peer_reserve *m, struct err *e)
{
	struct cpu_features cpu;
	char user[65];

	wire_str_copy(user, sizeof(user), m->user);
	cpu_features_take(&cpu, m->cpu_features.data, m->cpu_features.len);
	if (admission_check_cpu(n, home, &cpu, e) < 0 || admission_check(n, home, user, e) < 0)
		return e->code;
	return bounds_admit(n, user, m->bytes, e);
}

void reservations_requested(struct node *n, struct peer *p, const struct wire_peer_reserve *m)
{
	struct policy_event ev = {.type = POLICY_EV_RESERVE};
	struct wire_peer_reserved answer = {.job = m->job};
	struct policy_verdict v = {0};
	struct err e = {0};
	bool is_allowed = !m->asks || (check_job(n, p->name, m, &e) == 0 && launcher_there(n) && !n->leaving);

	if (is_allowed && m->asks)
		measure_memory(n);
	ev.now_ns = clock_mono_ns();
	ev.reservation = (struct policy_reservation){
	    .job = m->job, .bytes = m->bytes, .cpus_milli = m->cpus_milli, .asks = m->asks};
	(void)snprintf(ev.reservation.node, sizeof(ev.reservation.node), "%s", p->name);
	if (is_allowed)
		(void)policy_event(n, &ev, &v);
	answer.granted = v.accept;
	answer.barred = e.code && e.reason != REASON_BUSY && !admission_closed(n);
	if (m->asks)
		(void)!peer_send(p, NODE_FRAME(n, peer_reserved, &answer), nullptr);
}
