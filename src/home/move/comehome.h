/* SPDX-License-Identifier: GPL-2.0-or-later */
/* From a host to home. */
#ifndef GODWIT_HOME_COMEHOME_H
#define GODWIT_HOME_COMEHOME_H

#include "home/core/shepherd.h"

void shepherd_come_home(struct shepherd *s, unsigned reason); /* returns if it stays away */
void shepherd_take_home(struct shepherd *s, unsigned reason); /* the rest of it, when the guest stands still already */
/* The process goes on at home, and nothing of ours is in it: tells godwitd (e: what an order under way has come to) and
 * ends. */
[[noreturn]] void shepherd_is_home(struct shepherd *s, unsigned reason, const struct err *e, uint64_t freeze_ns);
/* The rest of an image that nobody can use has still to be taken off the link, before RESUME. */
void shepherd_drain_image(struct shepherd *s);
[[nodiscard]] int shepherd_refuse_frozen(const struct shepherd *s, struct err *e); /* a move home */

#endif
