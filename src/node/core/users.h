/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Names and numbers of users, from a name service that may be slow or hang. */
#ifndef GODWIT_NODE_USERS_H
#define GODWIT_NODE_USERS_H

#include <sys/types.h>
#include "base/clock.h"
#include "base/err.h"

#define USER_NAME_MAX 64 /* Messages have the same bound. */
#define USER_AGAIN_NS (5 * NSEC_PER_MSEC)

struct request;

struct user {
	uid_t uid;
	char name[USER_NAME_MAX + 1];
};

/* Returns true if an answer is worth waiting for, which lasts four seconds at most. The caller then asks again after
 * USER_AGAIN_NS. */
bool user_is_awaited(uid_t uid);
/* Calls again(req) after USER_AGAIN_NS. Returns false if memory is short. */
bool request_put_off(struct request *req, void (*again)(struct request *req));
/* Puts the request off, and returns true, if the name of its client's user is awaited. */
bool user_puts_off(struct request *req, void (*again)(struct request *req));

/* Gives the latest answer. Returns -ENOENT if there is no such user or the name is too long, and -EAGAIN if the name
 * service has yet to answer. */
[[nodiscard]] int user_by_uid(uid_t uid, struct user *ret, struct err *e);
/* Works as user_by_uid(), but waits for up to two seconds. */
[[nodiscard]] int user_by_name(const char *name, struct user *ret, struct err *e);
/* Returns 1 or 0, -ENOENT if this node's name service knows no such user or group, or -EAGAIN. Waits for up to two
 * seconds. */
[[nodiscard]] int user_in_group(const char *name, const char *group, struct err *e);
struct user user_to_show(uid_t uid); /* The number stands in for a name that is not known. */

#endif
