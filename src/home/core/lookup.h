/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Looking at directories in the deputy's place. */
#ifndef GODWIT_HOME_LOOKUP_H
#define GODWIT_HOME_LOOKUP_H

#include <limits.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>

/* statx(2) of a name, or with "" of the descriptor. Follows no link, and waits for no server. */
bool lookup_at(int fd, const char *name, uint32_t mask, struct statx *ret);
bool lookup_is_open(int fd); /* we may search the directory */
/* Its attributes now, if each later change of it will give it another ctime. */
bool lookup_settled(int fd, struct statx *ret);
/* Would a read set its access time? due: file_access_is_due() */
bool lookup_notes_reading(int fd, bool directory, bool due);
bool lookup_same_ctime(const struct statx *a, const struct statx *b);
/* Reads on to its end. The number of bytes; -1: they do not fit, or cannot be read. */
ssize_t lookup_list(int fd, uint8_t *to, size_t cap);
bool lookup_same_tree(pid_t pid); /* it has our root directory and our mounts */
bool lookup_same_root(pid_t pid); /* it has not called chroot(2), so /proc shows it the same paths as us */

#endif
