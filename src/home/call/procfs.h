/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files of /proc that describe the process itself, or another process that is away. */
#ifndef GODWIT_HOME_PROCFS_H
#define GODWIT_HOME_PROCFS_H

#include "home/core/shepherd.h"

struct procfs *procfs_new(void); /* Returns nullptr if memory is short. */
/* Watches for questions and answers of other shepherds, in a new loop. */
[[nodiscard]] int procfs_watch(struct shepherd *s);
bool procfs_concerns(struct deputy *d); /* Returns true if the deputy's CALL is for such a file. */
[[nodiscard]] int procfs_start_call(struct deputy *d); /* Starts such a call in the stopped deputy. */
[[nodiscard]] int procfs_told(struct shepherd *s, const uint8_t *body, size_t n); /* Handles VIEW_TELL. */
/* The first is called when the frozen process leaves home. The second is called when it is restored there, with all
 * signals blocked. */
void procfs_leave_home(struct shepherd *s);
void procfs_come_home(struct shepherd *s);
/* Checks a call that has returned `ret`. Returns 1 if it has opened a file that works only at home; that is closed
 * again. */
[[nodiscard]] int procfs_opened(struct deputy *d, int64_t ret);

#endif
