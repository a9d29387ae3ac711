/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The calls by which a process talks through a pipe or a socket and waits for one, each family in one form. */
#ifndef GODWIT_SYSCALLS_EXCHANGE_H
#define GODWIT_SYSCALLS_EXCHANGE_H

#include "syscalls.h"

/* A read or a write without a position. Its first argument is the descriptor. All is false for any other call. */
struct sysc_exchange {
	bool reads, writes;
	bool socket; /* it fails on anything else */
	bool addressed; /* it names or asks for an address, outside of a message */
	enum { SYSC_BUFFER, SYSC_VECTOR, SYSC_MESSAGE } form; /* of its second argument */
	unsigned flags; /* MSG_ */
};

struct sysc_exchange sysc_exchange(unsigned nr, const uint64_t args[6]);

/* Has the message of a sendmsg(2) control data, by the segments of its CALL? True also if they are malformed. */
bool sysc_sends_control(const uint8_t *segments, size_t n);

struct sysc_wait {
	enum { SYSC_NO_WAIT, SYSC_POLL, SYSC_SELECT, SYSC_EPOLL } form; /* of its first arguments */
	enum {
		SYSC_MILLISECONDS,
		SYSC_TIMEVAL, /* at an address, to which the kernel writes what is left */
		SYSC_TIMESPEC, /* the same */
		SYSC_FIXED_TIMESPEC,
	} unit;
	unsigned timeout; /* the argument that has it */
	uint64_t mask; /* the address of a signal mask; 0: none */
	bool packed; /* that is the address of its address */
};

struct sysc_wait sysc_wait(unsigned nr, const uint64_t args[6]);

#endif
