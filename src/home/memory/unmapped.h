/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files that the guest has unmapped, and the deputy still maps. */
#ifndef GODWIT_HOME_UNMAPPED_H
#define GODWIT_HOME_UNMAPPED_H

#include "home/core/shepherd.h"

struct unmapped *unmapped_new(void); /* nullptr: out of memory */
void unmapped_forget_maker(struct shepherd *s); /* we are the shepherd of a child now */
void unmapped_forget(struct shepherd *s); /* the deputy is about to map a file, perhaps where the guest had none */
/* Handles UNMAPPED. If a deputy's call has waited for this answer, sets *ret_waiting; the caller restarts that call. */
[[nodiscard]] int unmapped_told(struct shepherd *s, const uint8_t *body, size_t n, struct deputy **ret_waiting);
/* Its call is for home if the guest still maps the file. It waits for the host to say so, and begins anew; the second
 * time it is taken home. */
[[nodiscard]] int unmapped_ask_for_call(struct deputy *d);
/* Handles SIGIO. The process comes home if it still maps a file that another process wants to write. */
[[nodiscard]] int unmapped_ask_for_lease(struct shepherd *s);
bool unmapped_needs_stop(const struct shepherd *s); /* there is work for unmapped_drop() */
[[nodiscard]] int unmapped_drop(struct deputy *d); /* the deputy stands, and unmaps them too */
[[nodiscard]] int unmapped_drop_soon(struct shepherd *s); /* the same, by any deputy that is not in a call */

#endif
