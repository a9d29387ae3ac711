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

/* pid: of the helper, 0 when e is set. Called exactly once, also when the launcher is lost. */
typedef void (*launch_fn)(struct node *n, void *arg, pid_t pid, const struct err *e);

struct launcher *launcher_new(void); /* nullptr: out of memory */
void launcher_connect(struct node *n); /* retries by itself for ever */
void launcher_close(struct node *n);
bool launcher_there(const struct node *n);
pid_t launcher_pid(const struct node *n); /* 0: not known */
bool launcher_lacks(const struct node *n, unsigned capability); /* false also if that cannot be found out */
struct launch *launch_shepherd(struct node *n, pid_t pid, launch_fn fn, void *arg, struct err *e);
struct launch *launch_agent(struct node *n, uint64_t mig, uint64_t bytes, launch_fn fn, void *arg, struct err *e);
struct launch *launch_executor(struct node *n, uint64_t session, const char *user, uid_t uid, launch_fn fn, void *arg,
			       struct err *e);
struct launch *launch_opener(struct node *n, const char *user, uid_t uid, int fd, launch_fn fn, void *arg,
			     struct err *e);
struct launch *launch_hook(struct node *n, const struct wire_launch_hook *m, launch_fn fn, void *arg, struct err *e);
void launch_forget(struct launch *l); /* its function will not be called; the helper, if one comes, is ended */
void launch_keep(struct launch *l); /* likewise, but the helper stays: it has spoken before the launcher */
void launch_kill(struct node *n, pid_t pid);
/* What needs no answer; nullptr: nothing. False: the launcher is not there, or has not read for long. */
bool launcher_tell(struct node *n, const struct buf *frame);

#endif
