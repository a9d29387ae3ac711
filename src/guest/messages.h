/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What home may send, and who handles it. */
#ifndef GODWIT_GUEST_MESSAGES_H
#define GODWIT_GUEST_MESSAGES_H

#include "guest/core/agent.h"

void agent_read(struct agent *a); /* takes the next message, if it is there */
void agent_read_later(struct agent *a); /* the same of those that have waited */
void agent_handle_or_keep(struct agent *a, const struct wire_header *h,
			  const uint8_t *body); /* while a page is awaited */

#endif
