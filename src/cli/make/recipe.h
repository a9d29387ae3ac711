/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The parts of godwit recipe. Must not: be included outside of src/cli/make/recipe*.c and its test.
 */
#ifndef GODWIT_CLI_RECIPE_H
#define GODWIT_CLI_RECIPE_H

#include <stddef.h>
#include "cli/exec/remote.h"
#include "messages.h"
#include "rule.h"

#define RECIPE_NAMES 64

struct recipe {
	int fd; /* to the coordinator, -1: there is none */
	const char *file;
	char **argv;
	char node[68], at[MAKE_TEXT_MAX];
	uint32_t most; /* see EXEC_START */
	struct make_rule rule;
	enum make_stay stays;
	int failed; /* attempts on other nodes */
	char why[MAKE_TEXT_MAX]; /* the last of them, for who compiles here then */
	bool vouched; /* The user accepts the node's own files, if it cannot get ours. */
	bool no_stdin;
	bool sync; /* godwit make --sync */
};

/* recipe_cc.c: may this command of godwit cc run on another node? Notes its output in an empty rule. */
bool recipe_cc_may_leave(char **argv, struct make_rule *rule);

/* recipe_held.c: from now on, what is written to descriptors 1 and 2 waits; then it is said, or forgotten. */
struct recipe_held {
	int own[2];
};
void recipe_hold(struct recipe_held *h);
[[nodiscard]] int recipe_let_go(struct recipe_held *h, bool counts); /* -errno: 1 cannot be written */

/* recipe_failed.c */
/* Did the node have reasons of its own for this end of the command? true: why says which. said: what it wrote last. */
bool recipe_failed_there(const struct recipe *r, int status, const char *said, char *why, size_t cap);
struct recipe_names { /* each once */
	char *list[RECIPE_NAMES];
	unsigned n;
};

/* Files and programs of this node whose absence elsewhere could be a reason: first those that the command has missed in
 * its own words, then those that it names. To be released. */
struct recipe_names recipe_names(char **argv, const char *said);
void recipe_names_release(struct recipe_names *names);

#endif
