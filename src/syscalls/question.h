/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls that ask about a name or a directory, and change neither. */
#ifndef GODWIT_SYSCALLS_QUESTION_H
#define GODWIT_SYSCALLS_QUESTION_H

#include "machine.h"
#include "syscalls.h"

/* The numbers travel in ANSWERS. */
enum sysc_asks {
	SYSC_ASKS_NOTHING, /* another call; or one whose arguments the kernel might refuse before it looks at the name
			    */
	SYSC_ASKS_STAT,
	SYSC_ASKS_STATX,
	SYSC_ASKS_LINK, /* readlink(2) */
	SYSC_ASKS_ACCESS,
	SYSC_ASKS_OPEN, /* for reading */
};

struct sysc_question {
	enum sysc_asks asks;
	int fd; /* where the path begins, which may be AT_FDCWD; without a path, what the call is about */
	uint64_t path; /* its address; 0: there is none */
	uint64_t out; /* where the answer goes */
	uint32_t size; /* of that */
	uint32_t flags; /* O_ of an open(), else AT_ */
	uint32_t mode; /* of access(2) */
	uint32_t mask; /* what statx(2) would be asked for */
};

/* The same form for all such calls. */
struct sysc_question sysc_question(unsigned nr, const uint64_t args[6]);
bool sysc_alters(unsigned nr); /* may the process be let in elsewhere after the call? */
bool sysc_enters(unsigned nr); /* may it have another working directory? */
/* The bytes in the answer of a call that writes one buffer, and in *n how many; nullptr: it is no such answer. */
const uint8_t *sysc_answer_bytes(const uint8_t *answer, size_t *n);

#endif
