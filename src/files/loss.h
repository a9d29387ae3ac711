/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes that were answered ahead and have failed, and of which only close() is left to tell. Nobody hears that at
 * exit, execve() or dup2(), and the kernel does not say which it is.
 * Promise: godwitd is told, for the history and the writer's terminal; whoever waits for the writer finds a note
 * (base/settle.h). Must not: read more of /proc than status and comm, as the writer may hold a lock there while it
 * waits.
 */
#ifndef GODWIT_FILES_LOSS_H
#define GODWIT_FILES_LOSS_H

#include <sys/types.h>

struct call;
struct file;
struct tree;

/* For the FLUSH of a file with such an error: tells of it, once, and then fails the call with it. */
void loss_tell(struct call *c);
/* Tells in the same ways of a process that is about to be killed, as its lock by that file has ended. */
void loss_tell_lock(struct tree *t, const struct file *f, pid_t pid);
/* Does the same for the survivor, which knows only that the process has a locked file open. Changes path. */
void loss_tell_open_file(struct tree *t, char *path, pid_t pid);
void loss_await_daemon(struct tree *t); /* runs the loop until each report is answered or late */

#endif
