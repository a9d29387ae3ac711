/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether an account may be used on this node, as PAM's service "godwit" says, and a session for it.
 * Promise: an account that gets no command by ssh with a key gets nothing here; a disabled password is no obstacle.
 * Must not: ask the user anything. All of it needs root.
 */
#ifndef GODWIT_BASE_ACCOUNT_H
#define GODWIT_BASE_ACCOUNT_H

#include "err.h"

struct pam_handle;

/* Returns 0, or -EPERM with e. */
[[nodiscard]] int account_check(const char *user, struct err *e);
/* Makes this process the leader of a session. Returns nullptr if that fails; else the caller closes it. */
struct pam_handle *account_open_session(const char *user);
void account_close_session(struct pam_handle *session); /* nullptr is legal */

#endif
