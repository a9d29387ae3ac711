/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decodes the messages of other daemons, and passes each to the part that it concerns. */
#ifndef GODWIT_NODE_PEER_MESSAGES_H
#define GODWIT_NODE_PEER_MESSAGES_H

#include "base/err.h"
#include "wire/wire.h"

struct peer;

/* This is the hook peer_message of core/hooks.h. */
[[nodiscard]] int peer_message(struct peer *p, const uint8_t *key, const struct wire_header *h, const uint8_t *body,
			       struct err *e);

#endif
