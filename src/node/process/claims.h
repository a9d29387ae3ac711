/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the jobs of `godwit run` have of memory and processors, and what they are expected to take yet. */
#ifndef GODWIT_NODE_CLAIMS_H
#define GODWIT_NODE_CLAIMS_H

#include <stdint.h>
#include <sys/types.h>
#include "node/core/config.h"
#include "node/process/sizes.h"

struct node;
struct tracked;

enum claim_state {
	CLAIM_NONE,
	CLAIM_WAITS,
	CLAIM_GROWS, /* it has begun, and its size says nothing yet */
	CLAIM_RUNS,
};

/* Of the root of a family. A job is where its largest process is, and as large as that. */
struct claim {
	enum claim_state state;
	struct size_keys keys;
	uint64_t asked_bytes; /* --memory; 0: not said */
	uint32_t asked_milli; /* of processors, by --queue; 0: it waits for none */
	bool stays; /* its user keeps it at home */
	char to[NODE_NAME_MAX + 1]; /* the node that had room for it; "": home */
	bool must_leave; /* home had none */
	uint64_t begun_ns;
	uint64_t peak, grown_ns, grown_us; /* bytes; when they last rose by much, and its CPU time then */
	uint64_t busy_ns, busy_us; /* when its family had last computed, and its CPU time then */
	uint64_t had[2], had_ns; /* its size some seconds ago, the older one first; when the newer one was taken */
	pid_t largest; /* this and the rest as of the last claims_look() */
	uint64_t bytes, cpu_us;
	bool runnable; /* a member wants a processor at home, or is moving */
};

/* How much is known of the size that a job will have. */
enum need_kind {
	NEED_GUESSED, /* nothing, or that of programs with a similar command line */
	NEED_LEARNT,
	NEED_ASKED,
};

struct need {
	enum need_kind kind;
	uint64_t likely, bytes; /* that it is expected to have; that it counts for */
	uint64_t cpu_us; /* that it, or its like, has used before; 0: not known */
};

struct claims {
	struct sizes sizes;
	uint64_t begun_ns; /* the latest of all jobs that run; 0: there is none */
	bool computes, grows; /* one of them does; one is in CLAIM_GROWS */
};

void claims_begin(struct tracked *root); /* its program is about to be executed */
void claims_drop(struct tracked *t); /* it holds nothing any more */
void claims_end(struct tracked *t); /* it has ended, and its size is remembered */
void claims_look(struct node *n); /* at the size of each job, and whether it has ended */
bool claim_runs(const struct claim *c);
bool claim_computes(const struct claim *c); /* lately, or it has only begun */
struct need claim_need(const struct tracked *root);
/* For any member of a family: */
uint64_t claims_bytes(const struct tracked *t); /* what it is expected to grow to; 0: nothing is known */
const char *claims_refuge(const struct tracked *t); /* where it is to go at once, as home has no room; or NULL */

#endif
