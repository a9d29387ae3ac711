/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Gives each descendant of a remote command a placeholder: a process with the same pid on the caller's node. So a pid
 * file locks as it would there, and signals for that pid reach the descendant. Init (init.h) runs this side, and
 * files/serve_placeholders.c the other. A placeholder lasts as long as a descriptor in /mfs that init holds for it.
 *
 * Init polls for new pids. The kernel can report a fork() only to a tracer, which would keep debuggers out, or by
 * seccomp, with which a signal makes the call fail.
 * Promise: a placeholder is asked for within PLACEHOLDERS_POLL_MS of its process's start, and ends after that process.
 * Must not: delay the command.
 */
#ifndef GODWIT_EXEC_PLACEHOLDERS_H
#define GODWIT_EXEC_PLACEHOLDERS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

constexpr size_t PLACEHOLDERS_MAX = 256;
constexpr int PLACEHOLDERS_POLL_MS = 10;

struct placeholders {
	int far; /* the caller's root in /mfs */
	int events; /* This epoll descriptor is readable when placeholders_update() has work. */
	int signals; /* a signalfd for FILES_PLACEHOLDER_SIGNAL */
	pid_t command; /* 0 while no new process is expected */
	pid_t last_pid; /* as at the last update */
	uint64_t started_ns; /* of the command */
	uint64_t changed_ns; /* when a process last started or ended */
	size_t count;
	struct placeholder {
		pid_t pid;
		int process; /* a pidfd */
		int handle; /* -1 if the caller's node has refused, as for a pid that it uses, or has lost the link */
		uint64_t asked_ns;
	} list[PLACEHOLDERS_MAX];
};

/* FILES_PLACEHOLDER_SIGNAL must be blocked. Returns 0 or -errno. */
[[nodiscard]] int placeholders_open(struct placeholders *ret, int far);

/* Starts to poll for the descendants of a command. 0 stops that. */
void placeholders_follow(struct placeholders *p, pid_t command);

/* Returns the milliseconds until the next placeholders_update() is due, or -1. */
int placeholders_timeout_ms(const struct placeholders *p);

/* Ends and starts placeholders, and passes on their signals. last_pid is the namespace's kernel.ns_last_pid. */
void placeholders_update(struct placeholders *p, pid_t last_pid);

#endif
