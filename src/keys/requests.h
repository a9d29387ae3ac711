/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What godwitd may ask of godwit-keys.
 * Promise: no answer contains a private key or a token's secret. The cluster's key signs only this node's own
 * certificate, and leaves only to a courier, for a token that root has asked for. Must not: trust the daemon.
 */
#ifndef GODWIT_KEYS_REQUESTS_H
#define GODWIT_KEYS_REQUESTS_H

#include "couriers.h"
#include "link/keys.h"
#include "tokens.h"

struct monitor {
	const char *state_dir, *run_dir;
	struct keys *keys; /* nullptr: in no cluster */
	struct keys_pair proposed; /* the node's next */
	struct tokens tokens;
	struct couriers couriers;
};

/* Waits for one request on the socket, and answers it. -errno: the daemon has gone, or has sent something else. */
[[nodiscard]] int requests_serve(struct monitor *m, int daemon);
void requests_end(struct monitor *m); /* wipes all */

#endif
