/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's end of godwit-keys, which holds the private keys (src/keys/requests.h).
 * Promise: this is the only part that blocks, and only for the time of a signature or a few writes. If no answer comes,
 * the daemon ends, as it could not authenticate any more; the next daemon starts a new godwit-keys.
 */
#ifndef GODWIT_NODE_KEY_MONITOR_H
#define GODWIT_NODE_KEY_MONITOR_H

#include "node.h"

struct key_answer {
	int fd; /* The caller owns this descriptor; -1: there is none. */
	uint8_t content[KEYS_SIGNATURE_SIZE];
};

[[nodiscard]] int key_monitor_start(struct node *n, struct err *e); /* The daemon must still be root. */
void key_monitor_stop(struct node *n);

/* Sends a request from NODE_FRAME(), with fd unless that is -1. Returns the result, or -errno with e. ret may be
 * nullptr. */
[[nodiscard]] int64_t key_monitor_ask(struct node *n, const struct buf *frame, int fd, struct key_answer *ret,
				      struct err *e);
/* Replaces n->keys by the public keys on disk. The errors are those of keys_load(). */
[[nodiscard]] int key_monitor_load(struct node *n, struct err *e);
[[nodiscard]] int key_monitor_forget(struct node *n, struct err *e);

#endif
