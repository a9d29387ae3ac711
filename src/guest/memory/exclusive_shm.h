/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files of home that the guest alone has, and writes by shared mappings. */
#ifndef GODWIT_GUEST_EXCLUSIVE_SHM_H
#define GODWIT_GUEST_EXCLUSIVE_SHM_H

#include "guest/core/agent.h"

struct alone *exclusive_shm_new(void); /* nullptr: out of memory */
/* The guest has come and does not run yet: where are such files? Their mappings are changed at home only. */
[[nodiscard]] int exclusive_shm_begin(struct agent *a);
/* Before anything is said that the guest may have done after writing there: home writes it, too. 1: it is written all
 * the time, so that there is no moment to be told of, or a thread holds a robust mutex there; -errno. */
[[nodiscard]] int exclusive_shm_tell(struct agent *a);
[[nodiscard]] int exclusive_shm_asked(struct agent *a, const uint8_t *body, size_t n); /* FILE_MAPPED_ASK */
bool exclusive_shm_needs_order(const struct agent *a); /* has it such a file, which must not fall behind its writes? */

#endif
