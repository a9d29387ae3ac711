/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See request.h. */
#include "request.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int http_parse(const char *head, struct http_request *ret)
{
	const char *version;
	int path = 0;

	*ret = (struct http_request){.head = head};
	if (sscanf(head, "%7[A-Z]%*1[ ]%n%127[!-~]", ret->method, &path, ret->path) != 2)
		return -EBADMSG;
	version = head + path + strcspn(head + path, " \r\n");
	return strncmp(version, " HTTP/1.", 8) != 0 ? -EBADMSG : 0;
}

int http_field(const struct http_request *r, const char *name, char *buf, size_t cap)
{
	size_t n = strlen(name);
	int found = 0;

	*buf = '\0';
	for (const char *line = strstr(r->head, "\r\n"); line && line[2]; line = strstr(line + 2, "\r\n")) {
		const char *value = line + 2 + n;

		if (strncasecmp(line + 2, name, n) != 0 || *value != ':')
			continue;
		value += 1 + strspn(value + 1, " \t");
		found += snprintf(buf, cap, "%.*s", (int)strcspn(value, "\r\n"), value) < (int)cap ? 1 : 2;
	}
	return found;
}

long http_body_length(const struct http_request *r)
{
	char text[16];

	if (http_field(r, "Transfer-Encoding", text, sizeof(text)) ||
	    http_field(r, "Content-Length", text, sizeof(text)) != 1)
		return -ENODATA;
	return *text && !text[strspn(text, "0123456789")] ? strtol(text, nullptr, 10) : -EBADMSG;
}
