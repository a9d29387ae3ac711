/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Measures this home's processes, and reports them to the planner as tasks (policy/home.h). */
#ifndef GODWIT_NODE_MEASURE_H
#define GODWIT_NODE_MEASURE_H

#include <stdint.h>
#include "policy/policy.h"
#include "wire/wire.h"

struct helper;
struct node;
struct tracked;

/* What a shepherd has counted during one stay. */
struct away_totals {
	uint64_t calls, bytes;
	uint64_t polls; /* Of the calls, these may have been a spin. */
	uint64_t cost_us; /* time that the calls have taken from the guest */
};

/* The figures of one process that have been reported last. */
struct measured {
	uint64_t keys[POLICY_KEYS]; /* of its program; 0: they have to be read again */
	uint64_t home_cpu_us, rss, own_bytes;
	uint64_t private_bytes; /* that a move carries, also those that it shares with its parent */
	uint64_t calls, lost_us, carried_bytes; /* of all its stays */
	enum policy_arrival arrival;
	char old_comm[16]; /* its name as `godwit run`; "": it has executed its command */
	uint64_t started_ns, polled_ns;
	bool is_parent, is_forked, has_ended;
};

/* command has a blank between two words. */
void measure_job_keys(uid_t uid, const char *directory, const char *command, uint64_t ret[static POLICY_KEYS]);
void measure_started(struct tracked *t); /* It is about to execute its command. */
/* Reports the jobs that have ended at home, so that nobody waits for the next sample to get their room. */
void measure_ends(struct node *n);
void measure_second(struct node *n); /* after the sample */
/* Measures a process at home now, and with it those of its children that are new. round_ns identifies the round. */
void measure_poll(struct tracked *t, bool count_calls, uint64_t round_ns);
void measure_report(struct tracked *t); /* It has moved, or something else is new. */
void measure_ended(struct tracked *t);
void measure_away(struct tracked *t, const struct away_totals *now); /* Its shepherd has sent figures. */
void measure_ask_counts(struct tracked *t);
void measure_counts_came(struct node *n, struct wire_list processes); /* LAUNCH_IO */
uint64_t measure_size_now(const struct tracked *t); /* Returns the bytes of the process, wherever it is. */
uint64_t measure_size_away(const struct tracked *t);
void measure_memory(struct node *n); /* reports this node's free memory at this moment */
/* Describes this node to the planner: its name, processors, memory and parameters. */
void measure_config(const struct node *n, struct policy_config *c);
/* Reports that description again, after a part of it has changed. */
void policy_reconfigure(struct node *n);

#endif
