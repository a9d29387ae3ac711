/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What godwitd may ask of the launcher: one table, with a check for each request.
 * Promise: a request that is not in the table, or whose check fails, does nothing. Must not: grow another kind of
 * request lightly.
 */
#ifndef GODWIT_LAUNCH_REQUESTS_H
#define GODWIT_LAUNCH_REQUESTS_H

#include "wire/wire.h"
#include "launcher.h"
#include "quotas.h"

/* What a request has in it; the other fields are 0. */
struct order {
	uint64_t id, mig, bytes, session;
	int64_t pid;
	uid_t uid;
	char user[65];
	struct quotas quotas;
	struct wire_launch_hook hook; /* leads into the request */
	int fd; /* that came with it; -1: none */
};

/* Does what one message asks for; o->fd came with it. 0: *ret_pid and e are the answer; 1: it is answered already;
 * -EPROTO: not a request. */
int requests_serve(struct client *c, const uint8_t *p, size_t n, struct order *o, pid_t *ret_pid, struct err *e);

#endif
