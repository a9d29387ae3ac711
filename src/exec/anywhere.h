/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Commands that can run on a named node which has not got the caller's directory, because they do not look at it.
 * Promise: whatever such a command looks for there after all is not found, rather than found in a wrong place.
 * Must not: guess about programs that the table does not have.
 */
#ifndef GODWIT_EXEC_ANYWHERE_H
#define GODWIT_EXEC_ANYWHERE_H

/* Is it one of them, and does none of its options name a file? Or is a program only asked for its --version? */
bool anywhere_fits(char *const argv[]);
/* Makes a directory without a name the working directory: nothing is in it, and nothing can be. 0, -errno. */
int anywhere_enter(void);

#endif
