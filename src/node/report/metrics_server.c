/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An address at which Prometheus reads the figures: [node] metrics of the configuration file. godwit-metrics speaks
 * HTTP there, and asks for the text by passing a socket to write it to.
 * Promise: nobody waits for a reader. Must not: read a byte of a request.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include "base/helper_program.h"
#include "base/log.h"
#include "base/sock.h"
#include "metrics.h"
#include "node/core/node.h"

static void on_asked(void *arg, int fd, uint32_t events)
{
	_cleanup_free_ char *text = nullptr;
	_cleanup_close_ int to = -1;
	char byte;

	if (sock_recv_fd(fd, &byte, 1, &to) <= 0) {
		log_error("godwit-metrics has ended: metrics are served again when the daemon is restarted");
		metrics_close(arg);
	} else if (to >= 0 && (text = metrics_text(arg))) {
		(void)!sock_send_fd(to, text, strlen(text), -1);
	}
}

static int listen_at(const char *at, struct err *e)
{
	const char *colon = strrchr(at, ':');
	char host[SETTINGS_TEXT_MAX];
	size_t len = colon ? (size_t)(colon - at) : 0;

	if (!colon || strchr(colon, ']'))
		return err_set(e, -EINVAL, "it names no port; write ADDRESS:PORT or :PORT");
	if (len > 1 && at[0] == '[') /* an address of IPv6 */
		(void)snprintf(host, sizeof(host), "%.*s", (int)len - 2, at + 1);
	else
		(void)snprintf(host, sizeof(host), "%.*s", (int)len, at);
	return sock_listen_tcp(*host ? host : "127.0.0.1", (uint16_t)atoi(colon + 1), e);
}

void metrics_open(struct node *n)
{
	const char *at = n->settings.node_metrics.text;
	_cleanup_close_ int listener = -1, fd = -1;
	struct err e = {0};

	if (!*at)
		return;
	listener = listen_at(at, &e);
	if (listener >= 0)
		fd = helper_program_start((const char *[]){"godwit-metrics", nullptr}, listener, &e);
	if (fd >= 0)
		n->metrics->watch = loop_add_fd(n->loop, fd, EPOLLIN, on_asked, n);
	if (!n->metrics->watch) {
		log_error("metrics cannot be served at %s: %s", at, e.code ? e.text : "out of memory");
		return;
	}
	n->metrics->fd = take_fd(&fd);
	log_info("metrics are served at http://%s%s/metrics", *at == ':' ? "127.0.0.1" : "", at);
}

void metrics_close(struct node *n)
{
	if (!n->metrics->watch)
		return;
	loop_remove(take_ptr(n->metrics->watch));
	helper_program_stop(n->metrics->fd);
}
