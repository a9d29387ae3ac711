/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The table of docs/variables.conf, with the administrator's additions.
 * Promise: a variable that is set already stays as it is. Must not: print, or know any program.
 */
#ifndef GODWIT_CLI_VARIABLES_H
#define GODWIT_CLI_VARIABLES_H

#include <stdio.h>
#include "base/err.h"

#define VARIABLES_FILE "/etc/godwit/variables.conf" /* or $GODWIT_VARIABLES */

enum variables_kind {
	VARIABLES_WIDE,
	VARIABLES_MPI,
	VARIABLES_LAUNCHER, /* this one and the rest are patterns */
	VARIABLES_RANKS,
	VARIABLES_HOSTS,
	VARIABLES_SOUND,
	VARIABLES_BROKEN,
	VARIABLES_VALUE,
	VARIABLES_PAIR,
};

struct variables {
	struct variables_row *rows;
	size_t n;
};

/* -errno with file and line in e. Release *ret in any case. */
[[nodiscard]] int variables_load(struct variables *ret, struct err *e);
void variables_release(struct variables *v);
bool variables_match(const struct variables *v, enum variables_kind kind, const char *text);
/* Returns what the table gives a variable, with {cpus} still in it, or nullptr. */
const char *variables_value(const struct variables *v, enum variables_kind kind, const char *name);
/* Returns a copy of value with the number in place of {cpus}, or nullptr if memory has run out. */
[[nodiscard]] char *variables_fill_in(const char *value, unsigned cpus);
/* Gives the variables whose names match an extended shell pattern a value that outlives v. "" takes them out. */
void variables_change(struct variables *v, const char *pattern, const char *value);
/* Puts those of a kind into our environment. Writes " NAME=VALUE" for each to `set`, as a shell would read it, and
 * " NAME" to `kept` for each that was there. 0 or -ENOMEM. */
[[nodiscard]] int variables_set(const struct variables *v, enum variables_kind kind, unsigned cpus, FILE *set,
				FILE *kept);

#endif
