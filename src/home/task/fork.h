/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest makes a process. */
#ifndef GODWIT_HOME_FORK_H
#define GODWIT_HOME_FORK_H

#include "home/core/shepherd.h"
#include "home/signal/signals.h"

/* The link of the last child that got a shepherd, or our own as such a one. */
struct birth {
	uint64_t mig, link_id; /* random, as the key is */
	uint8_t psk[32];
	struct loop_watch *watch; /* for our maker's word that the host has the process, */
	int word; /* which comes by this; 0: none is awaited */
};

/* A child that is being born, is young, or still has its maker's memory. */
struct shepherd_child {
	struct shepherd_child *next;
	pid_t pid, maker; /* maker: the thread */
	int fd; /* to its shepherd, which waits for a word; -1: it has it, or there is none */
	int pidfd; /* that its maker has got with it; -1: none */
	int signal; /* at its end */
	bool told; /* such a signal waits for the maker already */
	bool shares;
	bool stale; /* its deputy has a copy of memory that its maker's had yet to drop */
	struct deputy *young; /* as long as it has no shepherd of its own: preexec.c; owned */
	bool grown; /* it has been young, so its maker knows of it, whatever becomes of it */
	bool keeps; /* its maker where it is: counted in `lent` */
	struct shepherd_action *owed; /* what it has set and its deputy has not, [65]; owned. NULL: nothing */
};

struct shepherd_child **fork_child(struct shepherd *s, int64_t pid); /* its place in the list, which may be empty */
void fork_forget(struct shepherd *s, struct shepherd_child **p);
/* Gives the child, which stands with all its signals blocked, a shepherd of its own. *of: whose scratch memory and idle
 * registers it has. What its link needs is in s->birth. Returns in the old one only; -errno: it is as it was, or has
 * been killed. */
int fork_give_shepherd(const struct deputy *of, struct tracee *child, struct shepherd_child *c) _must_check_;
/* Our process has ended, and its end has been taken. If that was before its link was made, the host is told. */
void fork_end_unlinked(struct shepherd *s);

bool fork_permitted(uint64_t flags); /* those of a CALL for a new process */
int fork_process(struct deputy *d)
    _must_check_; /* the deputy stands: makes the process, and answers, or it is home's */
int fork_end(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* FORK_END */
int fork_released(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* FORK_RELEASED */

#endif
