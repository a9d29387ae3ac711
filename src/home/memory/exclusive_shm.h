/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Shared memory and mapped files of the process that nobody else has. */
#ifndef GODWIT_HOME_EXCLUSIVE_SHM_H
#define GODWIT_HOME_EXCLUSIVE_SHM_H

#include "home/core/shepherd.h"

struct alone *exclusive_shm_new(void); /* NULL: out of memory */
/* While we may still look at every process: notes in s->maps what the process has alone. Who opens such a file from now
 * on waits until we end, unless it is a JVM's statistics. */
void exclusive_shm_look(struct shepherd *s);
/* The process stands still: is that so yet? It may have forked, or somebody may wait. */
int exclusive_shm_still(struct shepherd *s, struct err *e) _must_check_;
/* Appends to the sentence which says that it stays for shared memory who else has it, or which limit it exceeds. */
void exclusive_shm_say_more(const struct shepherd *s, struct err *e);
bool exclusive_shm_has_file(const struct shepherd *s, const struct stat *st); /* such a file */
/* Would the call write such a file by its descriptor, or give that to others? */
bool exclusive_shm_is_written(const struct deputy *d);
int exclusive_shm_written(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* FILE_MAPPED */
/* The process has ended, perhaps by a signal, and the deputy still has its mappings. */
int exclusive_shm_ask_at_end(struct shepherd *s) _must_check_;
bool exclusive_shm_is_awaited(const struct shepherd *s); /* The host may have stores that the files lack. */
void exclusive_shm_watch(struct shepherd *s); /* the loop runs */
void exclusive_shm_attend(
    struct shepherd *s); /* now and then while it does not: who has waited for too long is refused */
void exclusive_shm_drop(struct shepherd *s); /* the process is home */

#endif
