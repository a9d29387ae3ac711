/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The host that a guest is about to move to, while it still runs on the present one. */
#ifndef GODWIT_HOME_NEXT_HOST_H
#define GODWIT_HOME_NEXT_HOST_H

#include "home/core/shepherd.h"

struct next_host *next_host_new(void); /* Returns nullptr if memory is short. */
void next_host_forget(struct shepherd *s); /* Drops the parent's next host, in the shepherd of a child. */

/* Returns 0 with the link in *ret. Returns 1 if the order is to be carried out again once next_host_is_awaited() is
 * false. */
[[nodiscard]] int next_host_link(struct shepherd *s, const struct wire_helper_move *order, struct link **ret,
				 struct err *e);
bool next_host_is_awaited(const struct shepherd *s);
uint64_t next_host_order(const struct shepherd *s); /* Returns the id of the move, or 0 without a next host. */
void next_host_drop(struct shepherd *s);
void next_host_drop_all(struct shepherd *s); /* Also stops waiting for the present host, which will not answer. */

/* Offers a message of the present host. Returns 1 if it was part of the answer to LAYOUT_ASK. */
int next_host_pass_on(struct shepherd *s, const struct wire_header *h, const uint8_t *body);

#endif
