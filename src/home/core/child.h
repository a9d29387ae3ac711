/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The children that still depend on this shepherd: task/fork.c and task/preexec.c. */
#ifndef GODWIT_HOME_CHILD_H
#define GODWIT_HOME_CHILD_H

#include "shepherd.h"

/* A child that is being started, is young, or still uses its parent's memory. */
struct shepherd_child {
	struct shepherd_child *next;
	pid_t pid, maker; /* `maker` is the thread that has forked. */
	/* The child's shepherd waits for its verdict on this socket. It is -1 after that, or without such a
	 * shepherd. */
	int fd;
	int pidfd; /* The parent has got this descriptor for the child; -1 means none. */
	int signal; /* This signal tells the parent of the child's end. */
	bool told; /* That signal was pending for the parent already. */
	bool shares;
	bool stale; /* The child's deputy has a copy of memory that the parent's deputy had yet to drop. */
	/* This deputy is owned, and exists until the child has its own shepherd: task/preexec.c. */
	struct deputy *young;
	bool grown; /* The child has been young, so its parent knows of it whatever happens next. */
	bool keeps; /* The child keeps its parent from moving, and is counted in `lent`. */
	/* The guest has set these 65 actions, and the deputy has not yet. The array is owned, and may be nullptr. */
	struct shepherd_action *owed;
};

/* Returns true if a child is young, or is about to get its helpers. */
static inline bool preexec_any(const struct shepherd *s)
{
	const struct shepherd_child *c = s->children;

	while (c && !c->young && c->fd < 0)
		c = c->next;
	return c;
}

#endif
