/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The processes that a guest forks on this host form a family. Each has its own agent, a fork of its maker's agent.
 *
 * The kernel gives a family one seccomp listener and one pid namespace, so its agents share both. Any agent may take a
 * call from the listener, and passes it to the agent whose guest made it. All other state is separate, and any agent
 * may end before the others.
 */
#ifndef GODWIT_GUEST_FAMILY_H
#define GODWIT_GUEST_FAMILY_H

#include <linux/seccomp.h>
#include <stdatomic.h>
#include <stdint.h>
#include <sys/types.h>

/* Each process of a family has its own clock page, from this offset of the memfd on, below the first file. */
#define FAMILY_CLOCKS ((int64_t)1 << 40)
#define FAMILY_MAX 32 /* A family has at most this many agents on a host. The next child is forked at home. */

struct agent;
struct guest_process;
struct loop_watch;

/* The members lie in memory that all agents of the family share. */
struct family_member {
	/* An agent of 0 marks a free slot. `agent` and `guest` are stored with release order, and loaded with acquire
	 * order before `route` is read. */
	_Atomic pid_t agent;
	_Atomic pid_t guest; /* This is the guest's pid in the agent's namespace. */
	unsigned route; /* The guest's calls arrive by this route. A young process uses that of its maker. */
};

struct agent_family {
	struct family_member *members; /* The array has FAMILY_MAX slots. */
	/* This shared counter has the agents that have started or are about to, and have not left. */
	atomic_uint *agents;
	bool several; /* There were other agents at the last check. Without any, the listener needs no lock. */
	unsigned slot; /* This agent has this slot. */
	int lock; /* The locks are on this file, so that they end with their holder. */
	/* The member in a slot reads end 0 of its route. The routes are created before the first child. */
	int routes[FAMILY_MAX][2];
	struct family_backlog *backlogs; /* Each route has one backlog in this shared array. */
	bool routed;
	uint64_t word; /* The filter lets a clone() pass if it carries this word. */
	bool forks; /* The kernel has the features that a fork on the host needs. */
	int forked_uffd; /* This is the userfaultfd of a child that is being forked, or -1. */
	bool born; /* The guest was forked on this host. */
	bool shares; /* The guest still shares its maker's memory. */
	int lifeline; /* This pipe closes when the agent ends, and the maker then continues. It is -1 without one. */
	struct loop_watch *maker_watch; /* This watch reports that the pipe's other end has closed. */
	uint64_t windows; /* preexec_hide_windows() keeps the address of the guest's windows here. */
	unsigned held; /* This many threads wait for a child that uses their memory. */
};

/* Creates the shared state, before the filter is installed. Returns 0 or -errno. */
int family_prepare(struct agent *a);
/* Returns true if no other process shares the guest's memory, or is about to get a copy of it. */
bool family_has_memory_alone(const struct guest_process *proc);
/* Counts an agent that is about to be forked. */
void family_grow(struct agent *a);
/* Frees the slot of an agent that is ending. */
void family_leave(struct agent *a);

/* Takes a call from the listener. Returns 1 if it is for this agent, 0 if it is for another or has gone, or -errno. */
int family_receive(struct agent *a, int fd, struct seccomp_notif *req);
/* Returns the socket by which other agents pass calls to this one, or -1. */
int family_route(const struct agent *a);
bool family_receive_routed(struct agent *a, struct seccomp_notif *req);

/* Creates the routes, which each forked agent inherits, unless they exist. Returns 0 or -errno. */
int family_make_routes(struct agent *a);
/* Reserves a slot for an agent that is to be forked. Returns the slot, or -EAGAIN if none is free. */
int family_claim(struct agent *a);
void family_give_back(struct agent *a, int slot);
/* Passes the slot to an agent that has just been forked. Otherwise the slot would count as free if this agent ended
 * before the new one ran. */
void family_hand_on(struct agent *a, int slot, pid_t agent);
/* Routes the calls of the young process in that slot to this agent. */
void family_adopt(struct agent *a, int slot, pid_t guest);

/* While an agent holds this lock, no other member of the family creates a thread or a process. */
int family_lock_clone(struct agent *a);
void family_unlock_clone(struct agent *a);

#endif
