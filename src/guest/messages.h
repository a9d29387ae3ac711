/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The messages that home may send, and their handlers. */
#ifndef GODWIT_GUEST_MESSAGES_H
#define GODWIT_GUEST_MESSAGES_H

#include "guest/core/link.h"

extern const struct link_reader messages_reader;

/* Handles the next message on the link, if one has arrived. */
void agent_read(struct agent *a);
/* Handles the first message in a->later, which must not be empty. */
void agent_read_later(struct agent *a);

#endif
