/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Calls that ask about a name or a directory: see question.h.
 * Promise: the kernel would accept the flags and sizes of every question that is told. Must not: look at memory.
 */
#include "question.h"
#include "segment.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define TCGETS2_ 0x802c542aU /* the header's own needs a struct that the C library does not have */
#define STAT_FLAGS (AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_EMPTY_PATH)
#define OPEN_FLAGS (O_NOCTTY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC | O_DIRECTORY | LARGE_FILE)
#define NO (-1)

/* Which argument is what. */
static const struct shape {
	unsigned nr;
	enum sysc_asks asks;
	int8_t fd, path, out, size, flags, mode; /* mode: of access(2), or the mask of statx(2) */
	uint32_t always, permitted; /* flags */
} shapes[] = {
    {SYS_stat, SYSC_ASKS_STAT, NO, 0, 1, NO, NO, NO, 0, 0},
    {SYS_lstat, SYSC_ASKS_STAT, NO, 0, 1, NO, NO, NO, AT_SYMLINK_NOFOLLOW, 0},
    {SYS_fstat, SYSC_ASKS_STAT, 0, NO, 1, NO, NO, NO, AT_EMPTY_PATH, 0},
    {SYS_newfstatat, SYSC_ASKS_STAT, 0, 1, 2, NO, 3, NO, 0, STAT_FLAGS},
    {SYS_statx, SYSC_ASKS_STATX, 0, 1, 4, NO, 2, 3, 0, STAT_FLAGS | AT_STATX_DONT_SYNC},
    {SYS_readlink, SYSC_ASKS_LINK, NO, 0, 1, 2, NO, NO, 0, 0},
    {SYS_readlinkat, SYSC_ASKS_LINK, 0, 1, 2, 3, NO, NO, 0, 0},
    {SYS_access, SYSC_ASKS_ACCESS, NO, 0, NO, NO, NO, 1, 0, 0},
    {SYS_faccessat, SYSC_ASKS_ACCESS, 0, 1, NO, NO, NO, 2, 0, 0},
    {SYS_faccessat2, SYSC_ASKS_ACCESS, 0, 1, NO, NO, 3, 2, 0, AT_EACCESS | AT_SYMLINK_NOFOLLOW},
    {SYS_open, SYSC_ASKS_OPEN, NO, 0, NO, NO, 1, NO, 0, OPEN_FLAGS},
    {SYS_openat, SYSC_ASKS_OPEN, 0, 1, NO, NO, 2, NO, 0, OPEN_FLAGS},
};

static uint64_t argument(const uint64_t args[6], int i, uint64_t otherwise)
{
	return i == NO ? otherwise : args[i];
}

static struct sysc_question read_question(const struct shape *s, const uint64_t args[6])
{
	uint32_t flags = (uint32_t)argument(args, s->flags, 0), mode = (uint32_t)argument(args, s->mode, 0);
	struct sysc_question q = {.asks = s->asks,
				  .fd = (int)argument(args, s->fd, (uint64_t)AT_FDCWD),
				  .path = argument(args, s->path, 0),
				  .out = argument(args, s->out, 0),
				  .size = (uint32_t)argument(args, s->size, 1),
				  .flags = flags | s->always,
				  .mode = mode,
				  .mask = s->asks == SYSC_ASKS_STATX ? mode : STATX_BASIC_STATS};

	if ((flags & ~s->permitted) || (int32_t)q.size <= 0 || (s->path == NO ? q.fd < 0 : !q.path) ||
	    (q.mask & STATX__RESERVED) || (s->asks == SYSC_ASKS_ACCESS && (mode & ~(uint32_t)(R_OK | W_OK | X_OK))))
		return (struct sysc_question){0};
	return q;
}

struct sysc_question sysc_question(unsigned nr, const uint64_t args[6])
{
	for (size_t i = 0; i < ARRAY_SIZE(shapes); i++) {
		if (shapes[i].nr == nr)
			return read_question(&shapes[i], args);
	}
	return (struct sysc_question){0};
}

bool sysc_asks_terminal(unsigned nr, const uint64_t args[6])
{
	return nr == SYS_ioctl && ((uint32_t)args[1] == TCGETS || (uint32_t)args[1] == TCGETS2_);
}

bool sysc_asks_rest(unsigned nr, const uint64_t args[6])
{
	return nr == SYS_ioctl && (uint32_t)args[1] == FIONREAD;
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
	return one ? answer + ANSWER_HEAD : NULL;
}
