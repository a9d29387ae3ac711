/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The godwit command has one table of verbs, from which parsing, help, manual and completion follow.
 * Promise: data go to stdout and messages to stderr, and every exit code is in exits.def. Must not: do anything that
 * the daemon does; a verb asks it over the control socket (client.h).
 */
#ifndef GODWIT_CLI_CLI_H
#define GODWIT_CLI_CLI_H

#include <stdint.h>
#include <stdio.h>
#include "base/err.h"

enum cli_exit {
#define EXIT(number, name, text) CLI_##name = number,
#include "exits.def"
#undef EXIT
};

struct cli_option {
	char letter; /* 0: long form only */
	const char *name; /* nullptr ends a list */
	const char *arg; /* This names the argument, and its kind for the completion; nullptr: a switch. */
	const char *help;
};

struct cli_example {
	const char *command; /* nullptr ends a list */
	const char *what;
};

struct cli;

struct cli_verb {
	const char *name; /* nullptr ends a list */
	const char *group; /* This heading precedes the verb in the list of verbs; nullptr: none does. */
	const char *args; /* This is the synopsis of what follows the options, or "". */
	const char *summary; /* The summary has one line, and no full stop. */
	const char *text; /* Empty lines separate the paragraphs. */
	const struct cli_option *options; /* nullptr: the verb has only the common options */
	const struct cli_example *examples; /* Only a hidden verb may have none. */
	const struct cli_verb *sub; /* These are the verbs of the second level, or nullptr. */
	int (*run)(struct cli *cx); /* Returns an exit code. A verb with `sub` has nullptr here. */
	int min_args, max_args; /* These count what follows the options; a maximum of -1 allows any number. */
	bool command; /* A command follows. The first other word ends the options, and the verb's own failure is 125. */
	bool foreign; /* The first word that is none of the verb's long options starts the words of another program. */
	bool hidden;
};

#define CLI_OPTIONS_MAX 24

/* A parsed command line. All pointers lead into argv or into the table. */
struct cli {
	const struct cli_verb *verb; /* This is never nullptr after cli_parse(). */
	const struct cli_verb *parent; /* Only a verb of the second level has a parent. */
	/* The index is that of verb->options. A switch has "", and an absent option nullptr. */
	const char *values[CLI_OPTIONS_MAX];
	const char *at; /* --at, or nullptr */
	bool help; /* --help was given, so the verb does not run. */
	int argc; /* These words follow the options. */
	char **argv;
	char **words; /* These are the verb and its options, up to argv; nullptr: no verb was typed. */
};

/* Returns an option's argument, "" for a switch, or nullptr if the option is absent. The name must be in the verb's
 * table. */
const char *cli_value(const struct cli *cx, const char *name);
bool cli_given(const struct cli *cx, const char *name);

/* Says "godwit: sentence" on stderr and returns the exit code of the error's class. */
int cli_fail(const struct err *e);
enum cli_exit cli_exit_of(const struct err *e);
/* Reads a process id from 1 to 2^22. Returns 0 or -EINVAL. */
[[nodiscard]] int cli_pid(const char *word, int64_t *ret, struct err *e);
/* Reads a size such as 512M, 2G or 4096 as bytes, in powers of 1024. Returns 0 or -EINVAL. */
[[nodiscard]] int cli_size(const char *word, uint64_t *ret, struct err *e);
/* Reads a time such as 90s, 15m, 12h or 30d as seconds. Returns 0 or -EINVAL. */
[[nodiscard]] int cli_seconds(const char *word, uint64_t *ret, struct err *e);
/* Reads a number from min to max. Returns 0, or -EINVAL with a sentence that calls the number `what`. */
[[nodiscard]] int cli_number(const char *word, const char *what, double min, double max, double *ret, struct err *e);

/* Replaces this process by the command. Returns only on failure: says why and returns 126 or 127. */
int cli_exec(char **argv);

/* Returns the exit code for a command that has ended with this status of wait(2). If a signal has ended the command,
 * the same signal ends this process. */
int cli_end_as(int status);

/* Tells the owners of processes that are away, on their terminals. `what` says why that matters now. */
void cli_tell_left(const char *at, const char *what);

/* Each verb has a file of its own. */
int verb_run(struct cli *cx);
int verb_auto(struct cli *cx);
int verb_adopt(struct cli *cx);
int verb_exec(struct cli *cx);
int verb_make(struct cli *cx);
int verb_recipe(struct cli *cx);
int verb_cc(struct cli *cx);
int verb_checkpoint(struct cli *cx);
int verb_migrate(struct cli *cx);
int verb_ps(struct cli *cx);
int verb_top(struct cli *cx);
int verb_metrics(struct cli *cx);
int verb_nodes(struct cli *cx);
int verb_nproc(struct cli *cx);
int verb_where(struct cli *cx);
int verb_why(struct cli *cx);
int verb_log(struct cli *cx);
int verb_pin(struct cli *cx);
int verb_unpin(struct cli *cx);
int verb_treat(struct cli *cx);
int verb_trace(struct cli *cx);
int verb_doctor(struct cli *cx);
int verb_node(struct cli *cx);
int verb_init(struct cli *cx);
int verb_enrol(struct cli *cx);
int verb_token(struct cli *cx);
int verb_client(struct cli *cx);
int verb_join(struct cli *cx);
int verb_leave(struct cli *cx);
int verb_complete(struct cli *cx);
int verb_help(struct cli *cx);
int verb_version(struct cli *cx);
int verb_sandbox_up(struct cli *cx);
int verb_sandbox_down(struct cli *cx);
int verb_sandbox_on(struct cli *cx);
int verb_sandbox_status(struct cli *cx);
int verb_sandbox_start(struct cli *cx);
int verb_sandbox_net(struct cli *cx);
int verb_sandbox_cpu(struct cli *cx);
int verb_sandbox_memory(struct cli *cx);
int verb_sandbox_stall(struct cli *cx);
int verb_sandbox_kill(struct cli *cx);
int verb_sandbox_init(struct cli *cx);
int verb_sim(struct cli *cx);
int verb_status(struct cli *cx);
int verb_web(struct cli *cx);

#endif
