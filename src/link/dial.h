/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Opens a link for which a daemon has given an address and a one-time key, within a loop: connection, preamble, TLS.
 * Promise: the caller hears of it once, by the deadline, unless it forgets the dial before. Must not: block, or know
 * what the link is for.
 */
#ifndef GODWIT_LINK_DIAL_H
#define GODWIT_LINK_DIAL_H

#include "../base/loop.h"
#include "link.h"

struct dial;

struct dial_to {
	const char *node; /* for the sentences */
	const char *address;
	uint16_t port;
	uint64_t link_id;
	struct wire_bytes psk;
	uint64_t deadline_ns;
	const char *run_dir; /* of this node; must outlive the dial */
};

/* l is the caller's, with its handshake done; or nullptr, and e says why. The dial is gone by then. */
typedef void (*dial_fn)(void *arg, struct link *l, const struct err *e);

/* Copies what it needs of `to`. nullptr with e: fn is not called. */
[[nodiscard]] struct dial *dial_new(struct loop *loop, const struct dial_to *to, dial_fn fn, void *arg, struct err *e);
void dial_forget(struct dial *d); /* nullptr is legal */
void dial_abandon(struct dial *d); /* the same in a process that has only inherited it, and not its loop */

#endif
