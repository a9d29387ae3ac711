/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The parts of godwit exec, of which godwit make and its recipes use some. Must not: be included by other verbs.
 */
#ifndef GODWIT_CLI_EXEC_REMOTE_H
#define GODWIT_CLI_EXEC_REMOTE_H

#include <stdint.h>
#include <sys/types.h>
#include <termios.h>
#include "base/err.h"
#include "exec/exec.h"
#include "exec/usage.h"
#include "exec/frames.h"
#include "exec/given.h"

/* broker.c */
/* A connection to the user's broker for the daemon at this control socket, which is started when there is none. */
[[nodiscard]] int exec_broker(const char *control, struct err *e);
[[nodiscard]] int exec_own_broker(const char *control, struct err *e); /* the same, for this command alone */

/* local.c */
/* Returns the start of the script that the command runs, in a static buffer; "" if it runs none. */
const char *exec_read_script(char *const argv[]);
/* Returns 0, or -EXDEV with e if the command names something that only this node can give it. */
[[nodiscard]] int exec_check_words(char *const argv[], const char *script, struct err *e);

#define EXEC_TAIL 16384

/* What a command has written last, to both outputs. */
struct exec_tail {
	size_t n;
	char text[EXEC_TAIL + 1]; /* with a NUL */
};

/* A command on another node, from the side of its caller. */
struct exec_session {
	const char *at, *node;
	const char *dir; /* where the command begins, whatever is there; nullptr: in the caller's directory */
	char **argv, **env; /* of the command */
	struct frames f; /* to the broker */
	/* what the caller has */
	uint8_t open, tty, null; /* of the descriptors 0, 1, 2; null: /dev/null */
	bool merged; /* 2 is the same as 1 */
	uint64_t ignored;
	struct termios termios; /* of the terminal, when tty has bit 1 */
	bool termios_of_shell; /* it was read in the background, where a shell may be editing its line */
	bool sync; /* godwit make --sync: see EXEC_START */
	bool defers; /* a signal that would end us waits a moment for the start, so that we see the command end */
	bool ends_whole; /* a signal that asks for the end goes to the command's group, however it came */
	bool owns_output; /* nothing else of this process will write to descriptor 1 */
	struct given given; /* what it is to have open besides */
	bool view; /* it is to see this node's whole tree: exec/view.h */
	const char *far; /* else nullptr, or the only directory that it is to have from here */
	bool abrupt; /* see EXEC_START */
	uint32_t most; /* see EXEC_START */
	bool patient; /* the same */
	struct exec_tail *tail; /* to be filled, or nullptr */
	/* how it went */
	uint64_t digest; /* view_digest() as it was sent, or 0 */
	bool shuns_broker; /* the user's broker is confined, and must not get a link */
	bool heard; /* anything at all */
	bool homebound; /* no other node can have its directory, or a descriptor that it needs */
	bool started;
	int interrupted; /* the signal that has asked for its end, and was passed on; or 0 */
	uint32_t running; /* EXEC_BUSY: tasks that want a CPU there */
	int status; /* of wait(2), once it has ended */
	struct exec_usage usage; /* then, too */
};

enum exec_result {
	EXEC_DONE, /* it has ended: status */
	EXEC_NOT_BEGUN, /* e says why */
	EXEC_NO_COMMAND, /* execve(2) there: e->code */
	EXEC_LOST, /* e says why */
	EXEC_RETRY, /* the broker has just gone */
	EXEC_HERE, /* the node is this one */
	EXEC_BUSY, /* not begun: there is more to do there than most allows */
};

/* exec.c */
/* May commands be executed on this node? -EPERM with e: it is a gatekeeper. Without a daemon it is none. */
[[nodiscard]] int exec_may_here(const char *at, struct err *e);
/* Describes the command and carries it through; never EXEC_RETRY. */
enum exec_result exec_attempt(struct exec_session *s, struct err *e);

/* signals.c */
bool exec_in_foreground(void); /* of the terminal at standard input */
bool exec_can_retype(void); /* The kernel lets this process put keys back into that terminal. */

/* streams.c */
/* Looks at what this process has; before any other descriptor is opened. no_tty: no terminal there. */
void exec_look(struct exec_session *s, bool no_stdin, bool no_tty);
/* EXEC_START is in s->f.out: carries it through. Signals are caught only while the command runs. */
enum exec_result exec_carry(struct exec_session *s, struct err *e);
void exec_tell_unwritten(struct exec_session *s, int error); /* of its output; a success becomes a failure */

#endif
