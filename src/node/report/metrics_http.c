/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An address at which Prometheus reads the figures: [node] metrics of the configuration file.
 * Promise: nobody waits for a reader: at most CONNS_MAX of them, for SECONDS, with one answer each. Must not: know any
 * other page, or take anything but GET.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>
#include "base/log.h"
#include "base/sock.h"
#include "metrics.h"
#include "node/core/node.h"

#define CONNS_MAX 32
#define SECONDS 5
#define REQUEST_MAX 4096

struct reader {
	struct reader *next;
	struct metrics_server *server;
	struct loop_watch *watch, *deadline;
	struct buf in, out;
	int fd;
};

struct metrics_server {
	struct node *node;
	struct loop_watch *watch;
	struct reader *readers;
	unsigned n;
	int fd;
};

static void reader_end(struct reader *r)
{
	struct reader **p;

	for (p = &r->server->readers; *p != r; p = &(*p)->next)
		;
	*p = r->next;
	r->server->n--;
	loop_remove(r->watch);
	loop_remove(r->deadline);
	(void)close(r->fd);
	buf_release(&r->in);
	buf_release(&r->out);
	free(r);
}

static void on_timeout(void *arg)
{
	struct reader *r = arg;

	r->deadline = NULL;
	reader_end(r);
}

static void answer_request(struct reader *r)
{
	const char *request = (const char *)buf_head(&r->in), *status = "200 OK";
	_cleanup_free_ char *text = NULL;
	char head[256];
	size_t n;

	if (strncmp(request, "GET ", 4) != 0)
		status = "405 Method Not Allowed";
	else if (strncmp(request, "GET /metrics ", 13) != 0 && strncmp(request, "GET /metrics?", 13) != 0)
		status = "404 Not Found";
	else
		text = metrics_text(r->server->node);
	n = text ? strlen(text) : 0;
	(void)snprintf(
	    head, sizeof(head),
	    "HTTP/1.1 %s\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\nContent-Length: %zu\r\n"
	    "Connection: close\r\n\r\n",
	    status, n);
	(void)!buf_append(&r->out, head, strlen(head));
	if (n)
		(void)!buf_append(&r->out, text, n);
	(void)!loop_set_events(r->watch, EPOLLOUT);
}

static void on_reader(void *arg, int fd, uint32_t events)
{
	struct reader *r = arg;
	ssize_t n = -1;
	uint8_t *p;

	if (!r->out.len) {
		p = buf_reserve(&r->in, 1024);
		n = p ? recv(fd, p, 1023, MSG_DONTWAIT) : 0;
		if (n > 0) {
			buf_commit(&r->in, (size_t)n);
			p[n] = '\0';
			if (memmem(buf_head(&r->in), r->in.len, "\r\n\r\n", 4))
				answer_request(r);
		}
	} else {
		n = send(fd, buf_head(&r->out), r->out.len, MSG_NOSIGNAL | MSG_DONTWAIT);
		if (n > 0)
			buf_consume(&r->out, (size_t)n);
		if (n > 0 && !r->out.len)
			n = 0;
	}
	if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
		reader_end(r);
}

/* A new reader takes the place of the oldest that has not asked yet; failing that, of the oldest of all. */
static void make_room(struct metrics_server *s)
{
	struct reader *r, *oldest = NULL;

	for (r = s->readers; r; r = r->next)
		if (!oldest || !r->out.len || oldest->out.len)
			oldest = r;
	if (oldest && s->n >= CONNS_MAX)
		reader_end(oldest);
}

static void on_connect(void *arg, int fd, uint32_t events)
{
	struct metrics_server *s = arg;
	_cleanup_close_ int c = accept4(fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	struct reader *r = c >= 0 ? calloc(1, sizeof(*r)) : NULL;

	if (!r)
		return;
	make_room(s);
	*r = (struct reader){.next = s->readers, .server = s, .fd = take_fd(&c)};
	buf_init(&r->in, REQUEST_MAX);
	buf_init(&r->out, 0);
	s->readers = r;
	s->n++;
	r->watch = loop_add_fd(s->node->loop, r->fd, EPOLLIN, on_reader, r);
	r->deadline = loop_add_timer(s->node->loop, clock_mono_ns() + SECONDS * NSEC_PER_SEC, on_timeout, r);
	if (!r->watch || !r->deadline)
		reader_end(r);
}

void metrics_open(struct node *n)
{
	const char *at = n->settings.node_metrics.text, *colon = strrchr(at, ':');
	struct metrics_server *s = *at ? calloc(1, sizeof(*s)) : NULL;
	char host[SETTINGS_TEXT_MAX];
	struct err e = {0};
	size_t len = colon ? (size_t)(colon - at) : 0;

	if (!s)
		return;
	if (len > 1 && at[0] == '[') /* an address of IPv6 */
		(void)snprintf(host, sizeof(host), "%.*s", (int)len - 2, at + 1);
	else
		(void)snprintf(host, sizeof(host), "%.*s", (int)len, at);
	s->node = n;
	if (colon && !strchr(colon, ']'))
		s->fd = sock_listen_tcp(*host ? host : "127.0.0.1", (uint16_t)atoi(colon + 1), &e);
	else
		s->fd = err_set(&e, -EINVAL, "it names no port; write ADDRESS:PORT or :PORT");
	if (s->fd >= 0)
		s->watch = loop_add_fd(n->loop, s->fd, EPOLLIN, on_connect, s);
	n->metrics->server = s;
	if (s->watch) {
		log_info("metrics are served at http://%s%s/metrics", *host ? "" : "127.0.0.1", at);
		return;
	}
	log_error("metrics cannot be served at %s: %s", at, e.code ? e.text : "out of memory");
	metrics_close(n);
}

void metrics_close(struct node *n)
{
	struct metrics_server *s = take_ptr(n->metrics->server);

	if (!s)
		return;
	while (s->readers)
		reader_end(s->readers);
	loop_remove(s->watch);
	if (s->fd >= 0)
		(void)close(s->fd);
	free(s);
}
