/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Connects the link of a running guest to the event loop, also after it has reconnected. */
#include "watch.h"
#include "home/core/fate.h"
#include "home/memory/postcopy.h"
#include "home/transport/heartbeat.h"
#include "home/transport/stats.h"
#include "messages.h"
#include "ping.h"

#include <errno.h>
#include <stdio.h>
#include <sys/epoll.h>

#include "base/clock.h"

static void on_link(void *arg, int fd, uint32_t events)
{
	struct shepherd *s = arg;

	(void)fd;
	(void)events;
	(void)shepherd_read(s);
}

static int watch_socket(struct shepherd *s)
{
	const char *address = link_found_at(s->link, &s->port);

	if (address) /* The shepherds of the process's children connect there. */
		(void)snprintf(s->address, sizeof(s->address), "%s", address);
	loop_remove(s->link_watch);
	s->link_watch = loop_add_fd(s->loop, link_fd(s->link), EPOLLIN, on_link, s);
	if (!s->link_watch || postcopy_watch(s) < 0)
		return deputy_lost(s, "out of memory");
	return 0;
}

static void connected_anew(void *arg)
{
	struct shepherd *s = arg;

	s->address_in_doubt = true;
	(void)watch_socket(s); /* The link takes no error from here, but refuses the next exchange. */
}

int shepherd_watch_link(struct shepherd *s)
{
	const struct link_way way = {.run_dir = s->run_dir, .node = s->host, .anew = connected_anew, .arg = s};
	bool first = !s->link_watch;
	struct err e;

	s->heard_ns = clock_mono_ns();
	if (watch_socket(s) < 0)
		return -ECANCELED;
	if (link_last(s->link, &way, &e) < 0)
		return deputy_lost(s, e.text);
	if (stats_tell_host(s) < 0)
		return deputy_lost(s, "out of memory");
	if (first) {
		heartbeat_start(s);
		return ping_send(s);
	}
	heartbeat_soon(s); /* The new host has yet to learn how fast its counter runs. */
	return 0;
}
