/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A command of an executor, for the two files that know what is in it: command.c begins and ends it, streams.c moves
 * its data. Whatever speaks of a command to others is in executor.h.
 */
#ifndef GODWIT_EXEC_COMMAND_H
#define GODWIT_EXEC_COMMAND_H

#include <stdint.h>
#include "../base/buf.h"
#include "executor.h"
#include "keeper.h"

/* An output: 1, 2, or the terminal as the first of them that it is. */
struct outlet {
	struct command *command;
	struct loop_watch *watch;
	int fd; /* -1: there is none, or it has ended */
	uint8_t number;
	uint64_t credit; /* bytes that may be sent */
	struct loop_watch *settling, *settle_deadline; /* it waits for closes in /mfs: base/settle.h */
	int settle_fd; /* meanwhile */
	uint64_t settled; /* bytes that were there before that wait */
};

struct inlet {
	struct loop_watch *watch;
	struct buf waiting;
	int fd;
	bool ended; /* nothing more comes */
	int unread; /* a reader of the pipe, once nothing more is written: to see what is left at the end */
	uint64_t written, used;
	uint32_t taken; /* written, and not given back to the sender's window yet */
	bool counted; /* the window is given back for what was read, not for what was written: descriptors.h */
	struct loop_watch *count; /* time to look what was read */
	unsigned pause; /* until then: 1 << pause ms */
};

struct command {
	struct command *next;
	struct executor *executor;
	uint32_t id;
	struct keeper keeper; /* pid 0: there is none */
	struct loop_watch *keeper_watch, *deadline;
	struct inlet in;
	struct outlet out[2];
	int master; /* of its terminal, else -1 */
	pid_t supervisor; /* the keeper, which in a pid namespace is not keeper.pid; 0 until it says so */
	pid_t group; /* in which it has begun */
	bool quiet; /* it has ended, and only others still hold its terminal */
	struct outlet *terminal; /* the one that reads the master, or nullptr */
	bool starts; /* its keeper is past the point at which it could be given up */
	bool started, ended, told;
	uint8_t told_more; /* enum exec_more, once it is told */
	int interrupted; /* the signal that its caller has passed on, and that asks for the end; 0: none */
	bool alone; /* see keeper_note */
	int status;
	struct exec_usage usage;
	bool placed; /* see keeper_note */
	uint64_t place;
};

/* command.c */
struct command *command_find(const struct executor *x, uint32_t id);
/* Has it ended, and is all that it wrote sent? Then it is told. Processes that it has left behind may write on, as they
 * may where no executor is between; when they do not either, it is freed: true. */
bool command_finish(struct command *c);
/* If one of its processes has been lost, the command fails as lost and is freed: true. */
bool command_fail_if_lost(struct command *c);

/* streams.c */
void streams_init(struct command *c, uint32_t window); /* none is open */
/* Both ends of what the command's descriptors are to be: ours are in c, its own in s, the caller's to close also after
 * an error. tty has room for the name of its terminal. -errno. */
[[nodiscard]] int streams_make(struct command *c, const struct wire_exec_start *m, struct keeper_start *s, char *tty,
			       size_t cap);
[[nodiscard]] int streams_watch(struct command *c); /* from now on they are served; -ENOMEM */
void streams_drain(
    struct command *c); /* what it has written goes with what is sent next, as far as the caller has room */
void streams_close(struct command *c);
uint64_t
streams_end_input(struct command *c); /* how many bytes of it were read; a terminal's unread keys are sent back */
void streams_want_input(struct command *c); /* before it has begun */
void streams_check_input(struct command *c); /* its end is told if nobody can read it */
bool streams_input_is_held(
    struct command *c); /* Returns true if a process can still read a pipe that has more to come. */
void streams_until_quiet(struct command *c); /* it has ended, or written since: waits for the end of its terminal */

#endif
