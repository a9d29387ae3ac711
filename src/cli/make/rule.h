/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides which recipes of godwit make may run on another node.
 * Promise: a recipe leaves only if each of its words is understood, and its commands are known to do nothing but read
 * and write files that another node can get from this one. In doubt it stays. Must not: allocate memory, or run
 * anything.
 */
#ifndef GODWIT_CLI_MAKE_RULE_H
#define GODWIT_CLI_MAKE_RULE_H

#include <limits.h>
#include "messages.h"

constexpr size_t MAKE_OUTPUTS = 4096;

struct make_rule {
	const char *why; /* why the recipe stays; nullptr if it may leave; empty if it is merely too short */
	char what[48]; /* the program or word that decides */
	char outputs[MAKE_OUTPUTS]; /* files behind > and -o, as many as fit, each with a newline */
};

void make_rule_add_output(struct make_rule *rule, const char *path);

/* Judges a recipe, which is given as to execve(). */
void make_rule(struct make_rule *ret, const char *file, char *const *argv, char *const *env);

/* ---- commands.c: one simple command, while its words come ------------------------------------------------------ */

enum make_tool_kind {
	TOOL_NONE, /* no word has come yet */
	TOOL_COMPILER,
	TOOL_LINKER,
	TOOL_OBJECTS, /* Each operand of ar, strip and the like may be written. */
	TOOL_LIBTOOL,
	TOOL_LAUNCHER, /* A compiler follows ccache. */
	TOOL_SHELL, /* A script of libtool follows the shell. */
	TOOL_FILES, /* rm, mv and the like are as TOOL_OBJECTS, but too short to leave. */
	TOOL_TEXT, /* The words of echo and the like name no files. */
	TOOL_SED,
	TOOL_CD,
	TOOL_TRAP,
	TOOL_SET,
};

struct make_tool {
	enum make_tool_kind kind;
	char value, link_value; /* what the next word is, by the option before it; see commands.c */
	unsigned operands;
	char last[PATH_MAX]; /* the last operand of cd and trap */
};

struct make_scan {
	struct make_rule *rule;
	const char *path; /* PATH of the command */
	char dir[PATH_MAX]; /* the recipe's working directory */
	bool works; /* The recipe has a command that is long enough to leave. */
	bool scripts; /* The recipe has a program that may be a bash script. */
	bool in_substitution; /* The scan is inside $(...), whose output becomes part of a word. */
	struct make_tool tool;
};

/* These functions return false if the recipe must stay, and then store the reason in the rule. */
bool make_keep_local(struct make_scan *scan, const char *why, const char *what);
bool make_tool_word(struct make_scan *scan, const char *word);
bool make_tool_end(struct make_scan *scan);
/* Checks that another node may read or write the file. */
bool make_tool_path(struct make_scan *scan, const char *path, bool written);
bool make_tool_output(struct make_scan *scan, const char *path); /* The file is certainly written anew. */
/* Checks text that becomes part of a word. It must name a file, and be neither an option nor several words. */
bool make_tool_piece(struct make_scan *scan, const char *text);

#endif
