/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A process that is frozen: its image is in a file at home, and it runs nowhere. */
#ifndef GODWIT_HOME_DISK_H
#define GODWIT_HOME_DISK_H

#include "home/core/shepherd.h"

[[nodiscard]] int disk_freeze(struct shepherd *s, struct err *e); /* after an error it goes on where it was */
/* The guest is ended, and this file, which is taken over, has the image. The deputies are let alone. */
void disk_replace_host(struct shepherd *s, struct link *file);
/* Freezes a guest that cannot stay on its host, and asks godwitd for room. Returns 1, or 0 if the disk does not take
 * it. */
[[nodiscard]] int disk_take(struct shepherd *s, const char *why);
bool disk_has_signal(const struct shepherd *s); /* for which the process has to run */
[[nodiscard]] int disk_wake(struct shepherd *s); /* STEP_WAKE: it does so as soon as there is room */

#endif
