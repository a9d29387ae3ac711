/* SPDX-License-Identifier: GPL-2.0-or-later */
/* User and group ids as the process sees them. */
#ifndef GODWIT_HOME_IDMAP_H
#define GODWIT_HOME_IDMAP_H

#include "shepherd.h"

struct owners *idmap_new(void);
bool idmap_are_ours(pid_t pid); /* it has our user namespace */
bool idmap_are_known(const struct shepherd *s); /* else idmap_map() fails */
/* Replaces the ids that we see by the process's. False: they cannot be told, and are as they were. */
bool idmap_map(const struct shepherd *s, uid_t *uid, gid_t *gid) _must_check_;
/* The same in the text of /proc/PID/status, which may be replaced by a new one. */
int idmap_map_status(const struct shepherd *s, char **text) _must_check_;

#endif
