/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files to which the process has appended since its checkpoint. Only for undo.c and inputs.c. */
#ifndef GODWIT_HOME_APPENDS_H
#define GODWIT_HOME_APPENDS_H

#include "undo.h"

void appends_set_notifier(struct shepherd *s, int fd); /* See undo_set_notifier(). */
bool appends_has(const struct shepherd *s, uint64_t device, uint64_t inode);
/* Each may note an effect, after which x is gone. x has a copy. */
void appends_before(struct shepherd *s, int fd, struct undo_descriptor *x, int64_t at);
void appends_after(struct shepherd *s, int fd, struct undo_descriptor *x, int64_t at, uint64_t bytes);
void appends_look(struct shepherd *s); /* for other readers and writers */
/* Cuts them all. Somebody who has come meanwhile is an effect. */
int appends_take_back(struct shepherd *s) _must_check_;
/* Where x is to be afterwards. -1: where it is, as its output stays. */
int64_t appends_position(const struct shepherd *s, const struct undo_descriptor *x);
void appends_end(struct shepherd *s); /* the checkpoint holds no longer */
void appends_forget(struct shepherd *s); /* in the shepherd of a child */

#endif
