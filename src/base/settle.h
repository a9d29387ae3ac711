/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What close() leaves open in /mfs. The kernel tells godwit-files of a file's last close without waiting, and nobody
 * hears the error of a close at exit. Both ends of how other programs of the node learn of these, in its run directory.
 * Promise: it costs one failing call while no file is written or locked there. Must not: touch /mfs.
 */
#ifndef GODWIT_BASE_SETTLE_H
#define GODWIT_BASE_SETTLE_H

#include <stdint.h>
#include <sys/types.h>
#include "clock.h"
#include "err.h"

/* It exists while a close may be under way. godwit-files ends a connection when those of its user are done. */
#define SETTLE_SOCKET "files.sock"
#define SETTLE_NS (7 * NSEC_PER_SEC) /* for so long one close holds others up */

bool settle_is_due(const char *run); /* false: settle_closes() would return at once */
/* Returns when the other nodes have closed the files that this user has closed here. */
void settle_closes(const char *run);
/* The same for a loop: a descriptor that is readable then, or -errno: there is nothing to wait for. */
[[nodiscard]] int settle_begin(const char *run);

/* Who has lost writes: the process itself, or one of its descendants. */
enum settle_whose { SETTLE_OWN, SETTLE_BELOW };

uint64_t settle_now_ns(void); /* since the boot, as the start of a process is counted */
/* For godwit-files: leaves a note of loss for that process, which belongs to uid. -errno */
[[nodiscard]] int settle_note_loss(const char *run, pid_t pid, enum settle_whose whose, uid_t uid,
				   const struct err *loss);
void settle_forget_ended(const char *run); /* the notes for processes that are gone */
/* 0, or the -errno of the last loss with its sentence in e, if that came after since_ns of settle_now_ns(). */
[[nodiscard]] int settle_find_loss(const char *run, pid_t pid, enum settle_whose whose, uint64_t since_ns,
				   struct err *e);

#endif
