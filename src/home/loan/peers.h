/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The other end of a connected socket. */
#ifndef GODWIT_HOME_PEERS_H
#define GODWIT_HOME_PEERS_H

#include "stream.h"

/* Sets x->peer. -EAGAIN: nobody has accepted the connection yet, or it is closed; another error: Linux does not say. */
[[nodiscard]] int peers_find(struct stream *x);
void peers_name(const struct stream *x, char *ret, size_t cap); /* its address; "" if it has none */

#endif
