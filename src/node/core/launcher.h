/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Requests to godwit-launcher. */
#ifndef GODWIT_NODE_LAUNCHER_H
#define GODWIT_NODE_LAUNCHER_H

#include <stdint.h>
#include <sys/types.h>
#include "base/err.h"
#include "wire/wire.h"

struct buf;
struct launch;
struct node;

/* The callback runs exactly once, even if the launcher is lost. It gets the helper's pid, or 0 and an error. */
typedef void (*launch_fn)(struct node *n, void *arg, pid_t pid, const struct err *e);

struct launcher *launcher_new(void); /* nullptr: out of memory */
void launcher_connect(struct node *n); /* Connects, and keeps retrying until that succeeds. */
void launcher_close(struct node *n);
bool launcher_there(const struct node *n);
pid_t launcher_pid(const struct node *n); /* 0: not known */
/* Returns true only if the launcher is known to lack the capability. */
bool launcher_lacks(const struct node *n, unsigned capability);
struct launch *launch_shepherd(struct node *n, pid_t pid, launch_fn fn, void *arg, struct err *e);
struct launch *launch_agent(struct node *n, uint64_t mig, uint64_t bytes, launch_fn fn, void *arg, struct err *e);
struct launch *launch_executor(struct node *n, uint64_t session, const char *user, uid_t uid, launch_fn fn, void *arg,
			       struct err *e);
struct launch *launch_opener(struct node *n, const char *user, uid_t uid, int fd, launch_fn fn, void *arg,
			     struct err *e);
struct launch *launch_hook(struct node *n, const struct wire_launch_hook *m, launch_fn fn, void *arg, struct err *e);
void launch_forget(struct launch *l); /* Cancels the callback. A helper that still comes is killed. */
/* Cancels the callback of a helper that has greeted before the launcher answered. */
void launch_keep(struct launch *l);
void launch_kill(struct node *n, pid_t pid);
/* Sends a message that needs no answer. Returns false if frame is nullptr, or the launcher is absent or has not read
 * for long. */
bool launcher_tell(struct node *n, const struct buf *frame);

#endif
