/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Open files by the numbers that the caller has given them, and the lanes of their inodes; see serving.h. */
#include "serving.h"

#include <errno.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>

static int compare_lanes(const void *a, const void *b)
{
	uint64_t x = ((const struct lane *)a)->identity, y = ((const struct lane *)b)->identity;

	return (x > y) - (x < y);
}

struct opened *serving_file_at(const struct serve *s, uint32_t number)
{
	return number < s->cap ? s->files[number] : nullptr;
}

static int make_room(struct serve *s, uint32_t number)
{
	uint32_t cap = s->cap ? s->cap : 64;
	struct opened **more;

	while (cap <= number)
		cap *= 2;
	if (cap == s->cap)
		return 0;
	more = reallocarray(s->files, cap, sizeof(struct opened *));
	if (!more)
		return -ENOMEM;
	memset(more + s->cap, 0, (cap - s->cap) * sizeof(struct opened *));
	s->files = more;
	s->cap = cap;
	return 0;
}

int serving_take_number(struct serve *s, uint32_t number, struct opened **ret)
{
	struct opened *f = serving_file_at(s, number);

	if (!number || number >= FILES_OPEN_MAX || (f && (f->open || f->jobs)))
		return -EPROTO;
	if (!f) { /* else it could not be opened */
		struct lane *lane = calloc(1, sizeof(*lane));

		f = lane && make_room(s, number) == 0 ? malloc(sizeof(*f)) : nullptr;
		if (!f) {
			free(lane);
			return -ENOMEM;
		}
		lane->files = 1;
		*f = (struct opened){.fd = -1, .lane = lane};
	}
	*ret = s->files[number] = f;
	return 0;
}

void serving_free_number(struct serve *s, uint32_t number)
{
	serving_end_placeholder(s->files[number]);
	s->files[number]->closed = true;
	s->files[number] = nullptr;
}

void serving_opened(struct serve *s, struct opened *f)
{
	struct lane *own = f->lane, **found;

	f->open = true;
	if (f->jobs > 1) /* its caller has not waited, and only closes it */
		return;
	own->identity = f->identity;
	found = tsearch(own, &s->lanes, compare_lanes);
	if (!found) {
		own->identity = 0;
	} else if (*found != own) {
		f->lane = *found;
		f->lane->files++;
		free(own);
	}
}

void serving_loose(struct serve *s, struct opened *f)
{
	if (!f->closed || f->jobs)
		return;
	if (!--f->lane->files) {
		if (f->lane->identity)
			(void)tdelete(f->lane, &s->lanes, compare_lanes);
		free(f->lane);
	}
	free(f);
}
