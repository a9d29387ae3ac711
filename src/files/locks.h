/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Who has record locks on the files that an executor serves. Each owner has one open file description of his own for
 * each file, and his locks are those of that description: so they exclude other owners', and never each other.
 * Must not: wait for a lock.
 */
#ifndef GODWIT_FILES_LOCKS_H
#define GODWIT_FILES_LOCKS_H

#include <stdint.h>

struct locker; /* a list of them; nullptr is the empty one */

/* The descriptor for F_OFD_SETLK by which owner locks the file that is open as fd. It stays the list's. -errno */
int locks_of(struct locker **list, uint64_t owner, int fd);
bool locks_remain(int fd); /* on a descriptor of locks_of(); in doubt they do */
void locks_end_owner(struct locker **list, uint64_t owner, int fd); /* he has closed a descriptor of that file */
void locks_end_file(struct locker **list, int fd); /* fd is about to be closed: the locks of the open file itself */

#endif
