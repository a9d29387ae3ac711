/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The head of an HTTP request, for godwit web and godwit-metrics.
 * Promise: pure; any bytes give a request or an error. Must not: run in a process that holds a key.
 */
#ifndef GODWIT_HTTP_REQUEST_H
#define GODWIT_HTTP_REQUEST_H

#include <stddef.h>
#include "base/cleanup.h"

#define HTTP_HEAD_MAX 8192

struct http_request {
	char method[8], path[128]; /* the path with its query; of a longer one, the beginning */
	const char *head; /* the caller's */
};

/* head: a NUL-terminated text up to and with its empty line. 0 or -EBADMSG. */
[[nodiscard]] int http_parse(const char *head, struct http_request *ret);
/* How often the field is there; its last value is in buf. One that does not fit counts as several. */
int http_field(const struct http_request *r, const char *name, char *buf, size_t cap);
/* The length of the body. -ENODATA: it is not given once, or comes in chunks; -EBADMSG: it is no number. */
long http_body_length(const struct http_request *r);

#endif
