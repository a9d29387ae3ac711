/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See echo.h. */
#include "echo.h"

#include <errno.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "../src/base/clock.h"
#include "../src/base/sock.h"

#define PATIENCE (120 * NSEC_PER_SEC)

static const uint8_t psk[LINK_PSK_SIZE] = {1};

void die(const char *what, const struct err *e)
{
	(void)fprintf(stderr, "%s: %s: %s\n", program_invocation_short_name, what, e ? e->text : strerror(errno));
	exit(1);
}

void pair(int ret[2])
{
	struct sockaddr_in sa = {0};
	socklen_t n = sizeof(sa);
	struct err e = {0};
	int l = sock_listen_tcp("127.0.0.1", 0, &e);

	if (l < 0)
		die("listening", &e);
	ret[0] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (getsockname(l, (struct sockaddr *)&sa, &n) < 0 || connect(ret[0], (struct sockaddr *)&sa, n) < 0 ||
	    (ret[1] = accept4(l, nullptr, nullptr, SOCK_CLOEXEC)) < 0)
		die("connecting", nullptr);
	(void)close(l);
}

struct link *open_link(int fd, bool server)
{
	struct link *l;
	struct err e = {0};

	if (link_new_psk(&l, fd, server, "bench", psk, sizeof(psk), &e) < 0 ||
	    link_handshake_wait(l, clock_mono_ns() + PATIENCE, &e) < 0)
		die("link", &e);
	link_set_accept(l, server ? WIRE_FROM_AGENT : WIRE_FROM_SHEPHERD);
	return l;
}

bool receive(struct link *l)
{
	struct wire_header h;
	const uint8_t *body;
	struct err e = {0};
	int r = link_recv_wait(l, clock_mono_ns() + PATIENCE, &h, &body, &e);

	if (r < 0 && r != -EPIPE)
		die("receiving", &e);
	return r > 0;
}

void flush(struct link *l, int encoded)
{
	struct err e = {0};

	if (encoded < 0 || link_flush_wait(l, clock_mono_ns() + PATIENCE, &e) < 0)
		die("sending", &e);
}

bool fork_helper(void)
{
	pid_t pid = fork();

	if (pid < 0)
		die("fork", nullptr);
	if (pid == 0)
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	return pid == 0;
}
