/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The executor's inside: one link, any number of commands. Must not: be included outside of src/exec.
 */
#ifndef GODWIT_EXEC_EXECUTOR_H
#define GODWIT_EXEC_EXECUTOR_H

#include <stdint.h>
#include <sys/resource.h>
#include <sys/types.h>
#include "../base/buf.h"
#include "../base/loop.h"
#include "../link/link.h"
#include "../wire/wire.h"
#include "exec.h"
#include "keeper.h"
#include "login.h"

struct command;

struct executor {
	struct loop *loop;
	struct link *link;
	struct loop_watch *watch, *daemon_watch, *pulse;
	int daemon; /* -1: gone, and no command is taken any more */
	uint64_t heard_ns, said_ns;
	struct command *commands;
	unsigned n_commands;
	pid_t *keepers; /* that have not been waited for */
	size_t n_keepers, cap_keepers;
	struct login login;
	struct keeper_maker maker;
	struct keeper next; /* without a command: for the one that comes next */
	struct loop_watch *ahead; /* time to fork it */
	rlim_t files; /* RLIMIT_NOFILE as it was */
	const char *run; /* directory of the daemon */
	char caller[65]; /* the node of the other end */
	bool files_only; /* it takes no EXEC_START */
	bool client; /* the other end is a client outside of the cluster: one CLIENT_START, no EXEC_START */
	bool served; /* its command has come */
	bool patient; /* as its commands say: EXEC_START */
	bool paused; /* its command has stopped, and it with that: it says nothing; TCP's keepalive finds it gone */
	struct serve *serve; /* nullptr: no file was asked for */
	uint64_t files_patience_ns; /* as the first ping has said; 0: the link is not for files */
	uint64_t heard_boot_ns; /* heard_ns by the clock that counts a suspend */
	struct err over; /* why the link has ended, while files are served */
	bool full; /* more waits for the link than EXEC_BACKLOG: outputs are not read */
};

/* executor.c */
/* After messages were put into link_out(): sends, and stops or wakes the outputs. An error is found by the next event.
 */
void executor_flush(struct executor *x);
/* A keeper that begins s, or -errno. */
[[nodiscard]] int executor_keeper(struct executor *x, const struct keeper_start *s, struct keeper *ret);
/* Its command is forgotten. alone: and has left nothing behind, so that the keeper can have another one. */
void executor_release(struct executor *x, struct keeper *k, bool alone);

/* command.c. Each gives 0, or -EPROTO: the link is to be ended. */
int command_start(struct executor *x, const struct wire_exec_start *m);
int command_client(struct executor *x, const struct wire_client_start *m);
int command_data(struct executor *x, const struct wire_exec_data *m);
int command_eof(struct executor *x, const struct wire_exec_eof *m);
int command_window(struct executor *x, const struct wire_exec_window *m);
int command_signal(struct executor *x, const struct wire_exec_signal *m);
int command_winsize(struct executor *x, const struct wire_exec_winsize *m);
int command_cancel(struct executor *x, const struct wire_exec_cancel *m);
void commands_wake(struct executor *x); /* the outputs may be read again, or not */

#endif
