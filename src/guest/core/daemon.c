/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See daemon.h. */
#include "daemon.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/sock.h"

struct daemon_connection *daemon_new(void)
{
	struct daemon_connection *d = calloc(1, sizeof(*d));

	if (d)
		d->fd = -1;
	return d;
}

void daemon_forget(struct agent *a)
{
	(void)close(take_fd(&a->daemon->fd));
	a->daemon->unwanted = false;
}

int daemon_send(struct agent *a, struct buf *message)
{
	ssize_t n = sock_send_fd(a->daemon->fd, buf_head(message), message->len, -1);

	buf_release(message);
	return n < 0 ? (int)n : 0;
}

void daemon_report_speed(struct agent *a, uint32_t mib)
{
	struct buf b;

	buf_init(&b, DAEMON_MESSAGE_MAX);
	if (wire_helper_speed_encode(&(struct wire_helper_speed){.mib = mib}, &b) == 0)
		(void)!daemon_send(a, &b);
	buf_release(&b);
}
