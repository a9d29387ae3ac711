/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See why.h. */
#include "why.h"

#include <stdio.h>
#include <sys/param.h>
#include "base/say.h"
#include "node.h"
#include "planner.h"

/* Writes a text such as "n1 has 4.6 programs for its 4 processors". */
static void put_load(const struct policy_node *v, const char *who, uint64_t load_milli, char *buf, size_t cap)
{
	uint64_t programs = policy_programs(load_milli, v->cpus_milli, v->speed);
	const char *noun = programs >= 950 && programs < 1050 ? "program" : "programs";
	uint32_t cpus = policy_logical_milli(v);

	if (cpus == 1000)
		(void)snprintf(buf, cap, "%s has %s %s for its processor", who, say_milli(programs).s, noun);
	else
		(void)snprintf(buf, cap, "%s has %s %s for its %s processors", who, say_milli(programs).s, noun,
			       say_milli(cpus).s);
}

/* Returns the node that a reason is about, or else this node. */
static const struct policy_node *node_of_reason(const struct node *n, const struct policy_reason *r)
{
	struct policy_node_view v;

	return r->node[0] && policy_node_find(n->policy, r->node, &v) ? v.node : policy_self(n->policy);
}

/* Describes the load that the planner has judged, in which guests count before the node's own samples show them. */
static void put_expected_load(const struct node *n, const char *name, char *buf, size_t cap)
{
	struct policy_node_view v;

	if (policy_node_find(n->policy, name, &v))
		put_load(v.node, v.expected_milli > v.node->export_milli ? "with those on their way, it" : "it",
			 v.expected_milli, buf, cap);
}

/* The value is not a number of trips, since a slow trip counts for many. */
struct said say_calls_times(const struct policy_reason *r)
{
	if (r->threshold <= 0 || r->value <= r->threshold)
		return say_milli(1000);
	return say_milli((uint64_t)(r->value * 10 / r->threshold) * 100);
}

void explain_why(const struct node *n, const struct policy_reason *r, char *buf, size_t cap)
{
	const struct policy_why_info *info = policy_why_info(r->why);
	uint64_t is = (uint64_t)MAX(r->value, 0), needed = (uint64_t)MAX(r->threshold, 0);
	const struct policy_node *v = node_of_reason(n, r);
	char load[200];

	put_load(v, "it", v->load_milli, load, sizeof(load)); /* Callers put the node's name before the sentence. */
	switch (r->why) {
	case POLICY_WHY_LOW_LOAD:
		put_load(v, n->name, is, load, sizeof(load));
		(void)snprintf(buf, cap, "%s; moving pays from %s on", load, say_milli(policy_moves_from(n->policy)).s);
		break;
	case POLICY_WHY_CALL_BOUND:
		(void)snprintf(buf, cap, "its place is at home: " CALLS_TAKE, say_calls_times(r).s);
		break;
	case POLICY_WHY_RESIDENCE:
		(void)snprintf(buf, cap, "it came here %s ago, and stays for %s at least", say_us(is * 1000).s,
			       say_us(needed * 1000).s);
		break;
	case POLICY_WHY_YOUNG:
		(void)snprintf(buf, cap, "it has computed for %s; from %s on it may move", say_us(is * 1000).s,
			       say_us(needed * 1000).s);
		break;
	case POLICY_WHY_IDLE:
		(void)snprintf(buf, cap, "it wants a processor %s of the time; from %s on it may move",
			       say_percent((uint32_t)is).s, say_percent((uint32_t)needed).s);
		break;
	case POLICY_WHY_INTERVAL:
		(void)snprintf(buf, cap, "another process has left %s ago; the next one goes after %s",
			       say_us(is * 1000).s, say_us(needed * 1000).s);
		break;
	case POLICY_WHY_NODE_MEMORY:
		(void)snprintf(buf, cap, "the node has not enough free memory: %s to spare, %s needed",
			       say_bytes(is << 20).s, say_bytes(needed << 20).s);
		break;
	case POLICY_WHY_NODE_LOADED:
	case POLICY_WHY_REVERSED:
		put_expected_load(n, r->node, load, sizeof(load));
		(void)snprintf(buf, cap, "%s: with one more, it would be about as busy as this node, or busier", load);
		break;
	case POLICY_WHY_CROWDED: /* This load includes the guests that are on their way. */
		put_load(v, "it", v->export_milli, load, sizeof(load));
		(void)snprintf(buf, cap, "%s: the process is better off where it is", load);
		break;
	case POLICY_WHY_NO_GAIN:
		if (r->value < 0)
			(void)snprintf(buf, cap, "it would be slower there, its calls home included");
		else
			(void)snprintf(buf, cap, "it would be %llu%% faster there, which is too little",
				       (unsigned long long)is);
		break;
	case POLICY_WHY_COST:
		(void)snprintf(buf, cap, "moving costs it %s, and would save %s", say_us(is).s, say_us(needed).s);
		break;
	case POLICY_WHY_FOREIGN:
		(void)snprintf(buf, cap, "it is an %s machine, and cannot run the programs of an %s one",
			       machine_kind_name(policy_kind_of(v)), machine_kind_name(MACHINE_KIND));
		break;
	case POLICY_WHY_NODE_DEAD:
		(void)snprintf(buf, cap, "the node has not been heard of for %s", say_us(is * 1000).s);
		break;
	case POLICY_WHY_NODE_REFUSED:
		(void)snprintf(buf, cap, "the node has just refused a process, and is asked again in %s",
			       say_us(needed * 1000).s);
		break;
	case POLICY_WHY_FAILED_LATELY:
		(void)snprintf(buf, cap, "a move of it has just failed: %s", reason_sentence((unsigned)is));
		break;
	default:
		(void)snprintf(buf, cap, "%s", info ? info->sentence : "the policy is against it");
	}
}
