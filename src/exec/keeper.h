/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The keeper of one command: a process between the executor and the command, to which everything belongs that the
 * command starts.
 * Promise: when the executor closes the keeper's socket while the command runs, the command and all its descendants are
 * ended, also those that have made a session of their own: SIGHUP, then SIGKILL. The descendants of a command that has
 * ended by itself live on. Must not: read the link, or a stream; nor take another command while anything of the last
 * one lives.
 *
 * A new keeper has CAP_SYS_ADMIN, to enter the view of its first command. It gives that up before it follows a pointer
 * of the executor's, and then serves only commands with the same view.
 *
 * A keeper is a supervisor (base/readers.h). It leaves LOSS_SIGNAL pending, where the executor looks for it before it
 * passes on the end of an output. A note could come later than that end.
 *
 * As a subreaper (prctl(2)) it becomes the parent of each descendant whose own parent has ended, so that none escapes
 * but one that it may not signal (a program with the set-user-ID bit). It leads the session; the command has a process
 * group of its own in it, so that job control finds a parent outside that group, as it would with a shell.
 */
#ifndef GODWIT_EXEC_KEEPER_H
#define GODWIT_EXEC_KEEPER_H

#include <stdint.h>
#include <sys/resource.h>
#include <sys/types.h>
#include "../base/err.h"
#include "exec.h"
#include "kills.h"
#include "place.h"
#include "usage.h"
#include "view.h"

/* What the command is to find. */
struct keeper_start {
	struct place place;
	char **argv, **env; /* nullptr at their ends */
	char **given; /* the same, words of descriptors.h; or nullptr */
	struct view view;
	struct rlimit limits[RLIM_NLIMITS];
	uint64_t ignored, blocked; /* signals, bit N-1 for N */
	pid_t pid; /* which it has in a whole-tree view */
	struct used_pids callers_pids;
	mode_t mask;
	int nice;
	int fd[3]; /* its descriptors 0, 1, 2; -1: closed, or what is below */
	bool relay; /* it is a godwit exec: it is told which signals are for a whole group, and the broker that it may
		     * have started goes on */
	bool sync; /* godwit make --sync: see EXEC_START */
	const char *tty; /* nullptr: none */
	bool abrupt; /* see EXEC_START */
};

#define KEEPER_TTY (-2) /* in fd: the terminal */
#define KEEPER_NULL (-3) /* in fd: /dev/null */

enum keeper_note_kind {
	NOTE_STARTED = 1,
	NOTE_ERROR,
	NOTE_STOPPED,
	NOTE_ENDED,
	NOTE_CONTENT, /* all of the standard input is wanted before it begins */
	NOTE_PLACE, /* descriptor `value` is a file, in which the command has moved by `place` */
	NOTE_WRITES, /* descriptor `value` is a file, at whose end the command has begun to write */
	NOTE_STARTS, /* comes before NOTE_STARTED; a keeper that cannot send it starts nothing */
};

/* From the keeper, one SEQPACKET message each. */
struct keeper_note {
	enum keeper_note_kind kind;
	int value; /* STARTED: pid; ERROR: enum exec_error; STOPPED: signal; ENDED: status of wait(2) */
	pid_t keeper; /* STARTS: its own pid. Pids are those of the node */
	struct exec_usage usage; /* ENDED */
	bool alone; /* ENDED: it has left nothing behind, and the keeper waits for another */
	bool placed; /* ENDED: its standard input was a file, in which it has got so far */
	uint64_t place; /* ENDED: from where it began */
	struct err err; /* ERROR; ENDED: it has lost writes or read its output, if there is a code */
};

/* To the keeper. */
struct keeper_order {
	int signo;
	bool group;
	bool delivered; /* instead of a signal: the caller has all of the command's output, and its result */
};

/* The keeper's life: it waits for a message, and one with each descriptor of a command, and begins it. */
[[noreturn]] void keeper_live(struct keeper_start *s, int orders);

/* ---- keepers.c: the executor's side ---- */

/* The process that forks the keepers, which are children of this one all the same. */
struct keeper_maker {
	pid_t pid;
	int fd; /* it ends when this is closed; -1: there is none, and this process forks */
	struct keeper_room *room; /* where that of the next keeper lies, in all of them */
};

/* To be called before there is anything in memory that a command's user must not see. -errno */
[[nodiscard]] int keeper_maker_start(struct keeper_maker *ret);

/* The maker alone may choose a pid, so it also starts the placeholders of files/serve.h. Returns the pid or -errno. */
[[nodiscard]] pid_t keeper_fork_placeholder(struct keeper_maker *m, pid_t pid, int socket);

/* To make one is the dearest part of beginning a command, so it is done ahead, or one is used again. */
struct keeper {
	pid_t pid; /* 0: there is none */
	int fd; /* its socket */
	int memory; /* of the room */
	size_t used; /* bytes of it */
	uint64_t view; /* keeper_view_key() of its commands; 0: it has had none */
	bool has_whole_tree; /* That view takes dozens of round trips to make. */
	struct keeper_room *room;
};

/* A number that differs between commands which need different views. Never 0. */
uint64_t keeper_view_key(const struct keeper_start *s);
/* Only one at a time may have no command. -errno */
[[nodiscard]] int keeper_fork(struct keeper_maker *m, struct keeper *ret);
/* Lets it begin, and copies what s points to; the descriptors stay the caller's. Its socket does not block from then
 * on. -errno, and it is closed: -EPIPE when it has gone, -E2BIG when there are more words than a command can have. */
[[nodiscard]] int keeper_begin(struct keeper *k, const struct keeper_start *s);
/* One that is alone has no command any more, as after keeper_fork(). -errno: it is closed. */
[[nodiscard]] int keeper_again(struct keeper_maker *m, struct keeper *k);
void keeper_close(struct keeper *k); /* ends it, and all that belongs to it */
/* Ends the children of this process that are not in the list: of a keeper that was killed. */
void keeper_kill_strays(const pid_t *keepers, size_t n);

#endif
