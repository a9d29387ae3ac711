/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See family_mark.h. */
#include "family_mark.h"

#include <errno.h>

#include "rlimits.h"

/* From the lowest bit: */
#define PATIENCE_BITS 20
#define TREAT_BITS 2
#define ROOT_BITS 22 /* PID_MAX_LIMIT */
#define MAGIC 0x1d7U

static uint64_t take_bits(uint64_t *from, unsigned bits)
{
	uint64_t v = *from & ((1ULL << bits) - 1);

	*from >>= bits;
	return v;
}

uint64_t family_mark_encode(struct family_mark m)
{
	return (((uint64_t)MAGIC << ROOT_BITS | (uint64_t)m.root) << TREAT_BITS | m.treat) << PATIENCE_BITS |
	       m.patience;
}

bool family_mark_decode(uint64_t limit, struct family_mark *ret)
{
	ret->patience = (uint32_t)take_bits(&limit, PATIENCE_BITS);
	ret->treat = (unsigned)take_bits(&limit, TREAT_BITS);
	ret->root = (pid_t)take_bits(&limit, ROOT_BITS);
	return limit == MAGIC && ret->root;
}

bool family_mark_read(pid_t pid, struct family_mark *ret)
{
	struct rlimit limits[RLIM_NLIMITS];

	return rlimits_read(pid, limits) == 0 && family_mark_decode(limits[RLIMIT_LOCKS].rlim_cur, ret);
}

int family_mark_set(pid_t pid, uint64_t mark)
{
	struct rlimit l;

	if (prlimit(pid, RLIMIT_LOCKS, nullptr, &l) < 0)
		return -errno;
	l.rlim_cur = mark;
	return prlimit(pid, RLIMIT_LOCKS, &l, nullptr) < 0 ? -errno : 0;
}
