/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest makes a process. */
#ifndef GODWIT_HOME_FORK_H
#define GODWIT_HOME_FORK_H

#include <setjmp.h>

#include "home/core/shepherd.h"
#include "home/signal/signals.h"
#include "image/handover.h"

/* What the shepherd of a child starts with. */
struct child_start {
	struct handover handover;
	struct tracee tracee; /* This is the child. */
	struct regs idle_regs; /* The child's deputy inherits these and the scratch memory from its parent's. */
	uint64_t scratch, scratch_size;
	bool shares, stale; /* See struct shepherd_child. */
};

/* The link of the last child that got a shepherd. In that child's shepherd, it is the process's own. */
struct fork_state {
	uint64_t mig, link_id; /* These and the key are random. */
	uint8_t psk[32];
	struct loop_watch *watch; /* This watches verdict_fd. */
	int verdict_fd; /* The parent's shepherd says here whether the host has the process; 0 if nothing is awaited. */
	struct child_start start;
	jmp_buf entry; /* The shepherd of a child continues here, in main.c. */
};

struct shepherd_child **fork_child(struct shepherd *s, int64_t pid); /* its place in the list, which may be empty */
void fork_forget(struct shepherd *s, struct shepherd_child **p);
/* Gives the child, which stands with all its signals blocked, a shepherd of its own. *of: whose scratch memory and idle
 * registers it has. What its link needs is in s->forked. Returns in the old one only; -errno: it is as it was, or has
 * been killed. */
[[nodiscard]] int fork_give_shepherd(const struct deputy *of, struct tracee *child, struct shepherd_child *c);

bool fork_permitted(uint64_t flags); /* those of a CALL for a new process */
[[nodiscard]] int
fork_process(struct deputy *d); /* the deputy stands: makes the process, and answers, or it is home's */
[[nodiscard]] int fork_end(struct shepherd *s, const uint8_t *body, size_t n); /* FORK_END */
[[nodiscard]] int fork_released(struct shepherd *s, const uint8_t *body, size_t n); /* FORK_RELEASED */

#endif
