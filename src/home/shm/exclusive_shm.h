/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Shared memory and mapped files that only the process has. */
#ifndef GODWIT_HOME_EXCLUSIVE_SHM_H
#define GODWIT_HOME_EXCLUSIVE_SHM_H

#include "home/core/shepherd.h"

struct exclusive_shm *exclusive_shm_new(void); /* Returns nullptr if memory is short. */
/* Marks the process's exclusive memory in s->maps, while the shepherd may still inspect every process. From now on, an
 * open() of such a file waits until the shepherd ends, unless the file has a JVM's statistics. */
void exclusive_shm_scan(struct shepherd *s);
/* Checks that the frozen process's memory is still exclusive. The process may have forked, or an open() may be
 * waiting. */
[[nodiscard]] int exclusive_shm_still(struct shepherd *s, struct err *e);
/* If the process stays home for shared memory, this appends which process also has it, or which limit it exceeds. */
void exclusive_shm_say_more(const struct shepherd *s, struct err *e);
bool exclusive_shm_has_file(const struct shepherd *s, const struct stat *st); /* Returns true for such a file. */
/* Returns true if the call would write such a file by its descriptor, or might pass a descriptor to others. */
bool exclusive_shm_is_written(const struct deputy *d);
[[nodiscard]] int exclusive_shm_written(struct shepherd *s, const uint8_t *body, size_t n); /* Handles FILE_MAPPED. */
/* Asks the host for the last stores. The process has ended, perhaps by a signal, and the deputy still has its
 * mappings. */
[[nodiscard]] int exclusive_shm_ask_at_end(struct shepherd *s);
bool exclusive_shm_is_awaited(const struct shepherd *s); /* The host may have stores that the files lack. */
void exclusive_shm_watch(struct shepherd *s); /* Answers opens from the event loop. */
/* Answers opens while the event loop does not run. Those that have waited too long are refused. */
void exclusive_shm_attend(struct shepherd *s);
void exclusive_shm_drop(struct shepherd *s); /* Stops delaying opens, as the process is home. */

#endif
