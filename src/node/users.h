/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Names and numbers of users, from a name service that may be slow or hang. */
#ifndef GODWIT_NODE_USERS_H
#define GODWIT_NODE_USERS_H

#include <sys/types.h>
#include "base/err.h"

#define USER_NAME_MAX 64 /* as in messages */

struct user {
	uid_t uid;
	char name[USER_NAME_MAX + 1];
};

/* Both wait for two seconds at most. -ENOENT: there is no such user, or the name is too long. -EAGAIN: the name service
 * has yet to answer. e may be NULL. */
int user_by_uid(uid_t uid, struct user *ret, struct err *e) _must_check_;
int user_by_name(const char *name, struct user *ret, struct err *e) _must_check_;
struct user user_to_show(uid_t uid); /* waits only a moment; the number stands in for a name that is not known */

#endif
