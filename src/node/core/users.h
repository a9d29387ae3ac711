/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Names and numbers of users, from a name service that may be slow or hang. */
#ifndef GODWIT_NODE_USERS_H
#define GODWIT_NODE_USERS_H

#include <sys/types.h>
#include "base/clock.h"
#include "base/err.h"

#define USER_NAME_MAX 64 /* as in messages */
#define USER_AGAIN_NS (5 * NSEC_PER_MSEC)

struct request;

struct user {
	uid_t uid;
	char name[USER_NAME_MAX + 1];
};

/* Is an answer worth waiting for? Then ask again after USER_AGAIN_NS. It is so for four seconds at most. */
bool user_is_awaited(uid_t uid);
bool request_put_off(struct request *req, void (*again)(struct request *req)); /* for USER_AGAIN_NS; false: no memory */
bool user_puts_off(struct request *req, void (*again)(struct request *req)); /* the same for who has asked */

/* The last answer. -ENOENT: there is no such user, or the name is too long. -EAGAIN: the name service has yet to
 * answer. */
[[nodiscard]] int user_by_uid(uid_t uid, struct user *ret, struct err *e);
[[nodiscard]] int user_by_name(const char *name, struct user *ret, struct err *e); /* waits up to two seconds */
/* 1 or 0, by this node's name service; -ENOENT: it knows no such user or group; -EAGAIN. Waits up to two seconds. */
[[nodiscard]] int user_in_group(const char *name, const char *group, struct err *e);
struct user user_to_show(uid_t uid); /* the number stands in for a name that is not known */

#endif
