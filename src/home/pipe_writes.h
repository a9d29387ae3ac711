/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pipes and terminals into which the guest writes without waiting for home. */
#ifndef GODWIT_HOME_PIPE_WRITES_H
#define GODWIT_HOME_PIPE_WRITES_H

#include "shepherd.h"

struct shepherd_pipe {
	int fd; /* the guest's */
	uint32_t pages; /* that it holds; 0: this is none */
	unsigned terminal; /* its device; 0: it is a pipe */
	uint64_t written; /* pages of PIPE_WRITE since the last call */
	uint64_t streamed; /* bytes of all of them */
	unsigned idle; /* calls since it was last written */
};

struct pipe_writes {
	struct shepherd_pipe v[4];
	uint64_t seq; /* of the last call that has come */
	bool recalled; /* none gets room any more, and the next call ends them all */
};

/* The guest often writes by this descriptor, which is of a pipe and no other process's. */
void pipe_writes_add(struct shepherd *s, struct pipe_writes *all, int fd);
/* The guest often writes by this descriptor of a device. False: its writes stay trips. */
bool pipe_writes_add_terminal(struct shepherd *s, struct pipe_writes *all, int fd);
bool pipe_writes_have(const struct pipe_writes *all, int fd);
/* This call has come, so the host has no room any more. Forgets the pipes that it may change. */
void pipe_writes_note(struct pipe_writes *all, const struct wire_call *call);
/* The REPLY is next: the host is told how much room each pipe has. */
int pipe_writes_tell(const struct deputy *d, struct pipe_writes *all) _must_check_;
/* PIPE_WRITE. *ret_lost: the error if its bytes are lost, else 0. */
int pipe_writes_make(struct shepherd *s, struct pipe_writes *all, const struct wire_pipe_write *m,
		     int *ret_lost) _must_check_;

#endif
