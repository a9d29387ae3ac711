/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which processes a shepherd may be started for, and which users an executor.
 * Promise: never for init, a kernel thread, a part of Godwit or a process that does not exist; never as the daemon's
 * user, who holds the keys. Must not: change anything, nor ask a directory service.
 */
#ifndef GODWIT_LAUNCH_CHECK_H
#define GODWIT_LAUNCH_CHECK_H

#include <sys/types.h>
#include "base/err.h"
#include "base/system_account.h"

/* daemon: pid of the daemon that asks. 0, -ESRCH or -EPERM with e. */
[[nodiscard]] int check_target(int64_t pid, pid_t daemon, struct err *e);

/* Has the launcher the capabilities that such a helper cannot do without? 0, or -ENOTSUP with e. */
enum helper_role { ROLE_SHEPHERD, ROLE_AGENT };
[[nodiscard]] int check_rights(enum helper_role role, struct err *e);

/* Whose commands may be executed here when another node asks for it. */
enum exec_users { EXEC_NOBODY, EXEC_USERS /* no system accounts */, EXEC_ALL, EXEC_USERS__MAX };
[[nodiscard]] int exec_users_find(const char *word, enum exec_users *ret); /* -EINVAL */

/* daemon: its user id. Whether name and number belong together, the executor finds out itself. 0 or -EPERM with e. */
[[nodiscard]] int check_user(const char *user, uid_t uid, uid_t daemon, enum exec_users who, struct err *e);

/* May it be called for users? It must be a file that root alone can change. 0, or -errno with e. */
[[nodiscard]] int check_hook(const char *program, struct err *e);

#endif
