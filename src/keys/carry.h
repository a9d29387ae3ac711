/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a courier does. The cluster's key travels in JOIN_GRANT, and no daemon may see it. So a courier ends the TLS of
 * each connection by which a node joins, and passes the frames between the other node and its own daemon.
 *
 *   member:  godwitd --JOIN_GRANT without key--> courier <--key-- godwit-keys
 *   joiner:  godwitd <--JOIN_GRANT without key-- courier --key--> godwit-keys
 *
 * Promise: a member's courier gets the key only when the other node has proved the token, and the daemon has accepted
 * it.
 */
#ifndef GODWIT_KEYS_CARRY_H
#define GODWIT_KEYS_CARRY_H

#include "wire/wire.h"

#define CARRY_KEY_MAX WIRE_JOIN_GRANT_CA_KEY_MAX

/* Passes one frame on to `out`. keys: the socket of godwit-keys. 0 or -errno. */
[[nodiscard]] int carry_frame(bool member, int keys, const struct wire_header *h, const uint8_t *body, struct buf *out);
/* Until either end closes, or for JOINING_NS. Takes `outside` and `daemon` over. */
void carry(const struct wire_keys_carry *order, int keys, int outside, int daemon);

#endif
