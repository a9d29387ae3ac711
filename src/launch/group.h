/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The launcher's own control groups: where they belong, in both versions of the kernel's interface.
 * Promise: a group of ours never lies where another launcher on this machine would make its own. Must not: touch any
 * other group; there, only the word that hands a controller down is written.
 *
 * Version 1: below the launcher's own group. Version 2 does not let a group with processes have such children. There
 * they are in the group of the unit godwit-guests.service, which systemd leaves to us (Delegate=); all other groups are
 * systemd's alone to write. Without that unit they stand beside the launcher's own group, under a name that tells whose
 * they are.
 *
 * The launcher cannot divide its own unit's group: that would then take no process, and with a shepherd left in it
 * systemd could not start the launcher again.
 */
#ifndef GODWIT_LAUNCH_GROUP_H
#define GODWIT_LAUNCH_GROUP_H

#include <stddef.h>
#include "base/err.h"

struct group {
	char dir[512]; /* "": there is none */
	bool v2;
	bool unit; /* it is in that of godwit-guests.service */
};

/* Where it belongs, from the texts of /proc/self/mounts and /proc/self/cgroup; tag ends the name; unit: version 2 has
 * that unit, beside the launcher's own. -ENOTSUP with e: this machine has no such controller. */
[[nodiscard]] int group_place(struct group *g, const char *controller, const char *name, const char *tag, bool unit,
			      const char *mounts, const char *cgroup, struct err *e);
/* The same for this process. Launchers with other run directories than /run/godwit have groups of their own. */
[[nodiscard]] int group_find(struct group *g, const char *controller, const char *name, const char *run, struct err *e);
/* The cgroup.procs of godwit-helpers.service, from the same texts or for this process. False: there is none with
 * version 1, nor for a launcher that is not that of godwit-launcher.service. */
bool group_place_helpers(char *procs, size_t cap, const char *mounts, const char *cgroup);
bool group_find_helpers(char *procs, size_t cap);
/* Makes it, if it is not there. -errno with e; -ENOTSUP: it is there, but version 2 has not given it the controller. */
[[nodiscard]] int group_make(const struct group *g, const char *controller, struct err *e);
/* Tells systemd-oomd not to kill it: guests that are held at memory.high look like a shortage, but are about to go
 * home. oomd chooses among leaves, and reads the mark of the leaf alone, if root owns it:
 * oomd_fetch_cgroup_oom_preference() in systemd. Every supported kernel takes the mark from the group's owner; version
 * 1 has no oomd. */
void group_spare(const struct group *g);
/* Puts the process into it, with all its descendants. -errno for the process itself. */
[[nodiscard]] int group_take_tree(const struct group *g, pid_t pid);
/* Removes it. -EBUSY: somebody lives in it. */
int group_remove(const struct group *g);

#endif
