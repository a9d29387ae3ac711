/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A sorted list of intervals; see missing.h. They are few: pages come in order, but for those that the guest touches.
 */
#include "missing.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "wire/wire.h"

#include "maps.h"

void missing_release(struct missing *m)
{
	free(m->v ? m->v - m->before : nullptr);
	*m = (struct missing){0};
}

/* Free places on both sides, as many as there are parts. */
static int widen(struct missing *m)
{
	size_t cap = m->n * 3 + 16, before = (cap - m->n) / 2;
	struct missing_part *p = reallocarray(nullptr, cap, sizeof(*p));

	if (!p)
		return -ENOMEM;
	if (m->n)
		memcpy(p + before, m->v, m->n * sizeof(*p));
	free(m->v ? m->v - m->before : nullptr);
	m->v = p;
	m->v += before;
	m->before = before;
	m->cap = cap;
	return 0;
}

/* Has `with` places instead of those of `n` parts from number `at` on, at most one more. What comes in order, from
 * above or below, moves next to nothing: the shorter side goes. */
static int replace(struct missing *m, size_t at, size_t n, size_t with)
{
	size_t behind = m->n - at - n;
	bool front = at < behind;

	if (with > n && (front ? !m->before : m->before + m->n == m->cap) && widen(m) < 0)
		return -ENOMEM;
	if (front) {
		struct missing_part *v = m->v + n - with;

		memmove(v, m->v, at * sizeof(*v));
		m->before += n - with;
		m->v = v;
	} else {
		memmove(m->v + at + with, m->v + at + n, behind * sizeof(*m->v));
	}
	m->n += with - n;
	return 0;
}

static size_t find(const struct missing *m, uint64_t addr)
{
	return maps_above(m->v, m->n, sizeof(*m->v), addr);
}

int missing_cut(struct missing *m, uint64_t start, uint64_t end)
{
	size_t first = find(m, start), last = first;
	struct missing_part left, right;
	size_t keep = 0;

	if (first >= m->n || m->v[first].start >= end)
		return 0;
	while (last < m->n && m->v[last].start < end)
		last++;
	left = m->v[first];
	right = m->v[last - 1];
	if (right.end > end) {
		right.home += end - right.start;
		right.start = end;
	} else {
		right.start = right.end;
	}
	left.end = left.start < start ? start : left.start;
	keep = (left.start < left.end) + (size_t)(right.start < right.end);
	if (replace(m, first, last - first, keep) < 0)
		return -ENOMEM;
	if (left.start < left.end)
		m->v[first++] = left;
	if (right.start < right.end)
		m->v[first] = right;
	return 0;
}

int missing_add(struct missing *m, uint64_t start, uint64_t end, uint64_t home)
{
	struct missing_part *last = m->n ? &m->v[m->n - 1] : nullptr;
	size_t at;

	if (last && start == last->end && home == last->home + (last->end - last->start)) {
		last->end = end;
		return 0;
	}
	if (missing_cut(m, start, end) < 0)
		return -ENOMEM;
	at = find(m, start);
	if (replace(m, at, 0, 1) < 0)
		return -ENOMEM;
	m->v[at] = (struct missing_part){start, end, home};
	return 0;
}

int missing_add_spilled(struct missing *m, const uint8_t *body, size_t n)
{
	struct wire_image_spilled list;
	struct wire_spilled_part p;
	int r = wire_image_spilled_decode(&list, body, n);

	while (r == 0 && wire_spilled_part_next(&list.parts, &p)) {
		if (((p.addr | p.at) & (IMAGE_PAGE - 1)) || p.addr >= IMAGE_TASK_END || p.at >= SPILL_STORE_MAX ||
		    !p.pages || p.pages > MIN(IMAGE_TASK_END - p.addr, SPILL_STORE_MAX - p.at) / IMAGE_PAGE)
			return -EPROTO;
		r = missing_add(m, p.addr, p.addr + p.pages * IMAGE_PAGE, p.at);
	}
	return r;
}

int missing_move(struct missing *m, uint64_t from, uint64_t to, uint64_t len)
{
	struct missing moved = {0};
	int r = 0;

	for (size_t i = find(m, from); r == 0 && i < m->n && m->v[i].start < from + len; i++) {
		struct missing_part p = m->v[i];

		if (p.start < from) {
			p.home += from - p.start;
			p.start = from;
		}
		p.end = p.end < from + len ? p.end : from + len;
		r = missing_add(&moved, p.start - from + to, p.end - from + to, p.home);
	}
	if (r == 0)
		r = missing_cut(m, from, from + len);
	if (r == 0)
		r = missing_cut(m, to, to + len);
	for (size_t i = 0; r == 0 && i < moved.n; i++)
		r = missing_add(m, moved.v[i].start, moved.v[i].end, moved.v[i].home);
	missing_release(&moved);
	return r;
}

const struct missing_part *missing_from(const struct missing *m, uint64_t addr)
{
	size_t at = find(m, addr);

	return at < m->n ? &m->v[at] : nullptr;
}

bool missing_at(const struct missing *m, uint64_t addr, uint64_t *ret_home)
{
	const struct missing_part *p = missing_from(m, addr);

	if (!p || p->start > addr)
		return false;
	*ret_home = p->home + (addr - p->start);
	return true;
}

bool missing_of_home(const struct missing *m, uint64_t start, uint64_t end, struct missing_part *ret)
{
	for (size_t i = 0; i < m->n; i++) {
		const struct missing_part *p = &m->v[i];
		uint64_t size = p->end - p->start, from = start > p->home ? start - p->home : 0;
		uint64_t to = end > p->home ? end - p->home : 0;

		to = to < size ? to : size;
		if (from >= to)
			continue;
		*ret = (struct missing_part){p->start + from, p->start + to, p->home + from};
		return true;
	}
	return false;
}
