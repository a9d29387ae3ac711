/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tells the accounts of services from those of people. */
#ifndef GODWIT_BASE_SYSTEM_ACCOUNT_H
#define GODWIT_BASE_SYSTEM_ACCOUNT_H

#include <sys/types.h>
#include "err.h"

#define EXEC_ALLOW_FILE "/etc/godwit/exec.allow" /* names or ids of the services that count as users */

bool is_system_account(uid_t uid);
uid_t login_defs_uid_min(const char *text); /* of the text of a login.defs(5) */
/* Returns 1 if EXEC_ALLOW_FILE has the name or the id, else 0; -EPERM with e if the file is there and cannot count. */
[[nodiscard]] int exec_allow_has(const char *user, uid_t uid, struct err *e);
/* Returns 0 if the file is root's and nobody else may write to it, else -errno with e. */
[[nodiscard]] int check_roots_file(const char *path, struct err *e);
/* Looks the id up in /etc/passwd alone, so that no name service is waited for. Returns false if it is not there. */
bool local_account_name(uid_t uid, char ret[static 65]);

#endif
