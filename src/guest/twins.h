/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files that the guest has mapped, and that this node has as well. */
#ifndef GODWIT_GUEST_TWINS_H
#define GODWIT_GUEST_TWINS_H

#include "agent.h"

/* Puts the page at addr of this mapping into the guest, and those around it. 1: done; 0: home has to give it, and may
 * have been asked which file it is. */
int twins_fill(struct agent *a, const struct image_vma *v, uint64_t addr) _must_check_;
int twin_told(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* TWIN */
/* Home has just mapped a file of that number, which may have been another one's. */
void twins_forget(struct agent *a, uint32_t file);
void twins_forget_maker(struct agent *a); /* in the agent of a child: no answer is for us */
struct twins *twins_new(void); /* NULL: out of memory */

#endif
