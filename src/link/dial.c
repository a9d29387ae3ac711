/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See dial.h. */
#include "dial.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>
#include "../base/sock.h"
#include "../wire/reasons.h"

struct dial {
	struct loop_watch *watch, *deadline;
	int fd; /* until the link has it */
	struct link *link;
	char node[LINK_NAME_MAX + 1];
	const char *run_dir;
	uint64_t link_id;
	uint8_t psk[LINK_PSK_MAX];
	size_t psk_len;
	dial_fn fn;
	void *arg;
};

void dial_forget(struct dial *d)
{
	if (!d)
		return;
	loop_remove(d->watch);
	loop_remove(d->deadline);
	link_free(d->link);
	if (d->fd >= 0)
		(void)close(d->fd);
	explicit_bzero(d->psk, sizeof(d->psk));
	free(d);
}

void dial_abandon(struct dial *d)
{
	if (!d)
		return;
	d->watch = d->deadline = nullptr;
	link_forget(take_ptr(d->link));
	dial_forget(d);
}

static void finish(struct dial *d, struct link *l, const struct err *e)
{
	dial_fn fn = d->fn;
	void *arg = d->arg;

	dial_forget(d);
	fn(arg, l, e);
}

static void late(void *arg)
{
	struct dial *d = arg;
	struct err e = {0};

	d->deadline = nullptr;
	(void)err_reason(&e, REASON_TIMEOUT, -ETIMEDOUT, "%s does not answer", d->node);
	finish(d, nullptr, &e);
}

static int begin_tls(struct dial *d, struct err *e)
{
	struct wire_preamble p = {.version = WIRE_PROTOCOL, .kind = WIRE_KIND_LINK, .id = d->link_id};
	uint8_t bytes[WIRE_PREAMBLE_SIZE];
	socklen_t len = sizeof(int);
	char identity[20];
	int error = 0, r;

	if (getsockopt(d->fd, SOL_SOCKET, SO_ERROR, &error, &len) < 0 || error)
		return err_set(e, -ECONNREFUSED, "%s cannot be reached: %s", d->node, strerror(error ? error : errno));
	wire_preamble_encode(&p, bytes);
	if (send(d->fd, bytes, sizeof(bytes), MSG_NOSIGNAL) != sizeof(bytes))
		return err_set(e, -ECONNRESET, "the connection to %s broke at once", d->node);
	(void)snprintf(identity, sizeof(identity), "%016" PRIx64, d->link_id);
	r = link_new_psk(&d->link, d->fd, false, identity, d->psk, d->psk_len, e);
	if (r < 0)
		return r;
	d->fd = -1;
	link_offer_compression(d->link, d->run_dir);
	return 0;
}

static int shake_hands(struct dial *d, struct err *e)
{
	int r = link_handshake(d->link, e);

	if (r < 0 && r != -EAGAIN)
		(void)err_prefix(e, "%s", d->node);
	return r;
}

static void event(void *arg, int fd, uint32_t events)
{
	struct dial *d = arg;
	struct err e = {0};
	int r = d->link ? 0 : begin_tls(d, &e);

	if (r == 0)
		r = shake_hands(d, &e);
	if (r == -EAGAIN) {
		(void)!loop_set_events(d->watch, link_events(d->link)); /* or the deadline comes */
		return;
	}
	e.reason = r < 0 ? REASON_NODE_UNREACHABLE : 0;
	finish(d, r < 0 ? nullptr : take_ptr(d->link), &e);
}

struct dial *dial_new(struct loop *loop, const struct dial_to *to, dial_fn fn, void *arg, struct err *e)
{
	struct dial *d;

	if (to->psk.len < LINK_PSK_MIN || to->psk.len > LINK_PSK_MAX) {
		(void)err_set(e, -EINVAL, "the key for the link to %s has a wrong length", to->node);
		return nullptr;
	}
	d = calloc(1, sizeof(*d));
	if (!d) {
		(void)err_set(e, -ENOMEM, "out of memory");
		return nullptr;
	}
	*d = (struct dial){
	    .run_dir = to->run_dir, .link_id = to->link_id, .psk_len = to->psk.len, .fn = fn, .arg = arg};
	memcpy(d->psk, to->psk.data, to->psk.len);
	(void)snprintf(d->node, sizeof(d->node), "%s", to->node);
	d->fd = sock_start_tcp(to->address, to->port, e);
	d->watch = d->fd < 0 ? nullptr : loop_add_fd(loop, d->fd, EPOLLOUT, event, d);
	d->deadline = loop_add_timer(loop, to->deadline_ns, late, d);
	if (d->watch && d->deadline)
		return d;
	if (d->fd >= 0)
		(void)err_set(e, -ENOMEM, "out of memory");
	e->reason = REASON_NODE_UNREACHABLE;
	dial_forget(d);
	return nullptr;
}
