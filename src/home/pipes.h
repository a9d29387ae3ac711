/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pipes and terminals into which the guest writes without waiting for home. */
#ifndef GODWIT_HOME_PIPES_H
#define GODWIT_HOME_PIPES_H

#include "shepherd.h"

struct shepherd_pipe {
	int fd; /* the guest's */
	uint32_t pages; /* that it holds; 0: this is none */
	unsigned terminal; /* its device; 0: it is a pipe */
	uint64_t written; /* pages of PIPE_WRITE since the last call */
	uint64_t streamed; /* bytes of all of them */
	unsigned idle; /* calls since it was last written */
};

struct pipes {
	struct shepherd_pipe v[4];
	uint64_t seq; /* of the last call */
};

/* The guest often writes by this descriptor, which is of a pipe and no other process's. */
void pipes_add(struct shepherd *s, struct pipes *all, int fd);
/* The guest often writes by this descriptor of a device. False: its writes stay trips. */
bool pipes_add_terminal(struct shepherd *s, struct pipes *all, int fd);
bool pipes_have(const struct pipes *all, int fd);
/* The deputy has made this call: forgets the pipes that it may have changed. */
void pipes_note(const struct shepherd *s, struct pipes *all, const struct wire_call *call);
/* The REPLY is next: the host is told how much room each pipe has. */
int pipes_tell(struct shepherd *s, struct pipes *all) _must_check_;
/* PIPE_WRITE. *ret_lost: the error if its bytes are lost, else 0. */
int pipes_write(struct shepherd *s, struct pipes *all, const struct wire_pipe_write *m, int *ret_lost) _must_check_;

#endif
