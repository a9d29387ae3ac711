/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest makes a process. */
#ifndef GODWIT_GUEST_FORK_H
#define GODWIT_GUEST_FORK_H

#include "guest/core/agent.h"

struct guest_young;

/* A process that a thread is about to make. */
struct guest_fork {
	bool active;
	uint64_t flags, stack, parent_tid, child_tid, tls, pidfd_at; /* clone(2) */
	unsigned signal; /* at its end, at home */
	int slot; /* of its agent; given back if there will be none */
	uint64_t actions; /* actions_mark() when home was asked */
	pid_t pid;
	int pidfd; /* as home has told it */
	bool young; /* at first it has none: preexec.c */
	bool gone; /* and it has ended at home before it was made here */
	uint64_t mask; /* its blocked signals, then */
	uint64_t mig, link_id;
	uint8_t psk[64];
	size_t psk_len;
};

/* fork(), vfork() and their like. 1: home was asked; 0: the process has to make it at home. */
int fork_begin(struct guest_thread *g, const struct seccomp_notif *req);
void fork_not_made(struct guest_thread *g); /* home has not made it */
int fork_told(struct agent *a, const uint8_t *body, size_t n); /* FORKED */
/* Home has made the process: now the guest does the same. g may be gone afterwards. */
int fork_made(struct guest_thread *g, pid_t pid);
void fork_cancel(struct agent *a, int64_t pid); /* a young one has ended at home, whose birth here may still be due */
int fork_young(struct agent *a, const uint8_t *body, size_t n); /* YOUNG */
/* The young process stands: it gets an agent of its own. Returns in the old one only. -errno */
int fork_give_agent(struct guest_young *y, const struct regs *regs);

#endif
