/* SPDX-License-Identifier: GPL-2.0-or-later */
/* From a host to home. */
#ifndef GODWIT_HOME_COMEHOME_H
#define GODWIT_HOME_COMEHOME_H

#include "home/core/shepherd.h"

/* These two exit once the process is home. They return 0 if it stays away, and fail only with a pending fate. The
 * second is for a guest that is frozen already. */
[[nodiscard]] int shepherd_come_home(struct shepherd *s, unsigned reason);
[[nodiscard]] int shepherd_take_home(struct shepherd *s, unsigned reason);
/* The process goes on at home, and nothing of ours is in it: tells godwitd (e: what an order under way has come to) and
 * ends. */
[[noreturn]] void shepherd_is_home(struct shepherd *s, unsigned reason, const struct err *e, uint64_t freeze_ns);
/* The rest of an image that nobody can use has still to be taken off the link, before RESUME. */
[[nodiscard]] int shepherd_drain_image(struct shepherd *s);
[[nodiscard]] int shepherd_refuse_frozen(const struct shepherd *s, struct err *e); /* a move home */

#endif
