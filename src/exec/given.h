/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What this process has open, for a command on another node: words of descriptors.h.
 * Promise: a descriptor that was given to this command, and that another node cannot have, keeps it from going there.
 * Must not: be disturbed by what its parents have left open without a thought, as many do.
 */
#ifndef GODWIT_EXEC_GIVEN_H
#define GODWIT_EXEC_GIVEN_H

#include "../base/err.h"

struct given {
	char **words; /* with a nullptr at the end; nullptr: there are none */
	bool has_output; /* Standard output is among them. */
	bool unsure; /* the command may lack some, which it did not seem to need */
};

/* open: those of 0, 1 and 2 that are (bits 1, 2, 4); input: 0 is a stream; view: the command gets this node's whole
 * tree. argv: the command; script: the text that it runs, or "". strict: any doubt counts, as the command may as well
 * run here. -errno with e: it needs what another node cannot have. */
[[nodiscard]] int given_find(struct given *ret, unsigned open, bool input, bool view, char *const argv[],
			     const char *script, bool strict, struct err *e);
void given_release(struct given *g);
bool given_same_file(int a, int b); /* the same open file, or the same pipe or terminal */

#endif
