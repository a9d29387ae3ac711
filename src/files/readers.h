/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Who reads how much of which node: godwitd hears of it, and may draw the process there (src/node/balance/locality.c).
 * Must not: look at the reader in /proc. It may hold a lock there while it waits for us.
 */
#ifndef GODWIT_FILES_READERS_H
#define GODWIT_FILES_READERS_H

#include <stdint.h>
#include <sys/types.h>

struct tree;

struct reader {
	pid_t thread;
	const char *node; /* as its inodes have it */
	uint64_t bytes, opens; /* that godwitd has not been told of */
};

#define READERS 251 /* two that meet in one place are noticed later, or not at all */

void readers_note_open(struct tree *t, pid_t thread, const char *node);
void readers_note_read(struct tree *t, pid_t thread, const char *node, size_t bytes);

#endif
