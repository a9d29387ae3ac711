/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Links of users to their executors on other nodes, and the questions that travel over them.
 * Promise: each question is answered once: by the other node, also after an outage; with -EIO when that has been silent
 * for this node's patience, or is known to have lost the link; with -EINTR when who waits for it is killed. What one
 * user has written is there before another user of this node looks, unless the disk there is stuck. An error is one
 * that the kernel takes for the one call alone. Must not: know what a question means.
 */
#ifndef GODWIT_FILES_REMOTE_H
#define GODWIT_FILES_REMOTE_H

#include <sys/types.h>
#include "../base/buf.h"
#include "../base/loop.h"
#include "../link/dial.h"
#include "../wire/wire.h"
#include "ask.h"
#include "awake.h"

struct remote;
struct remote_call;

typedef void (*remote_fn)(void *arg, const struct wire_files_answer *a);

struct remotes {
	struct loop *loop;
	const char *run; /* of the daemon */
	struct remote *list;
	/* Its content may be kept no longer. asked: by FILES_WANTED; else the link is silent or lost. */
	void (*wanted)(void *arg, void *file, bool asked);
	void (*locks_end)(void *arg, struct remote *r); /* they have ended, or are about to */
	void *arg;
};

enum remote_state {
	REMOTE_ASKING,
	REMOTE_DIALING,
	REMOTE_WAITING, /* for the next attempt to get a link */
	REMOTE_OPEN,
	REMOTE_SILENT, /* it has a link, but nothing has come for FILES_SILENT_NS */
	REMOTE_LOST
};

struct remote {
	struct remote *next;
	struct remotes *all;
	char node[65];
	uid_t uid;
	enum remote_state state;
	bool needed; /* a running command depends on it, so a restart of a daemon is waited for */
	bool going; /* its executor takes nothing new */
	int error; /* why it was lost: an errno */
	struct ask *ask;
	struct loop_watch *watch, *pulse, *soon;
	struct link *link;
	struct dial *dial;
	uint64_t heard_ns, said_ns, used_ns;
	uint64_t patience_ns;
	uint64_t until_ns; /* a link is tried for */
	uint64_t removed_mark;
	uint64_t asked_ns; /* the question whose answer is being handled */
	struct buf held; /* questions that are not sent yet */
	struct buf unhurried; /* questions that go with the next one, or soon */
	uint64_t ahead; /* bytes whose writing was said to be done, and is not yet */
	uint64_t ahead_ns; /* when that last made progress, or could not */
	uint64_t short_ns; /* when space was last found to be short: what was reserved before counts no more */
	struct remote_call *calls; /* by id - 1 */
	uint32_t n_calls, cap_calls, free_call;
	void **files; /* what the caller knows an open file by, by its number */
	uint32_t n_files, cap_files;
	struct recall *recall; /* nullptr until a remote command has used the link */
};

/* That user's link; a new one is begun when there is none. nullptr: out of memory. */
struct remote *remote_get(struct remotes *all, const char *node, uid_t uid, bool needed);
/* Asks; fn may be nullptr, then nothing is answered. 0, or an errno: fn is not called. */
[[nodiscard]] int remote_ask(struct remote *r, struct wire_files_ask *m, remote_fn fn, void *arg);
/* The same for a thread that waits for the answer, and may be killed meanwhile. */
[[nodiscard]] int remote_ask_for(struct remote *r, pid_t thread, struct wire_files_ask *m, remote_fn fn, void *arg);
/* The same without an answer, for what need not wake the other node by itself. */
void remote_mention(struct remote *r, struct wire_files_ask *m);
/* May the answer to a write be given before it is done? Then it counts from here on, until remote_written(). */
bool remote_may_write_ahead(struct remote *r, size_t bytes);
void remote_written(struct remote *r, size_t bytes);
/* A number for a file that is about to be opened, 0: out of memory; and its end. */
uint32_t remote_number(struct remote *r, void *file);
void remote_number_free(struct remote *r, uint32_t number);
/* Sends what was asked. To be called when no more questions come at once. */
void remotes_flush(struct remotes *all);

#endif
