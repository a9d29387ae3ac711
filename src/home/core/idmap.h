/* SPDX-License-Identifier: GPL-2.0-or-later */
/* User and group ids as the process sees them. */
#ifndef GODWIT_HOME_IDMAP_H
#define GODWIT_HOME_IDMAP_H

#include "shepherd.h"

struct idmap *idmap_new(void);
bool idmap_are_ours(pid_t pid); /* Returns true if the process shares the shepherd's user namespace. */
bool idmap_are_known(const struct shepherd *s); /* Returns false if idmap_map() would fail for lack of a map. */
/* Replaces the ids that the shepherd sees by the process's. Returns false, and changes nothing, if they are not
 * known. */
[[nodiscard]] bool idmap_map(const struct shepherd *s, uid_t *uid, gid_t *gid);
/* Does the same in the text of /proc/PID/status. *text may be freed and replaced. */
[[nodiscard]] int idmap_map_status(const struct shepherd *s, char **text);

#endif
