/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files of /proc that tell of the process itself, or of another one that is away. */
#ifndef GODWIT_HOME_PROCFS_H
#define GODWIT_HOME_PROCFS_H

#include "home/core/shepherd.h"

struct procfs *procfs_new(void); /* NULL: out of memory */
struct deputy_view *procfs_new_thread(void); /* likewise; released by free() */
int procfs_watch(struct shepherd *s) _must_check_; /* in a new loop: questions and answers of other shepherds */
bool procfs_concerns(struct deputy *d); /* its CALL is for one of them */
int procfs_begin(struct deputy *d) _must_check_; /* that CALL; the deputy stands */
int procfs_told(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* VIEW_TELL */
/* The process at home stands still, and leaves; it is whole at home again, and masked. */
void procfs_leave_home(struct shepherd *s);
void procfs_come_home(struct shepherd *s);
/* The call has ended with ret. 1: it has opened what it may only have at home, and which is closed again. */
int procfs_opened(struct deputy *d, int64_t ret) _must_check_;

#endif
