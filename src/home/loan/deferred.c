/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls that the host has answered and the deputy has yet to make; see deferred.h. */
#include "deferred.h"
#include "home/checkpoint/undo/effects.h"
#include "home/core/deputy.h"
#include "lent.h"
#include "home/signal/stop.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

int deferred_add(struct shepherd *s, struct owed_call call)
{
	struct owed_call *v = reallocarray(s->loans->owed, s->loans->owed_n + 1, sizeof(*v));

	if (!v)
		return -ENOMEM;
	effects_of_deferred(s, call.nr, (const uint64_t[6]){(uint64_t)call.fd, call.more[0], call.more[1]});
	s->loans->owed = v;
	v[s->loans->owed_n++] = call;
	return 0;
}

int deferred_make(struct deputy *d)
{
	struct shepherd *s = d->s;
	bool masked = d->t.masked;
	int64_t v;
	int r = 0;

	if (!s->loans->owed_n)
		return 0;
	if (!masked)
		r = tracee_mask_all(&d->t);
	while (r == 0 && s->loans->owed_n) {
		struct owed_call c = s->loans->owed[0];

		deferred_paid(s, 1);
		r = tracee_syscall(&d->t, &v, c.nr, (uint64_t)c.fd, c.more[0], c.more[1], 0, 0, 0);
	}
	return r < 0 || masked ? r : tracee_unmask(&d->t);
}

bool deferred_names(const struct shepherd *s, int fd)
{
	for (size_t i = 0; i < s->loans->owed_n; i++) {
		if (s->loans->owed[i].fd == fd)
			return true;
	}
	return false;
}

size_t deferred_list(const struct shepherd *s, const struct owed_call **ret)
{
	*ret = s->loans->owed;
	return s->loans->owed_n;
}

void deferred_paid(struct shepherd *s, size_t n)
{
	s->loans->owed_n -= n;
	s->loans->owed_is_due &= s->loans->owed_n > 0;
	if (n)
		memmove(s->loans->owed, s->loans->owed + n, s->loans->owed_n * sizeof(struct owed_call));
}

int deferred_make_soon(struct shepherd *s)
{
	struct deputy *d;
	int r;

	if (!s->loans->owed_n || shepherd_moves(s))
		return 0;
	d = deputy_borrow(s, &r);
	if (d)
		r = deferred_make(d);
	return r < 0 || !d ? r : deputy_give_back(d);
}
