/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See loan_table.h. */
#include "loan_table.h"

#include <errno.h>
#include <stdlib.h>

static const unsigned ends[LOAN_KIND__MAX] = {
#define LOAN(number, name, at, guarantee) [number] = (at) | LOAN_AT_RECALL | LOAN_AT_MOVE,
#include "loans.def"
#undef LOAN
};

bool loan_ends_at(enum loan_kind kind, unsigned events)
{
	return ends[kind] & events;
}

bool loan_has_fd(const struct loan *l, int fd)
{
	for (unsigned i = 0; i < l->fds_n; i++) {
		if (l->fds[i] == fd)
			return true;
	}
	return false;
}

int loan_add(struct loan_table *t, struct loan *l)
{
	struct loan **v;

	if (loan_by_id(t, LOANS_ALL, l->id))
		return -EEXIST;
	for (unsigned i = 0; i < l->fds_n; i++) {
		if (loan_by_fd(t, LOANS_ALL, l->fds[i]))
			return -EEXIST;
	}
	v = reallocarray(t->v, t->n + 1, sizeof(struct loan *));
	if (!v)
		return -ENOMEM;
	t->v = v;
	v[t->n++] = l;
	return 0;
}

void loan_remove(struct loan_table *t, const struct loan *l)
{
	for (size_t i = t->n; i-- > 0;) {
		if (t->v[i] == l) {
			t->v[i] = t->v[--t->n];
			return;
		}
	}
}

void loan_table_release(struct loan_table *t)
{
	free(t->v);
	*t = (struct loan_table){0};
}

struct loan *loan_by_fd(const struct loan_table *t, unsigned kinds, int fd)
{
	for (size_t i = 0; i < t->n; i++) {
		if (loan_has_fd(t->v[i], fd))
			return kinds & LOANS_OF(t->v[i]->kind) ? t->v[i] : nullptr;
	}
	return nullptr;
}

struct loan *loan_by_id(const struct loan_table *t, unsigned kinds, uint32_t id)
{
	for (size_t i = 0; id && i < t->n; i++) {
		if (t->v[i]->id == id)
			return kinds & LOANS_OF(t->v[i]->kind) ? t->v[i] : nullptr;
	}
	return nullptr;
}

/* From the last to the first: one that is removed gives its place to one that has had its turn. */
struct loan *loan_next(const struct loan_table *t, unsigned kinds, size_t *cursor)
{
	for (size_t i = *cursor && *cursor - 1 < t->n ? *cursor - 1 : t->n; i-- > 0;) {
		*cursor = i + 1;
		if (kinds & LOANS_OF(t->v[i]->kind))
			return t->v[i];
	}
	*cursor = 1;
	return nullptr;
}

size_t loan_count(const struct loan_table *t, unsigned kinds)
{
	size_t n = 0;

	for (size_t i = 0; i < t->n; i++)
		n += (kinds & LOANS_OF(t->v[i]->kind)) != 0;
	return n;
}
