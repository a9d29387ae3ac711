/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a browser, or anybody else, sends to godwit web or godwit-metrics. Input: the bytes of the connection.
 * Must hold: only who shows a secret gets more than a refusal.
 */
#include <sys/socket.h>
#include <unistd.h>
#include "cli/web/web.h"
#include "http/server.h"
#include "input.h"

static const struct web_secrets secrets = {.port = 8000,
					   .key = "kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk",
					   .cookie = "cccccccccccccccccccccccccccccccc",
					   .folder = "ffffffffffffffffffffffffffffffff"};

static void judge(struct http_client *c)
{
	_cleanup_free_ char *head = strdup(c->head); /* of just its size */
	struct web_request r;

	must(head);
	web_judge(&secrets, head, &r);
	if (r.what == WEB_REFUSE)
		must(r.status >= 400 && r.sentence);
	else if (r.what == WEB_ENTER)
		must(strstr(head, secrets.key));
	else
		must(strstr(head, secrets.cookie) && strstr(head, secrets.folder) && r.body <= HTTP_BODY_MAX);
	if (r.what == WEB_CALL && http_read_body(c, r.body))
		must(c->head_len + r.body <= c->len);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	static struct http_client c;
	int pair[2];

	must(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) == 0 && write(pair[1], p, n) >= 0 &&
	     close(pair[1]) == 0);
	c.fd = pair[0];
	c.len = 0;
	if (http_read_head(&c) == 0)
		judge(&c);
	must(close(c.fd) == 0);
	return 0;
}
