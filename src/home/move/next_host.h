/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The host that a guest is about to move to, while it still runs on the present one. */
#ifndef GODWIT_HOME_NEXT_HOST_H
#define GODWIT_HOME_NEXT_HOST_H

#include "home/core/shepherd.h"

struct next_host *next_host_new(void); /* NULL: out of memory */
void next_host_forget(struct shepherd *s); /* in the shepherd of a child */

/* 1: the order is to be carried out again when next_host_is_awaited() is over. 0: *ret is the link. */
int next_host_link(struct shepherd *s, const struct wire_helper_move *order, struct link **ret,
		   struct err *e) _must_check_;
bool next_host_is_awaited(const struct shepherd *s);
uint64_t next_host_order(const struct shepherd *s); /* the id of its move; 0: there is no next host */
void next_host_drop(struct shepherd *s);
void next_host_drop_all(struct shepherd *s); /* the present host will not answer either */

/* A message of the present host. 1: it was part of the answer to LAYOUT_ASK. */
int next_host_pass_on(struct shepherd *s, const struct wire_header *h, const uint8_t *body);

#endif
