/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit-metrics: serves /metrics by HTTP for godwitd, which is at descriptor 0. Descriptor 1 listens.
 * Promise: it has no capability, and can open neither a file nor a connection. Must not: know any other page.
 */
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/helper_program.h"
#include "base/log.h"
#include "base/sock.h"
#include "http/server.h"
#include "privilege/own_filter.h"

#define TEXT_MAX (64U << 10)
#define ANSWER_NS (5 * NSEC_PER_SEC)

/* The length of the text; 0: the daemon gives none. */
static size_t ask_daemon(char text[static TEXT_MAX])
{
	_cleanup_close_ int ours = -1, theirs = -1;
	int pair[2], none;
	ssize_t n;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
		return 0;
	ours = pair[0];
	theirs = pair[1];
	if (sock_send_fd(STDIN_FILENO, "", 1, theirs) < 0 || sock_wait(ours, POLLIN, clock_mono_ns() + ANSWER_NS) < 0)
		return 0;
	n = sock_recv_fd(ours, text, TEXT_MAX, &none);
	return n < 0 ? 0 : (size_t)n;
}

static void serve(void *arg, struct http_client *c)
{
	static char text[TEXT_MAX];
	const char *status = "200 OK";
	struct http_request r;
	char head[256];
	size_t n = 0;

	if (http_read_head(c) < 0)
		return;
	*c->is_welcome = true;
	if (http_parse(c->head, &r) < 0)
		status = "400 Bad Request";
	else if (strcmp(r.method, "GET") != 0)
		status = "405 Method Not Allowed";
	else if (strcmp(r.path, "/metrics") != 0 && strncmp(r.path, "/metrics?", 9) != 0)
		status = "404 Not Found";
	else if (!(n = ask_daemon(text)))
		status = "503 Service Unavailable";
	(void)snprintf(
	    head, sizeof(head),
	    "HTTP/1.1 %s\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\nContent-Length: %zu\r\n"
	    "Connection: close\r\n\r\n",
	    status, n);
	if (http_send(c->fd, head, strlen(head)))
		(void)http_send(c->fd, text, n);
	*c->is_welcome = false;
}

int main(void)
{
	struct err e = {0};
	int r;

	log_open("godwit-metrics", LOG_INFO_);
	helper_program_begin();
	(void)prctl(PR_SET_DUMPABLE, 0);
	if (own_filter_drop_and_enter(OWN_METRICS, &e) < 0) {
		log_error("%s", e.text);
		return 1;
	}
	r = http_serve(STDOUT_FILENO, STDIN_FILENO, serve, nullptr);
	if (r < 0)
		log_error("no more connections can be taken: %s", strerror(-r));
	return r < 0;
}
