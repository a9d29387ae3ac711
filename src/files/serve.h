/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The serving side of /mfs: does what the node of a user asks for, in a process that is that user (godwit-executor).
 * Promise: the kernel alone decides what may be done; what the other node keeps of a file it has given up before
 * anybody can write to it; a slow call holds up only the questions about the same file. Must not: be told anything but
 * by the link of its user, or serve what is itself a file of /mfs.
 */
#ifndef GODWIT_FILES_SERVE_H
#define GODWIT_FILES_SERVE_H

#include <sys/types.h>
#include "../base/buf.h"
#include "../base/loop.h"
#include "../wire/wire.h"

struct serve;

struct serve_link {
	struct loop *loop;
	struct buf *out; /* answers are appended */
	const char *run; /* of the daemon */
	void (*begins)(void *arg); /* a question is about to be carried out */
	void (*said)(void *arg, bool idle); /* after each round; idle: no question waits for its turn */
	void (*failed)(void *arg, int error); /* the link is to be ended */
	pid_t (*fork_placeholder)(void *arg, pid_t pid, int socket); /* has serve_fork_placeholder() called */
	void *arg;
};

/* It lives as long as the process. */
[[nodiscard]] int serve_new(struct serve **ret, const struct serve_link *link);
/* Runs the loop from now on, in one thread at a time. Not to be called from within the loop. */
[[noreturn]] void serve_run(struct serve *s);
/* Takes note of a question. -EPROTO, -ENOMEM: the link is to be ended. */
[[nodiscard]] int serve_ask(struct serve *s, const struct wire_files_ask *m);

/* serve_placeholders.c: starts a sibling with that pid, which reports its signals on the socket, and closes the
 * descriptor `unwanted`. The caller must have CAP_SYS_ADMIN, and block all signals. Returns the pid or -errno. */
[[nodiscard]] pid_t serve_fork_placeholder(pid_t pid, int socket, int unwanted);

/* serve_leases.c */
void serve_wanted(struct serve *s); /* SIGIO: somebody wants to write to a file that may be kept */
void serve_end_leases(struct serve *s); /* the caller is silent, and so has stopped believing what it keeps */

#endif
