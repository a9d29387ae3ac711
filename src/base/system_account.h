/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tells the accounts of services from those of people. */
#ifndef GODWIT_BASE_SYSTEM_ACCOUNT_H
#define GODWIT_BASE_SYSTEM_ACCOUNT_H

#include <sys/types.h>

bool is_system_account(uid_t uid);
uid_t login_defs_uid_min(const char *text); /* of the text of a login.defs(5) */

#endif
