/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files to which the process has appended since its checkpoint. Only the journal and checkpoint/snapshot.c use this. */
#ifndef GODWIT_HOME_APPENDS_H
#define GODWIT_HOME_APPENDS_H

#include "undo.h"

void appends_set_notifier(struct shepherd *s, int fd); /* See undo_set_notifier(). */
bool appends_has(const struct shepherd *s, uint64_t device, uint64_t inode);
/* Both may record an effect, which frees x. x must have a copy. */
void appends_before(struct shepherd *s, int fd, struct undo_descriptor *x, int64_t at);
void appends_after(struct shepherd *s, int fd, struct undo_descriptor *x, int64_t at, uint64_t bytes);
void appends_check(struct shepherd *s); /* Checks for other readers and writers. */
/* Truncates all these files. A reader or writer that has appeared meanwhile is an effect. */
[[nodiscard]] int appends_take_back(struct shepherd *s);
/* Returns the position that x must have afterwards, or -1 if it keeps its position because its output stays. */
int64_t appends_position(const struct shepherd *s, const struct undo_descriptor *x);
void appends_end(struct shepherd *s); /* Removes all watches, as the checkpoint no longer holds. */
void appends_forget(struct shepherd *s); /* Drops the parent's files, in the shepherd of a child. */

#endif
