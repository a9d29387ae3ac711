/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A remote command while it runs: what streams.c and signals.c share. */
#ifndef GODWIT_CLI_EXEC_CARRY_H
#define GODWIT_CLI_EXEC_CARRY_H

#include <signal.h>
#include "remote.h"
#include "exec/input.h"

struct outlet {
	struct buf waiting;
	uint32_t written; /* and not told yet */
	bool closed; /* nobody reads it here */
	bool ended; /* nobody writes it there */
	bool appends; /* This process has set O_APPEND meanwhile. */
	int error; /* errno, if it is closed for another reason than its reader's end */
};

struct carrying {
	struct exec_session *s;
	struct outlet out[3];
	struct input in;
	bool wanted; /* standard input is sent, also before the command has begun */
	bool begun; /* the command, in this attempt */
	bool raw;
	bool silent; /* nothing is heard from the node, and the broker waits for it */
	bool ended; /* the command has, and its result is known */
	bool unsent; /* some of its own output is still to come */
	bool over; /* nothing more comes */
	bool cut_off; /* The command has ended, and the rest of its descendants' output is lost. */
	int unread; /* errno, if standard input has ended by an error */
	struct buf keys; /* the last ones that were sent from a terminal */
	struct buf returned; /* what the command's terminal has taken in, and the command has not read */
	struct err clash; /* a descriptor has been used by others meanwhile */
	int typed; /* the signal for which the last key stands, or 0 */
	enum exec_result result;
	uint64_t used;
	uint64_t deferred_ns; /* until when signals wait for the start; 0: they do not */
	sigset_t mask; /* without them */
	uint64_t stalled_ns; /* when a reader that keeps us from ending took its last bytes; 0: none does */
};

/* signals.c */
int exec_caught_fd(void); /* -1 and errno: it cannot be made */
void exec_catch_signals(const struct exec_session *s); /* but not those that the caller ignores */
void exec_defer_signals(struct carrying *c); /* exec_session.defers */
void exec_admit_signals(struct carrying *c); /* ends that, if it lasts */
void exec_release_signals(const struct exec_session *s);
void exec_release_stop(const struct exec_session *s); /* no command is left to take SIGTSTP first */
/* Keys go to the command's terminal as they are; that one makes lines and signals of them. */
void exec_terminal_raw(struct carrying *c);
void exec_terminal_restore(struct carrying *c);
/* Puts what the command has left unread back into the terminal, for the next program. */
void exec_retype(struct carrying *c);
void exec_say_winsize(struct carrying *c);
int exec_signal_of_key(const struct carrying *c, uint8_t key); /* 0: none */
/* The terminal there has made a signal of a key. This one would have sent it to our whole group: to a script, too.
 * ours: what it is to do here. */
void exec_pass_on_typed(struct carrying *c, int signo, sighandler_t ours);
/* The command stands still: so do we, that the shell sees it. */
void exec_stop_too(struct carrying *c);
void exec_pass_on_caught(struct carrying *c); /* when exec_caught_fd() is readable */

#endif
