/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which recipes of godwit make may run on another node.
 * Promise: only commands whose every word is understood, and of which is known that they do nothing but read and write
 * files that another node can get from this one. In doubt the answer is no. Must not: allocate memory, or run anything.
 */
#ifndef GODWIT_EXEC_MAKE_RULE_H
#define GODWIT_EXEC_MAKE_RULE_H

#include <limits.h>
#include "make.h"

constexpr size_t MAKE_OUTPUTS = 4096;

struct make_rule {
	const char *why; /* it is to run here; nullptr: it may leave; "": it is too short for that, which is no news */
	char what[48]; /* the program or word that decides */
	char outputs[MAKE_OUTPUTS]; /* files behind > and -o, as many as fit, each with a newline */
};

void make_rule_add_output(struct make_rule *rule, const char *path);

/* file and argv as for execve(2); env is that of the command. */
void make_rule(struct make_rule *ret, const char *file, char *const *argv, char *const *env);

/* ---- make_tools.c: one simple command, while its words come ------------------------------------------------------ */

enum make_tool_kind {
	TOOL_NONE, /* no word has come yet */
	TOOL_COMPILER,
	TOOL_LINKER,
	TOOL_OBJECTS, /* ar, strip ...: each operand is a file that may be written */
	TOOL_LIBTOOL,
	TOOL_LAUNCHER, /* ccache: a compiler follows */
	TOOL_SHELL, /* a script of libtool follows */
	TOOL_FILES, /* rm, mv ...: the same, but not worth a way */
	TOOL_TEXT, /* echo ...: its words mean nothing */
	TOOL_SED,
	TOOL_CD,
	TOOL_TRAP,
	TOOL_SET,
};

struct make_tool {
	enum make_tool_kind kind;
	char value, link_value; /* what the next word is, by the option before it; see make_tools.c */
	unsigned operands;
	char last[PATH_MAX]; /* the last operand of cd and trap */
};

struct make_look {
	struct make_rule *rule;
	const char *path; /* PATH of the command */
	char dir[PATH_MAX]; /* where its relative names begin */
	bool works; /* it has a command that is worth a way */
	bool scripts; /* it has a program that may be a script of bash */
	bool sub; /* within $(...): what is printed becomes a part of words */
	struct make_tool tool;
};

/* All return false when the recipe has to run here, and say why. */
bool make_here(struct make_look *l, const char *why, const char *what);
bool make_tool_word(struct make_look *l, const char *word);
bool make_tool_end(struct make_look *l);
/* May the file be there, and be read (or written)? */
bool make_tool_path(struct make_look *l, const char *path, bool written);
bool make_tool_output(struct make_look *l, const char *path); /* the same for one that is surely written anew */
/* Text of the script that becomes a part of words: a name of a file, never an option or several words. */
bool make_tool_piece(struct make_look *l, const char *text);

#endif
