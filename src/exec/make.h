/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What godwit make (the coordinator) and its recipes say to each other, over a Unix seqpacket socket with an abstract
 * name: both are the same program, so a message is a structure, sent up to the end of its text.
 *
 *   recipe: BEGIN    coordinator: GO, once there is room    recipe: END; or FAILED or BUSY, and BEGIN again
 *   make: HERE; or ALONE, which GO or BUSY answers
 * A recipe that runs at home executes its command after GO; the coordinator then follows its process.
 * Must not: be used between nodes.
 */
#ifndef GODWIT_EXEC_MAKE_H
#define GODWIT_EXEC_MAKE_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum make_kind {
	MAKE_BEGIN, /* here, stays, why, what; text: the command, for people and patterns */
	MAKE_GO, /* node, "" for this one; text: the daemon's control socket */
	MAKE_FAILED, /* the node had reasons of its own, told in text; "" : the recipe itself was at fault */
	MAKE_BUSY, /* not begun: the node has more to do than GO allowed, which is in running */
	MAKE_HERE, /* make has started it here itself, with pid, stays, why, what, text; others may follow */
	MAKE_ALONE, /* make has nothing running: may it start the next one here itself, though that could leave? */
	MAKE_END, /* status */
};

enum make_stay {
	MAKE_LEAVES,
	MAKE_STAYS, /* by the rule (make_rule.h), which --remote overrules */
	MAKE_STAYS_ALWAYS,
};

#define MAKE_TEXT_MAX 2048

struct make_note {
	uint32_t kind;
	int32_t pid;
	int32_t status; /* of wait(2) */
	uint32_t here; /* BEGIN: on no other node, whatever the user says */
	uint32_t stays; /* BEGIN, HERE: enum make_stay */
	uint32_t vouched; /* GO: by --remote its user says that it has the same result everywhere */
	uint32_t most; /* GO: only if fewer tasks want a CPU there; 0: in any case */
	uint32_t running; /* BUSY */
	uint64_t cpu_us; /* END, FAILED: what it has used on the other node */
	char node[68];
	char why[64], what[48]; /* BEGIN, with stays; "": that is no news */
	char text[MAKE_TEXT_MAX]; /* with its NUL */
};

/* Parts of the coordinator's name; whoever knows it knows how the build is done. */
#define MAKE_SYNCED "-sync" /* by --sync, or on NFS and the like */
#define MAKE_OLDER "-older" /* ninja's jobserver is none that the makes below it know: they would end at once */
#define MAKE_DIRECT "-direct" /* what stays by the rule needs no place: make starts it as if there were no godwit */

static inline bool make_is(const char *name, const char *part)
{
	return strstr(name, part) != nullptr;
}

/* The command as people know it: the script, if it is one. */
void make_describe(char *const *argv, char *text, size_t cap);

/* Sends it whole, or is an error: the socket is a seqpacket, and its other end reads. 0 or -errno. */
int make_send(int fd, const struct make_note *m);
/* 1, 0: the other end has gone, or -errno; -EPROTO: that was no message. */
int make_receive(int fd, struct make_note *m);
/* name: without the NUL before it. Whoever is not this user is not connected to. fd or -errno. */
int make_connect(const char *name);
/* The same without waiting: -EAGAIN when too many do. */
int make_connect_now(const char *name);
int make_listen(const char *name);

#endif
