/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An HTTP server that gives each connection a process of its own, for one request.
 * Promise: a request is bounded in size and time, and so is their number; connections that say nothing keep nobody out.
 * The process that accepts them parses nothing. Must not: know any page.
 */
#ifndef GODWIT_HTTP_SERVER_H
#define GODWIT_HTTP_SERVER_H

#include <stdatomic.h>
#include <stdint.h>
#include "request.h"

#define HTTP_BODY_MAX 4096

struct http_client {
	int fd;
	char bytes[HTTP_HEAD_MAX + HTTP_BODY_MAX + 1], head[HTTP_HEAD_MAX + 1];
	size_t len, head_len;
	uint64_t deadline_ns;
	atomic_bool *is_welcome; /* once the handler has set it, the connection makes place for no other */
};

/* Calls serve() in a child for each connection, until `until` hangs up, unless that is -1. 0 or -errno. */
[[nodiscard]] int http_serve(int listener, int until, void (*serve)(void *arg, struct http_client *c), void *arg);

[[nodiscard]] int http_read_head(struct http_client *c); /* into c->head; -EMSGSIZE: it is too long */
const char *http_read_body(struct http_client *c, size_t n); /* nullptr: it does not come, or is too long */
bool http_send(int fd, const char *p, size_t n);

#endif
