/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The messages between godwit make (the coordinator) and its recipes, on a Unix seqpacket socket with an abstract name.
 * Both ends are the same program, so a message is a structure, sent up to the end of its text.
 *
 *   recipe: BEGIN    coordinator: GO, once a slot is free    recipe: END; or FAILED or BUSY, and BEGIN again
 *   make: HERE; or ALONE, which GO or BUSY answers
 * A local recipe executes its command after GO, and the coordinator then watches its process.
 * Must not: be used between nodes.
 */
#ifndef GODWIT_CLI_MAKE_MESSAGES_H
#define GODWIT_CLI_MAKE_MESSAGES_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum make_kind {
	MAKE_BEGIN, /* A recipe asks for a slot. Its text is the command. */
	MAKE_GO, /* The recipe may run on `node`, or locally if that is empty. The text is the control socket. */
	MAKE_FAILED, /* The recipe failed. The text blames the node; without one, the recipe is at fault. */
	MAKE_BUSY, /* The recipe did not start, as its node has more runnable tasks than GO allowed. */
	MAKE_HERE, /* make has started a recipe locally, without a slot. */
	MAKE_ALONE, /* make has no child, and asks whether it may start the next recipe locally. */
	MAKE_END, /* The recipe has ended. */
};

enum make_stay {
	MAKE_LEAVES,
	MAKE_STAYS, /* rule.h keeps the recipe local, which --remote overrules. */
	MAKE_STAYS_ALWAYS,
};

#define MAKE_TEXT_MAX 2048

struct make_note {
	uint32_t kind;
	int32_t pid;
	int32_t status; /* of wait(2) */
	uint32_t here; /* BEGIN: the recipe must run locally, even with --remote */
	uint32_t stays; /* BEGIN, HERE: enum make_stay */
	uint32_t vouched; /* GO: the user has passed --remote */
	uint32_t most; /* GO: start only if the node has fewer runnable tasks; 0: in any case */
	uint32_t running; /* BUSY */
	uint64_t cpu_us; /* END, FAILED: the CPU time used on the other node */
	char node[68];
	char why[64], what[48]; /* BEGIN: why the recipe stays; empty if that is not worth reporting */
	char text[MAKE_TEXT_MAX]; /* with its NUL */
};

/* The coordinator's name contains these words to tell the library how the build runs. */
#define MAKE_SYNCED "-sync" /* Lookups go to the file server, with --sync or on NFS. */
#define MAKE_OLDER "-older" /* The installed make would exit if it saw ninja's jobserver. */
#define MAKE_DIRECT "-direct" /* make itself starts the recipes that must stay, without a slot. */

static inline bool make_is(const char *name, const char *part)
{
	return strstr(name, part) != nullptr;
}

/* Writes the command as users know it: for `sh -c SCRIPT`, only the script. */
void make_describe(char *const *argv, char *text, size_t cap);

/* Sends a whole message. Returns 0 or -errno. */
int make_send(int fd, const struct make_note *m);
/* Returns 1, 0 if the other end has closed, or -errno: -EPROTO for a malformed message. */
int make_receive(int fd, struct make_note *m);
/* Connects to the abstract name, given without its NUL. Returns a socket, or -errno: -EPERM if another user listens. */
int make_connect(const char *name);
/* Connects likewise, but fails with -EAGAIN if the backlog is full. */
int make_connect_now(const char *name);
int make_listen(const char *name);

#endif
