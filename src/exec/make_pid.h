/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Does a recipe ask for its process id? Names that are made of one are unique only among the processes of one node, so
 * such a recipe stays here even with --remote. Promise: its own text counts, and that of each script which one of its
 * words names by a path. Must not: run anything, or read more than the head of a file that is no script.
 */
#ifndef GODWIT_EXEC_MAKE_PID_H
#define GODWIT_EXEC_MAKE_PID_H

#include "make_rule.h"

/* If it does, the rule gets that as its reason. */
bool make_uses_pid(struct make_rule *rule, char *const *argv);

#endif
