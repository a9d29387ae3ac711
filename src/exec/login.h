/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A child of the executor that stays root, to check the user's account again and again and to hold a PAM session. With
 * a session, systemd-logind leaves the files of commands in /dev/shm alone when the user logs out of this node.
 * Promise: it lives until the executor and its keepers have ended. Must not: read more than single bytes from them.
 */
#ifndef GODWIT_EXEC_LOGIN_H
#define GODWIT_EXEC_LOGIN_H

#include <stdint.h>
#include <sys/types.h>
#include "../base/err.h"

struct login {
	pid_t pid; /* 0: there is none, as the executor never was root */
	bool closed, in_session;
	uint64_t files; /* the state of the local account files at the last check */
	uint64_t polled_ns;
};

/* Checks the account, and starts the child. Its socket becomes descriptor 0, which keepers inherit. Call it as root.
 * Returns 0, or -errno with e. */
[[nodiscard]] int login_start(struct login *ret, const char *user, struct err *e);
/* Returns false once the account has been closed. It waits for a new check only if the local account files have
 * changed; a directory service or a date takes effect within a minute. */
bool login_is_open(struct login *l);
/* Has the session opened, once, without waiting for it. */
void login_open_session(struct login *l);

#endif
