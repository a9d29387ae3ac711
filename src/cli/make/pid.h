/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds recipes that use their process id. Names made from one are unique only on one node, so such a recipe stays
 * local even with --remote. Promise: the recipe's text counts, and that of each script which it names by a path. Must
 * not: run anything, or read more than the head of a file that is no script.
 */
#ifndef GODWIT_CLI_MAKE_PID_H
#define GODWIT_CLI_MAKE_PID_H

#include "rule.h"

/* Returns true if the recipe uses its pid, and then stores that reason in the rule. */
bool make_uses_pid(struct make_rule *rule, char *const *argv);

#endif
