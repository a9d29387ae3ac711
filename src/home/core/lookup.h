/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lookups that the shepherd makes in the deputy's place. */
#ifndef GODWIT_HOME_LOOKUP_H
#define GODWIT_HOME_LOOKUP_H

#include <limits.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>

/* Calls statx(2) for a name, or with "" for the descriptor. Follows no link, and waits for no server. */
bool lookup_at(int fd, const char *name, uint32_t mask, struct statx *ret);
bool lookup_is_open(int fd); /* Returns true if the shepherd may search the directory. */
/* Reads the file's attributes. Returns true if any later change will give it another ctime. */
bool lookup_settled(int fd, struct statx *ret);
/* Returns true if a read would set the access time. `due` is the result of file_access_is_due(). */
bool lookup_notes_reading(int fd, bool directory, bool due);
bool lookup_same_ctime(const struct statx *a, const struct statx *b);
/* Reads the directory to its end. Returns the number of bytes, or -1 if they do not fit or cannot be read. */
ssize_t lookup_list(int fd, uint8_t *to, size_t cap);
bool lookup_same_tree(pid_t pid); /* Returns true if the process has the shepherd's root directory and mounts. */
/* Returns true if the process has not called chroot(2), so that /proc shows it the same paths as the shepherd. */
bool lookup_same_root(pid_t pid);

#endif
