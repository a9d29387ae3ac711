/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The memory that guests may use together. */
#ifndef GODWIT_NODE_GUEST_MEMORY_H
#define GODWIT_NODE_GUEST_MEMORY_H

#include <stdint.h>
#include <sys/types.h>
#include "growth.h"

struct helper;
struct loop_watch;
struct memcg_event;
struct node;
struct policy_action;

struct guest_memory {
	char dir[512]; /* of the control group in which the agents live; "": there is none, or no guest */
	bool v2;
	int usage_fd; /* -1 without a group */
	uint64_t used, bound; /* bytes, of all guests together; see guest_memory.c */
	struct growth growth;
	struct loop_watch *look;
	struct memcg_event *bell; /* memcg_event.c; nullptr: none */
	uint64_t stuck_ns; /* since when guests have been seen at the limit; 0: they are not */
	uint64_t freed_ns; /* until when memory is expected from a guest that has left */
	uint64_t raised_ns; /* when it was raised for them */
	unsigned raises; /* one after the other */
};

void guest_memory_agent(struct helper *h); /* an agent has greeted: where does it live? */
void guest_memory_evict(struct node *n, const struct policy_action *a); /* POLICY_DO_EVICT */
void guest_memory_gone(const struct helper *h); /* its guest has left */
void guest_memory_give_budget(struct helper *h); /* to the agent of a guest that spills */
void guest_memory_second(struct node *n); /* after each sample */
void guest_memory_send_home(struct helper *h, unsigned reason);
bool guest_memory_relieves(const struct helper *h); /* was it told to go a moment ago? */
uint64_t guest_memory_bound(const struct node *n); /* what guests may use together now; 0: not known */
/* What must be free beyond the policy's reserve for a guest of so many bytes, lest it is sent home as soon as it comes.
 */
uint64_t guest_memory_needed(const struct node *n, uint64_t bytes);
void guest_memory_close(struct node *n);

#endif
