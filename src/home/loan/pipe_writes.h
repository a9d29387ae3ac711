/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pipes into which the guest writes without waiting for home. */
#ifndef GODWIT_HOME_PIPE_WRITES_H
#define GODWIT_HOME_PIPE_WRITES_H

#include <sys/types.h>

#include "home/core/shepherd.h"
#include "idle_ancestors.h"

struct shepherd_pipe {
	int fd; /* the guest's */
	enum {
		PIPE_NONE,
		PIPE_TOLD, /* the host knows of its room, or will with the next REPLY */
		PIPE_WRITTEN, /* the host has used room, and is due to hear how much is left */
		PIPE_OPEN, /* the same, and more may follow at once: `own` and `used` are valid */
	} state;
	ino_t ino; /* it may have several descriptors */
	struct waiters waiters; /* that have it, too */
	int own;
	uint64_t used; /* of its room, at most */
	uint64_t written, granted; /* room since the last call: that PIPE_WRITE has taken, and the most that it may */
	uint64_t streamed; /* bytes of all writes */
	uint64_t plain; /* of those since the guest last spliced anything */
	unsigned idle; /* calls since it was last written */
};

struct pipe_writes {
	struct shepherd_pipe v[4];
	uint64_t seq; /* of the last call that has come */
	bool splices; /* it has called sendfile(), splice() or tee() */
	bool recalled; /* none gets room any more, and the next call ends them all */
};

/* The guest often writes by this descriptor, which is of a pipe. */
void pipe_writes_add(struct shepherd *s, struct pipe_writes *all, int fd);
bool pipe_writes_have(const struct pipe_writes *all, int fd);
/* This call has come, so the host has no room any more. Forgets the pipes that it may change. */
void pipe_writes_note(struct pipe_writes *all, const struct wire_call *call);
/* The REPLY with this result is next: the host is told how much room each pipe has. */
int pipe_writes_tell(const struct deputy *d, struct pipe_writes *all, int64_t ret) _must_check_;
/* The same for those that it has written since, once for all its messages that have come. Closes them. */
int pipe_writes_tell_more(struct shepherd *s, struct pipe_writes *all) _must_check_;
void pipe_writes_close(const struct shepherd *s, struct pipe_writes *all); /* what pipe_writes_make() has left open */
/* PIPE_WRITE. *ret_lost: the error if its bytes are lost, else 0. */
int pipe_writes_make(struct shepherd *s, struct pipe_writes *all, const struct wire_pipe_write *m,
		     int *ret_lost) _must_check_;

#endif
