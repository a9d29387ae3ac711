/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Calls that ask about a name or a directory: see question.h.
 * Promise: the kernel would accept the flags and sizes of every question that is told. Must not: look at memory.
 */
#include "question.h"
#include "segment.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define STAT_FLAGS (AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_EMPTY_PATH)
#define OPEN_FLAGS (O_NOCTTY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC | O_DIRECTORY | LARGE_FILE)

static const struct {
	enum sysc_asks asks;
	uint32_t always, permitted; /* flags */
} meanings[SYSC_IS__MAX] = {
    [SYSC_IS_STAT] = {SYSC_ASKS_STAT, 0, STAT_FLAGS},
    [SYSC_IS_LSTAT] = {SYSC_ASKS_STAT, AT_SYMLINK_NOFOLLOW, 0},
    [SYSC_IS_STATX] = {SYSC_ASKS_STATX, 0, STAT_FLAGS | AT_STATX_DONT_SYNC},
    [SYSC_IS_READLINK] = {SYSC_ASKS_LINK, 0, 0},
    [SYSC_IS_ACCESS] = {SYSC_ASKS_ACCESS, 0, AT_EACCESS | AT_SYMLINK_NOFOLLOW},
    [SYSC_IS_OPEN] = {SYSC_ASKS_OPEN, 0, OPEN_FLAGS},
};

/* False: the kernel refuses the argument. */
static bool read_argument(const struct sysc_arg *a, uint64_t value, const uint64_t args[6], struct sysc_question *q)
{
	if (a->kind == ARG_PATH)
		return (q->path = value);
	if (a->kind == ARG_OUT) {
		q->out = value;
		q->size = (uint32_t)sysc_arg_length(a, args);
		return (int32_t)q->size > 0;
	}
	switch (a->show) {
	case SHOW_DIRFD:
	case SHOW_SEEN:
		q->fd = (int)value;
		return a->show == SHOW_DIRFD || q->fd >= 0;
	case SHOW_ATFLAGS:
	case SHOW_OFLAGS:
		q->flags = (uint32_t)value;
		return true;
	case SHOW_ACCMODE:
		q->mode = (uint32_t)value;
		return !(q->mode & ~(uint32_t)(R_OK | W_OK | X_OK));
	case SHOW_HEX:
		q->mask = (uint32_t)value;
		return !(q->mask & STATX__RESERVED);
	default:
		return true;
	}
}

struct sysc_question sysc_question(unsigned nr, const uint64_t args[6])
{
	const struct sysc_row *row = sysc_row(nr);
	const struct sysc_detail *d = row && row->detail->current ? row->detail : nullptr;
	struct sysc_question q = {.fd = AT_FDCWD, .mask = STATX_BASIC_STATS};

	for (unsigned i = 0; d && i < d->nargs; i++)
		d = read_argument(&d->arg[i], args[i], args, &q) ? d : nullptr;
	if (!d || (q.flags & ~meanings[d->is].permitted))
		return (struct sysc_question){0};
	q.asks = meanings[d->is].asks;
	q.flags |= meanings[d->is].always | (q.path ? 0 : AT_EMPTY_PATH);
	return q;
}

bool sysc_alters(unsigned nr)
{
	const struct sysc_row *row = sysc_row(nr);

	return row && row->detail->alters;
}

bool sysc_enters(unsigned nr)
{
	const struct sysc_row *row = sysc_row(nr);

	return row && row->detail->enters;
}

const uint8_t *sysc_answer_bytes(const uint8_t *answer, size_t *n)
{
	bool one = *n > ANSWER_HEAD && seg_get32(answer + 8) == *n - ANSWER_HEAD;

	*n = one ? *n - ANSWER_HEAD : 0;
	return one ? answer + ANSWER_HEAD : nullptr;
}
