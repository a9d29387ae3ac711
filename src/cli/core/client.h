/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A client of the daemon's control interface (docs/control-interface.md): varlink framing over a Unix socket.
 * Promise: every wait has a deadline; a reply is bounded; whatever the daemon sends gives a value or an error.
 * Must not: print.
 */
#ifndef GODWIT_CLI_CLIENT_H
#define GODWIT_CLI_CLIENT_H

#include <stdint.h>
#include <jansson.h>
#include "base/buf.h"
#include "base/err.h"

struct client {
	int fd;
	struct buf in;
};

#define CLIENT_INIT {.fd = -1}

static inline void cleanup_json(json_t **j)
{
	json_decref(*j);
}
#define _cleanup_json_ _cleanup_(cleanup_json)

/* Finds the socket that --at, $GODWIT_SOCKET, $GODWIT_RUN or the default names, in this order; at may be nullptr. A
 * word without '/' is a node of the sandbox. Returns 0 or -ENOENT. */
[[nodiscard]] int client_path(const char *at, char *buf, size_t cap, struct err *e);

/* Connects, or fails with the reason NO_DAEMON. Call client_close() even after an error. */
[[nodiscard]] int client_open(struct client *c, const char *at, struct err *e);
[[nodiscard]] int client_open_path(struct client *c, const char *path, struct err *e);
void client_close(struct client *c);

/* Sends a request. The method is named without its interface. Takes over params, which may be nullptr. */
[[nodiscard]] int client_send(struct client *c, const char *method, json_t *params, bool more, struct err *e);
/* Waits for one reply until the deadline, in ns of CLOCK_MONOTONIC. The caller owns its parameters in *ret. An error
 * reply gives its reason and sentence in e, and a closed connection gives -EPIPE. ret_continues may be nullptr. */
[[nodiscard]] int client_receive(struct client *c, uint64_t deadline, json_t **ret, bool *ret_continues, struct err *e);

/* Sends one request on a connection of its own, and waits so many seconds for the reply. */
[[nodiscard]] int client_ask(const char *at, const char *method, json_t *params, unsigned seconds, json_t **ret,
			     struct err *e);

#endif
