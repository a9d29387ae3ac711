/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A program that is started often is started once, and forks: linking it and setting up its libraries takes most of a
 * short start (with OpenSSL 10 ms of CPU time here). This is the program's side; src/launch/spawn.h has the other.
 * Promise: what zygote_begin() returns in is a child of whoever asked, in a session of its own, with the words that it
 * was asked for, also in ps; the zygote ends when nobody wants it any more. Must not: hold a secret, for each child
 * finds in its memory what the others find.
 */
#ifndef GODWIT_BASE_ZYGOTE_H
#define GODWIT_BASE_ZYGOTE_H

#include <stdint.h>
#include <sys/types.h>

#define ZYGOTE_WORD "--zygote" /* its first word; the second is room for those of the children */
#define ZYGOTE_FD 0 /* a SEQPACKET socket to who has started it */
#define ZYGOTE_ASK_MAX 2048 /* bytes of strings: the file by which to enter a group ("": none), then the words */

/* To each question one: from the child, or when there is none from the zygote. */
struct zygote_answer {
	int32_t pid; /* or -errno */
};

/* As fork(3), but the child is our parent's, who then waits for it. -1 with ENOSYS: not by this kernel. */
pid_t zygote_fork(void);

/* The first thing in main(). Returns at once in a program that is no zygote. In a zygote it calls warm(), which sets up
 * what every child will need, and returns in each child only. */
void zygote_begin(int *argc, char ***argv, void (*warm)(void));

#endif
