/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A read or write of the stub has done only a part, as when this node's disk or memory gives out in the midst of it.
 * Promise: a count that this node has surely caused is taken back, where that is safe. Must not: take back a position
 * that another thread may have moved since, or bytes that were appended.
 *
 * The call counts as not begun, and the file goes home. Home makes it anew, and writes the same bytes in the same
 * place.
 *
 * The guest still gets the short count if the write appends; if the process has threads and the call uses the file's
 * position or reads a network file system; if the read began in the middle of a page; or if the file has changed within
 * GROWN_NS.
 */
#include "direct_table.h"
#include "guest/memory/access.h"

#include <fcntl.h>
#include <limits.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/clock.h"

#define GROWN_NS (50 * NSEC_PER_MSEC) /* a file that has changed so lately may have ended there during the call */
#define CALL_MOST 0x7ffff000 /* MAX_RW_COUNT */

/* 0: not known. */
static uint64_t bytes_asked(struct agent *a, bool vector, const uint64_t args[6])
{
	struct iovec parts[IOV_MAX];
	uint64_t sum = 0;

	if (!vector)
		return args[2];
	if (args[2] > ARRAY_SIZE(parts) || agent_mem_read(&a->guest, args[1], parts, args[2] * sizeof(*parts)) < 0)
		return 0;
	for (size_t i = 0; i < args[2]; i++)
		sum += parts[i].iov_len;
	return sum;
}

/* A network file system may wait with the size for another thread, which waits for a page. */
static bool may_be_end(const struct agent *a, const struct direct_file *f, off_t at)
{
	bool others_write = f->kind != DIRECT_TEMPORARY || a->guest.threads_n > 1;
	struct stat st;

	if (a->guest.threads_n > 1 && f->kind != DIRECT_TEMPORARY && f->kind != DIRECT_LOCAL)
		return true;
	if (fstat(f->own, &st) < 0)
		return false;
	return at >= st.st_size ||
	       (others_write &&
		(uint64_t)st.st_ctim.tv_sec * NSEC_PER_SEC + (uint64_t)st.st_ctim.tv_nsec + GROWN_NS > clock_real_ns());
}

bool loans_take_back_short(struct agent *a, unsigned nr, const uint64_t args[6], uint64_t done)
{
	const struct sysc_transfer t = sysc_transfer(nr);
	struct direct_file *f = direct_by_number(a, (int)args[0]);

	if (!f || !(t.reads || t.writes) || !done || done >= CALL_MOST || done >= bytes_asked(a, t.vector, args))
		return false;
	if ((!t.at && a->guest.threads_n > 1) || (t.writes && (f->flags & O_APPEND)))
		return false;
	if (t.reads && may_be_end(a, f, t.at ? (off_t)(args[3] + done) : lseek(f->own, 0, SEEK_CUR)))
		return false;
	if (!t.at && lseek(f->own, -(off_t)done, SEEK_CUR) < 0)
		return false;
	direct_make_due(a, f);
	return true;
}
