/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest's forked processes: each has an agent of its own, which its maker's agent forks for it.
 *
 * The kernel gives a family of processes one listener for the calls that their filter asks about, and one namespace of
 * pids. So the agents of a family share these: any of them takes a call off the listener, and hands it to the one whose
 * guest made it. All else they have apart, and any may end before the others.
 */
#ifndef GODWIT_GUEST_FAMILY_H
#define GODWIT_GUEST_FAMILY_H

#include <linux/seccomp.h>
#include <stdatomic.h>
#include <stdint.h>
#include <sys/types.h>

/* Places in the memfd, before the first file: each process of a family has its own page of the clocks. */
#define FAMILY_CLOCKS ((int64_t)1 << 40)
#define FAMILY_MAX 32 /* agents of a family on this host; the next child is made at home */

struct agent;
struct loop_watch;

/* In memory that all of them share. */
struct family_member {
	_Atomic pid_t agent; /* 0: free. This and the next are released, and acquired before `route` is read */
	_Atomic pid_t guest; /* its main thread, as we see it */
	unsigned route; /* by which its calls come; a young process's is its maker's */
};

struct agent_family {
	struct family_member *members; /* [FAMILY_MAX] */
	atomic_uint *agents; /* shared too: how many have begun or are about to, and have not left */
	bool several; /* there are others, or were when we last looked; else the listener needs no lock */
	unsigned slot; /* ours */
	int lock; /* a file for locks that end with their holder */
	int routes[FAMILY_MAX][2]; /* [0] is read by the member in that slot; made before the first child */
	struct family_backlog *backlogs; /* [FAMILY_MAX], shared; one for each route */
	bool routed;
	uint64_t word; /* what the filter wants to see with a clone() of ours */
	bool forks; /* the kernel has what a child on the host needs */
	int forked_uffd; /* the one of a child that is being made; -1: none */
	bool born; /* our guest was forked on this host */
	bool shares; /* and it still has its maker's memory */
	int lifeline; /* ends with us: the maker goes on then; -1 */
	struct loop_watch *maker_watch; /* the other end of it */
	uint64_t windows; /* where our guest has them, while they are hidden: preexec_hide_windows() */
	unsigned held; /* threads of our guest that wait for a child with their memory */
};

int family_prepare(struct agent *a); /* before the filter is installed. -errno */
bool family_has_memory_alone(const struct agent *a); /* no other process has it, or is about to get a copy */
void family_grow(struct agent *a); /* another agent is about to be forked */
void family_leave(struct agent *a); /* the agent ends */

/* Takes a call off the listener: 1: it is of our guest, 0: of another's, or there is none any more. */
int family_receive(struct agent *a, int fd, struct seccomp_notif *req);
int family_route(const struct agent *a); /* by which the others hand us calls; -1: there is none */
bool family_receive_routed(struct agent *a, struct seccomp_notif *req);

/* Before the first child: the ways to each other, which each agent that is forked then has. -errno */
int family_make_routes(struct agent *a);
int family_listen(struct agent *a); /* to ours, in a new loop. -errno */
int family_claim(struct agent *a); /* a free place, for an agent that is to be forked. -EAGAIN: there is none */
void family_give_back(struct agent *a, int slot);
/* To an agent that was just forked. Else the place would count as free if we ended before that one came to run. */
void family_hand_on(struct agent *a, int slot, pid_t agent);
void family_adopt(struct agent *a, int slot, pid_t guest); /* calls of that guest come to us as well */

/* Nobody else of the family makes a thread or a process in between. */
int family_lock_birth(struct agent *a);
void family_unlock_birth(struct agent *a);

#endif
