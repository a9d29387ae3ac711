/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * /dev/null, /dev/zero, /dev/random and /dev/urandom are the same on every machine, and have no state that anybody
 * could see. Home says which descriptor stands for one. That holds until a call may close or replace it.
 * Promise: a call gets what home could have given. Must not: send home anything for it, not even at the end.
 */
#include "lent.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>

#define PIECE (256U << 10)
#define READ_MOST (16U << 20) /* a signal could end a longer one */

static bool fill_places(struct agent *a, const struct places *p, enum device_gives gives)
{
	size_t most = MIN(p->bytes, PIECE);
	uint8_t *piece;

	buf_clear(&a->guest.segments);
	piece = buf_reserve(&a->guest.segments, most);
	if (!piece)
		return false;
	memset(piece, 0, most);
	for (uint64_t done = 0, n; done < p->bytes; done += n) {
		n = MIN(p->bytes - done, most);
		if ((gives == DEVICE_GIVES_RANDOM && getrandom(piece, n, GRND_NONBLOCK) != (ssize_t)n) ||
		    answer_write(&a->guest, (struct answer_out){done, piece, n, p}) < 0)
			return false;
	}
	return true;
}

int devices_serve(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		  const struct sysc_transfer *t)
{
	const struct guest_device *d = &f->device;
	struct agent *a = g->a;
	static struct places p;
	int r;

	if (t->at || t->flags || !(t->writes ? d->takes : t->reads && d->gives) ||
	    !iovecs_of(a, req->data.args, t->vector, &p))
		return 0;
	r = t->writes && f->turn.streak ? writes_serve(g, req, f, t) : 0; /* for a window */
	if (r != 0)
		return r;
	if (t->reads && d->gives == DEVICE_GIVES_END)
		p.bytes = 0;
	if (t->reads && p.bytes && (p.bytes > READ_MOST || !fill_places(a, &p, d->gives)))
		return 0;
	return answer_value(&a->guest, req->id, (int64_t)p.bytes);
}
