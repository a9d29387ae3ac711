/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Asks the server of a network file system what this node believes to know of a name: godwit make --sync.
 * Promise: afterwards stat(2) and open(2) find what other nodes had made by then. Must not: change anything, or need
 * more than libc, for it is also part of libgodwit-make.so.
 *
 * A client keeps the attributes of files for a while, and also that a name does not exist, for as long as it believes
 * that the directory has not changed. statx(2) with AT_STATX_FORCE_SYNC asks the server; done for each directory on the
 * way, from the top, it makes the client look up anew the names in those that have changed.
 */
#ifndef GODWIT_EXEC_FRESH_H
#define GODWIT_EXEC_FRESH_H

#include <limits.h>

/* The words of a command that may be paths: also those within a shell's script, or behind an option (-Idir, --x=dir).
 * Begin with .argv alone. */
struct named {
	char *const *argv;
	const char *rest;
	bool option; /* the word was behind a dash and a letter, which it has lost */
	char path[PATH_MAX];
};

/* The next word, valid until the next call; nullptr: there is none. */
const char *named_next(struct named *n);

void fresh_path(const char *path);
void fresh_command(char *const *argv); /* all that it names */

#endif
