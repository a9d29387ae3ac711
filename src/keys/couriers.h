/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The couriers that godwit-keys has started, one for each connection by which a node joins; carry.h says what they do.
 * Promise: a courier is a fresh program, so it inherits no secret. Must not: wait for one.
 */
#ifndef GODWIT_KEYS_COURIERS_H
#define GODWIT_KEYS_COURIERS_H

#include "base/err.h"
#include "wire/wire.h"

#define COURIERS_MAX 64

struct couriers {
	int64_t tickets; /* given out */
	struct courier {
		int64_t ticket; /* 0: the place is free */
		uint64_t token;
		bool member;
		int fd;
	} all[COURIERS_MAX];
};

/* Returns its ticket, or -errno with e. connection stays the caller's, and *ret_socket, for the daemon, becomes so. */
[[nodiscard]] int64_t courier_start(struct couriers *couriers, const struct wire_keys_carry *order, int connection,
				    int *ret_socket, struct err *e);
struct courier *courier_find(struct couriers *couriers, uint64_t ticket, bool member); /* nullptr: none */
void courier_forget(struct courier *c); /* it goes on */

#endif
