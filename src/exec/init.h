/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The pid namespace of a whole-tree view (view.h), and its first process. Commands on several nodes share their
 * caller's files, and programs name files by their pids. So a command gets the pid of its caller, and its descendants
 * get pids that those of other commands are far from.
 *
 * Init keeps CAP_SYS_ADMIN for two services to the keeper, which is its child: it sets the next pid, and it watches for
 * readers of a file. It also answers the calls of kills.h, and keeps the placeholders of placeholders.h.
 * Promise: everything in the namespace ends with the keeper. Must not: trust the keeper, or hold up another process.
 */
#ifndef GODWIT_EXEC_INIT_H
#define GODWIT_EXEC_INIT_H

#include <signal.h>
#include <sys/types.h>
#include "../base/err.h"
#include "kills.h"

constexpr char INIT_NAME[] = "godwit-view";
constexpr pid_t INIT_FIRST_FREE = 3; /* Init and the keeper have the pids below. */
/* Init sends this to the keeper if a call of kills.h cannot be answered. The keeper must then exit. */
constexpr int INIT_CUT_OFF_SIGNAL = SIGPWR;

struct init {
	int socket; /* -1: this process is in the node's pid namespace */
	int node_proc; /* the node's /proc */
	pid_t pid_max, step; /* The step is init_find_step(pid_max). */
};

/* Makes the namespace and its /proc, in the mount namespace of a view. Returns 0 in a new process there, which takes
 * the caller's place; the caller only waits for its end. far is the caller's root in /mfs. After -errno with e, the
 * process should exit. */
[[nodiscard]] int init_start(struct init *ret, int far, struct err *e);

/* Returns the pid by which the node knows this process, or -errno. A child of vfork() may call it. */
pid_t init_pid_on_node(const struct init *i);

/* Makes pid the next one in the namespace. Returns 0, or -errno: -ERANGE if it is not to be had. A child of vfork() may
 * call it. */
[[nodiscard]] int init_set_next_pid(const struct init *i, pid_t pid);

/* Prepares this process to be the command: sets the pid of its first descendant, and enters the filter of kills.h.
 * Returns 0 or -errno. A child of vfork() may call it. */
[[nodiscard]] int init_begin_command(const struct init *i, const struct used_pids *callers);

/* Closes the placeholders of the processes that have ended. The caller's node has removed them when it has answered the
 * next question. */
void init_end_command(const struct init *i, bool has_descendants);

/* Returns the pid from which the descendants of the command with that pid count on. If pid_max is even, it differs for
 * each command. Commands whose pids are d apart get numbers that are at least pid_max / (10 d) apart, with the usual
 * values of pid_max. All are a quarter of pid_max away from the command's own pid, near which the caller's node is
 * counting. */
pid_t init_first_descendant(const struct init *i, pid_t pid);
pid_t init_find_step(pid_t pid_max); /* Returns the multiplier of that hash. */

/* From now on, a process of the namespace that reads this regular file is killed. Returns 0 or -errno. */
[[nodiscard]] int init_watch(const struct init *i, int file);
/* Returns 1 if the file has been read, 0 if not, or -errno. The watch ends unless it is to stay. */
[[nodiscard]] int init_check_watch(const struct init *i, bool stays);

#endif
