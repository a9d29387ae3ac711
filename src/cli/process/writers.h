/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether a process other than this one and its children may have written to a file that this one has open.
 * Promise: in doubt, one has. Must not: change the file, or hold up anybody who opens it.
 */
#ifndef GODWIT_CLI_WRITERS_H
#define GODWIT_CLI_WRITERS_H

struct writers;

/* Watches the regular file from now on. The descriptor stays the caller's, and open. nullptr: that cannot be done. */
struct writers *writers_watch(int fd);
bool writers_any(struct writers *w); /* once the children have ended; true for nullptr */
void writers_free(struct writers *w); /* nullptr is legal */

#endif
