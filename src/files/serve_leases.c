/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The leases under which the other node keeps the content of files, and the tickets by which a guest reads them.
 */
#include "serving.h"

#include <errno.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <unistd.h>
#include "../base/file.h"
#include "../base/leases.h"
#include "../base/sock.h"
#include "../wire/ticket.h"

bool serving_lease(int fd)
{
	return file_leases_tell_all(fd) && lease_take(fd) == 0;
}

static void want(struct serve *s, uint32_t number)
{
	struct wire_files_wanted m = {.file = number};

	s->files[number]->lease = LEASE_WANTED;
	(void)!wire_files_wanted_encode(&m, s->link.out);
}

static bool is_held(const struct opened *f)
{
	return f && f->lease == LEASE_HELD;
}

void serve_wanted(struct serve *s)
{
	for (uint32_t i = 1; i < s->cap; i++)
		if (is_held(s->files[i]) && lease_is_broken(s->files[i]->fd))
			want(s, i);
}

int serving_dropped(struct serve *s, struct opened *f, const struct wire_files_ask *m, struct wire_files_answer *a)
{
	if (atomic_exchange(&f->bars_opens, false) || f->lease != LEASE_NONE)
		lease_drop(f->fd);
	f->lease = LEASE_NONE;
	return SILENT;
}

void serve_end_leases(struct serve *s)
{
	for (uint32_t i = 1; i < s->cap; i++) {
		struct opened *f = s->files[i];

		if (is_held(f))
			want(s, i);
		/* It stays wanted until the caller has answered. */
		if (f && (atomic_exchange(&f->bars_opens, false) || f->lease == LEASE_WANTED))
			lease_drop(f->fd);
	}
}

/* ---- tickets ---------------------------------------------------------------------------------------------------- */

static void ticket_shown(void *arg, int fd, uint32_t events)
{
	_cleanup_close_ int to = -1;
	struct ticket t = {0};
	const struct opened *f = sock_recv_fd(fd, &t, sizeof(t), &to) == sizeof(t)
				     ? serving_file_at(arg, (uint32_t)t.file)
				     : nullptr;

	if (f && f->secret[0] && !((f->secret[0] ^ t.secret[0]) | (f->secret[1] ^ t.secret[1])))
		(void)!sock_send_fd(to, "f", 1, f->fd);
}

static int await_tickets(struct serve *s)
{
	_cleanup_close_ int fd = -1;
	uint64_t name;

	if (getrandom(&name, sizeof(name), 0) < 0)
		return -errno;
	fd = ticket_listen(name);
	if (fd < 0 || !loop_add_fd(s->link.loop, fd, EPOLLIN, ticket_shown, s))
		return fd < 0 ? fd : -ENOMEM;
	(void)take_fd(&fd);
	s->tickets = name;
	return 0;
}

int serving_ticket(struct serve *s, struct opened *f, const struct wire_files_ask *m, struct wire_files_answer *a)
{
	int r = f->lease == LEASE_NONE ? -EBUSY : s->tickets ? 0 : await_tickets(s);

	if (r < 0)
		return r;
	if (!f->secret[0] && getrandom(f->secret, sizeof(f->secret), 0) < 0)
		return -errno;
	const struct ticket t = {s->tickets, m->file, {f->secret[0], f->secret[1]}};

	a->data = (struct wire_bytes){(const uint8_t *)&t, sizeof(t)};
	r = wire_files_answer_encode(a, s->link.out);
	a->data = (struct wire_bytes){0};
	return r < 0 ? r : SILENT;
}
