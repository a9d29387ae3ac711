/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ends lost processes in such a way that those who read their output do not take the loss for the end of a stream.
 * Promise: the peer of a socket gets ECONNRESET, and the reader of a pipe is killed before it can see the pipe close.
 * Must not: kill a process that serves others, such as a terminal, sshd or the journal.
 */
#ifndef GODWIT_BASE_READERS_H
#define GODWIT_BASE_READERS_H

#include <signal.h>
#include <stddef.h>
#include <sys/types.h>

/* A supervisor is a `godwit run` that stays as its command's parent and catches this signal. The nearest one is sent
 * it with SI_QUEUE before anything is killed, and takes over the responsibility for the streams that it holds. */
constexpr int LOSS_SIGNAL = SIGURG;

/* Kills these processes, their readers, and the readers of those. The caller may name itself; it is not killed, and
 * must exit next. Returns the number of readers that were killed. */
size_t readers_kill_with(const pid_t *lost, size_t n);
pid_t readers_find_supervisor(pid_t pid); /* Returns the nearest one above that process, or 0. */

#endif
