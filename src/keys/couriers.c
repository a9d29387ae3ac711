/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See couriers.h. */
#include "couriers.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>
#include "base/helper_program.h"
#include "base/sock.h"
#include "wire/reasons.h"

void courier_forget(struct courier *c)
{
	if (c->ticket)
		(void)close(c->fd);
	*c = (struct courier){0};
}

/* That of a joiner may have ended, and its key still wait here; so the oldest goes first. */
static struct courier *free_place(struct couriers *couriers)
{
	struct courier *best = nullptr;

	for (struct courier *c = couriers->all; c < couriers->all + COURIERS_MAX; c++)
		if ((!c->ticket || poll(&(struct pollfd){.fd = c->fd}, 1, 0) > 0) &&
		    (!best || c->ticket < best->ticket))
			best = c;
	if (best)
		courier_forget(best);
	return best;
}

static int send_order(int fd, const struct wire_keys_carry *order, int connection)
{
	_cleanup_(buf_release) struct buf b = {0};
	ssize_t r = wire_keys_carry_encode(order, &b);

	return r < 0 || (r = sock_send_fd(fd, buf_head(&b), b.len, connection)) < 0 ? (int)r : 0;
}

int64_t courier_start(struct couriers *couriers, const struct wire_keys_carry *order, int connection, int *ret_socket,
		      struct err *e)
{
	_cleanup_close_ int ours = -1, theirs = -1, fd = -1;
	struct courier *c = free_place(couriers);
	int pair[2], r;

	if (!c)
		return err_reason(e, REASON_BUSY, -EBUSY, "%u nodes are joining already", COURIERS_MAX);
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) < 0)
		return err_set(e, -errno, "a socket pair cannot be made: %s", strerror(errno));
	ours = pair[0];
	theirs = pair[1];
	fd = helper_program_start((const char *[]){"godwit-courier", nullptr}, theirs, e);
	if (fd < 0)
		return fd;
	r = send_order(fd, order, connection);
	if (r < 0)
		return err_set(e, r, "godwit-courier takes no order: %s", strerror(-r));
	*c = (struct courier){
	    .ticket = ++couriers->tickets, .token = order->id, .member = order->member, .fd = take_fd(&fd)};
	*ret_socket = take_fd(&ours);
	return c->ticket;
}

struct courier *courier_find(struct couriers *couriers, uint64_t ticket, bool member)
{
	for (struct courier *c = couriers->all; c < couriers->all + COURIERS_MAX; c++)
		if (c->ticket && (uint64_t)c->ticket == ticket && c->member == member)
			return c;
	return nullptr;
}
