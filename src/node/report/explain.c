/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What is told of a process beside its figures: why it is where it is, since when, and what it waits for.
 * Promise: sentences with the numbers that count, in people's units. Must not: decide; the reasons are the policy's.
 */
#include <stdio.h>
#include <string.h>
#include "base/say.h"
#include "node/balance/start_queue.h"
#include "node/process/helpers.h"
#include "node/core/json.h"
#include "lifecycle.h"
#include "node/move/moves.h"
#include "node/core/node.h"
#include "explain.h"
#include "node/cluster/peers.h"
#include "node/process/processes.h"
#include "node/cluster/reach.h"
#include "node/core/planner.h"
#include "node/core/why.h"
#include "node/move/safety.h"
#include "node/move/spilling.h"
#include "node/process/sample.h"

#define BACK_NS (5 * NSEC_PER_SEC) /* for so long it is said what has brought a process home */
#define NEW_NS (10 * NSEC_PER_SEC) /* one that has hardly computed for longer has not just begun */
#define LITTLE_MILLI 50 /* of a processor */
#define WIDE_MILLI 500 /* more than its node has */

double explain_gain(const struct node *n, const struct tracked *t, const char *from, const char *to)
{
	const struct sample_proc *p = t->host[0] ? nullptr : sampler_find(n->sampler, t->pid);
	const struct helper *h = t->host[0] ? t->shepherd : nullptr;
	uint32_t cpu = p ? p->cpu_milli : h ? h->cpu_milli : 0, demand = p ? p->load_milli : cpu;

	if (!demand) /* what does not compute gets no faster */
		return 0;
	return policy_gain(n->policy, from, to, demand, cpu,
			   h ? h->calls_per_s : policy_task_calls(n->policy, t->pid)) /
	       1000.0;
}

/* To the policy, a shell that has waited for hours is young. */
static bool only_waits(const struct node *n, const struct tracked *t)
{
	const struct sample_proc *p = sampler_find(n->sampler, t->pid);

	return p && p->load_milli < LITTLE_MILLI && clock_mono_ns() > t->arrived_ns + NEW_NS;
}

/* Reason number of what the policy says first, with its sentence. */
static unsigned why_policy(const struct node *n, const struct tracked *t, char *buf, size_t cap)
{
	struct policy_reason r = {.why = 0};
	struct policy_id id;

	policy_process_id(n, t, &id);
	if (!n->keys)
		return REASON_NO_CLUSTER;
	if (policy_why_first(n->policy, &id, &r) < 0)
		return REASON_YOUNG; /* it has not been measured yet */
	if (r.why == POLICY_WHY_CONFINED || r.why == POLICY_WHY_FAILED_LATELY)
		return r.value ? (unsigned)r.value : REASON_BUSY;
	if (r.why == POLICY_WHY_YOUNG && only_waits(n, t))
		return REASON_IDLE;
	if (r.why == POLICY_WHY_NO_GAIN)
		(void)snprintf(buf, cap, "no node would make it faster");
	else if (r.why == POLICY_WHY_CALL_BOUND)
		(void)snprintf(buf, cap, CALLS_TAKE, say_calls_times(&r).s);
	else
		explain_why(n, &r, buf, cap);
	return r.why == POLICY_WHY_CALL_BOUND ? REASON_IO_BOUND : policy_reason_number(r.why);
}

bool explain_is_too_wide(const struct node *n, const struct tracked *t)
{
	const struct sample_proc *p = sampler_find(n->sampler, t->pid);

	return p && !t->host[0] && p->threads > 1 && p->load_milli >= n->sampler->cpus_milli + WIDE_MILLI;
}

static unsigned why_home(const struct node *n, const struct tracked *t, char *buf, size_t cap)
{
	bool just_back = t->moves && t->arrived_ns && clock_mono_ns() < t->arrived_ns + BACK_NS;
	unsigned reason;

	if (t->treat == TREAT_IO)
		return REASON_IO_BOUND;
	if (tracked_confined(t))
		return tracked_confined(t);
	if (program_must_stay(n, t->comm))
		return REASON_PROGRAM;
	if (!t->family)
		return automatic_reason(n, t);
	if (just_back && reason_kind(t->last_home_reason) == REASON_KIND_call)
		return t->last_home_reason;
	reason = why_policy(n, t, buf, cap);
	if (reason == REASON_IO_BOUND && reason_kind(t->last_home_reason) == REASON_KIND_confine) {
		buf[0] = '\0';
		return t->last_home_reason;
	}
	if (reason != REASON_NO_BETTER || !explain_is_too_wide(n, t))
		return reason;
	buf[0] = '\0';
	return REASON_MANY_THREADS;
}

unsigned explain_stays_for(const struct node *n, const struct tracked *t)
{
	char sentence[ERR_TEXT_MAX];

	return t->treat == TREAT_ALONE ? REASON_PINNED : why_home(n, t, sentence, sizeof(sentence));
}

bool explain_by_loads(const struct node *n, const struct tracked *t)
{
	char sentence[ERR_TEXT_MAX];
	unsigned reason;

	if (!t->family || t->treat == TREAT_ALONE || t->treat == TREAT_IO || program_must_stay(n, t->comm))
		return false;
	reason = why_policy(n, t, sentence, sizeof(sentence));
	return reason == REASON_LOW_LOAD || reason == REASON_NO_BETTER || reason == REASON_NOT_CHOSEN ||
	       reason_kind(reason) == REASON_KIND_node;
}

/* A reason's own sentence tells why a process is to leave a place; these tell how it came to its host. */
static void put_came(unsigned reason, char *buf, size_t cap)
{
	static const struct {
		unsigned reason;
		const char *sentence;
	} came[] = {
	    {REASON_REQUESTED, "it was moved by hand"},
	    {REASON_BALANCED, "Godwit sent it there to share the load"},
	    {REASON_EVICTED, "the node where it was before was drained, or needed the room"},
	    {REASON_HOST_MEMORY, "the node where it was before ran short of memory"},
	    {REASON_LEAVING, "the node where it was before has left the cluster"},
	};

	for (size_t i = 0; i < ARRAY_SIZE(came); i++)
		if (came[i].reason == reason)
			(void)snprintf(buf, cap, "%s", came[i].sentence);
}

static json_t *why_json(unsigned reason, const char *sentence)
{
	return json_pack("{s:s, s:s, s:s, s:o}", "reason", reason_word(reason), "kind",
			 reason_kind_name(reason_kind(reason)), "short", reason_why_there(reason), "sentence",
			 json_text(*sentence ? sentence
				   : reason  ? reason_sentence(reason)
					     : ""));
}

static json_t *share_or_null(bool known, double v)
{
	return known ? json_real(v < 1 ? v : 1) : json_null();
}

/* Of one that is away, as the history has it; looked up once for each place. */
static unsigned why_away(const struct node *n, struct tracked *t)
{
	const struct history *h = lifecycle_history(n);

	if (t->there_ns == t->arrived_ns)
		return t->there_reason;
	t->there_ns = t->arrived_ns;
	t->there_reason = REASON_NONE;
	for (size_t i = h ? history_count(h) : 0; i-- > 0;) {
		const struct history_line *line = history_at(h, i);
		char what[16] = "", reason[32] = "";
		json_t *event;

		if (line->pid != t->pid || line->start != t->start_time)
			continue;
		event = json_loadb(line->text, line->len, 0, nullptr);
		json_get_text(event, "event", what, sizeof(what));
		json_get_text(event, "reason", reason, sizeof(reason));
		json_decref(event);
		if (strcmp(what, "moved") != 0)
			continue;
		t->there_reason = reason_find(reason);
		break;
	}
	return t->there_reason;
}

unsigned explain_frozen(const struct tracked *t, char *buf, size_t cap)
{
	if (t->frozen_until == UNTIL_MOVED)
		(void)snprintf(
		    buf, cap, "it was frozen by hand, and waits for `godwit migrate %d home`, or for a signal", t->pid);
	else
		(void)snprintf(buf, cap, "it is frozen until a node has %s free",
			       say_bytes(t->shepherd ? t->shepherd->rss : 0).s);
	return REASON_ON_DISK;
}

unsigned explain_awaits_home(const struct tracked *t, char *buf, size_t cap)
{
	if (!t->homecoming.is_needed || !t->shepherd || !tracked_has_host(t))
		return REASON_NONE;
	(void)snprintf(buf, cap, "a call or a signal needs its home, so it waits until %s has %s free", t->node->name,
		       say_bytes(t->shepherd->rss).s);
	return REASON_WAITS_MEMORY;
}

void explain_tracked(const struct node *n, struct tracked *t, json_t *row)
{
	const struct sample_proc *p = sampler_find(n->sampler, t->pid);
	bool away = t->host[0], known = !away && p && p->waits_known;
	uint64_t there_s = t->arrived_ns ? (clock_mono_ns() - t->arrived_ns) / NSEC_PER_SEC : 0;
	char sentence[ERR_TEXT_MAX] = "";
	enum reach_host host = reach_host(n, t, sentence, sizeof(sentence));
	unsigned reason, waits = start_queue_why(t, sentence, sizeof(sentence));
	json_t *why;

	if (host != HOST_ANSWERS)
		reason = REASON_NODE_UNREACHABLE;
	else if (waits)
		reason = waits;
	else if (tracked_on_disk(t))
		reason = explain_frozen(t, sentence, sizeof(sentence));
	else if (explain_awaits_home(t, sentence, sizeof(sentence)))
		reason = REASON_WAITS_MEMORY;
	else if (t->treat == TREAT_ALONE)
		reason = REASON_PINNED;
	else
		reason = spilling_is_on(t) ? REASON_SPILLS
			 : away            ? why_away(n, t)
					   : why_home(n, t, sentence, sizeof(sentence));
	if (away)
		put_came(reason, sentence, sizeof(sentence));
	why = why_json(reason, sentence);
	if (reason == REASON_BUSY && t->move) /* not: a move just failed */
		(void)json_object_set_new(why, "short",
					  json_string(move_is_dry_run(t) ? "being examined" : "is moving"));
	(void)json_object_set_new(row, "start", json_integer((json_int_t)t->start_time));
	(void)json_object_set_new(row, "there_s", json_integer((json_int_t)there_s));
	if (host == HOST_SILENT)
		(void)json_object_set_new(row, "kept_until", json_integer(reach_kept_until(n, t)));
	if (waits)
		(void)json_object_set_new(row, t->is_paused ? "paused" : "queued", json_true());
	safety_json(t, row);
	(void)json_object_set_new(row, "why_there", why);
	(void)json_object_set_new(row, "waits", share_or_null(known, known ? p->waits_milli / 1000.0 : 0));
	(void)json_object_set_new(row, "waits_home", share_or_null(!away, 0));
}

/* Share of its time in which a guest waits for calls that its home makes: at least, as of those that may sleep nobody
 * can say what they wait for. */
static double waits_home(const struct node *n, const struct helper *h)
{
	const struct peer *home = peer_find(n, h->home);
	uint64_t us = policy_params(n->policy)->call_us;

	us = h->call_us > us ? h->call_us : us;
	us = home && home->rtt_ns / NSEC_PER_USEC > us ? home->rtt_ns / NSEC_PER_USEC : us;
	return (double)h->calls_per_s * (double)us / 1e6;
}

void explain_guest(const struct node *n, const struct helper *h, json_t *row)
{
	char sentence[200];

	(void)snprintf(sentence, sizeof(sentence), "it is a guest, and %s decides about it", h->home);
	(void)json_object_set_new(row, "start", json_integer((json_int_t)h->start_time));
	(void)json_object_set_new(row, "there_s",
				  json_integer((json_int_t)((clock_mono_ns() - h->arrived_ns) / NSEC_PER_SEC)));
	(void)json_object_set_new(row, "why_there", why_json(REASON_GUEST, sentence));
	(void)json_object_set_new(row, "waits", share_or_null(h->waits_known, h->waits_milli / 1000.0));
	(void)json_object_set_new(row, "waits_home", share_or_null(true, waits_home(n, h)));
}

/* After each sample, on the node where a process computes. */
void explain_second(struct node *n)
{
	for (size_t i = 0; i < n->sampler->n_procs; i++) {
		struct sample_proc *p = &n->sampler->procs[i];
		const struct tracked *t = p->godwit || p->kernel ? nullptr : tracked_find(n, p->pid);
		struct helper *h = t || !p->load_milli || p->godwit || p->kernel
				       ? nullptr
				       : helper_find_guest(n, p->pid, p->ppid);

		if ((t && !t->host[0]) || h)
			sampler_waits(n->sampler, p);
		if (h) {
			h->waits_known = p->waits_known;
			h->waits_milli = p->waits_milli;
		}
	}
}
