/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A userfaultfd puts small pages only, and khugepaged joins 100 MB of them in a minute. So we have the kernel join
 * them, a block at a time, where this machine would have given the guest huge pages (MADV_COLLAPSE, Linux 6.1).
 * Promise: the guest's memory grows by a seventh at most, and what it shares with a child stays shared.
 * Must not: touch a file's range, whose missing pages would become zeros; go on while the guest leaves.
 *
 * Joining begins STAY_NS after post-copy's last page, and stops if no huge page is free. Back at home, memory with
 * MADV_HUGEPAGE may get small pages if it is sparse or lies in very many mappings (image/precopy.c).
 */
#include "huge_pages.h"
#include "guest/core/threads.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/pidfd.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "image/pages.h"

#define COLLAPSE 25 /* MADV_COLLAPSE */
#define BLOCK PAGES_HUGE_BYTES
#define STAY_NS NSEC_PER_SEC /* a guest that leaves again sooner gains nothing */
#define TURN_NS (500 * NSEC_PER_USEC) /* its calls wait so long, and for one block more */
#define PAUSES 3 /* as long as the turn */

static struct {
	bool always; /* also where the guest has not asked for them */
	uint64_t at; /* all below was looked at */
} joining;

static bool is_wanted(const struct image_vma *v)
{
	return !v->file && !(v->flags & (VMA_SHARED | VMA_NAMELESS | VMA_NOHUGEPAGE)) && v->prot &&
	       (joining.always || (v->flags & VMA_HUGEPAGE));
}

/* Any other failure is of this block: the guest has changed it, or the kernel holds a page of it. */
static int join_block(struct agent *a, int process, uint64_t at)
{
	struct iovec block = {(void *)(uintptr_t)at, BLOCK};

	if (pages_own(a->guest.pagemap, at) < PAGES_NEARLY_FULL ||
	    syscall(SYS_process_madvise, process, &block, 1, COLLAPSE, 0) >= 0)
		return 0;
	return errno == EINVAL || errno == EAGAIN ? 0 : -errno;
}

/* 1: there is more. */
static int join_next(struct agent *a, int process)
{
	const struct image_maps *maps = &a->b.target;
	size_t i = maps_above(maps->v, maps->n, sizeof(*maps->v), joining.at);
	uint64_t start, end, at, pages;
	int r;

	if (i == maps->n)
		return 0;
	start = roundup(MAX(joining.at, maps->v[i].start), BLOCK);
	end = maps->v[i].end / BLOCK * BLOCK;
	if (start >= end || !is_wanted(&maps->v[i])) {
		joining.at = maps->v[i].end;
		return 1;
	}
	r = pages_next(a->guest.pagemap, start, end, 1, &at, &pages);
	if (r < 0)
		return r;
	joining.at = MAX(at / BLOCK * BLOCK + (pages ? BLOCK : 0), start + BLOCK);
	r = pages ? join_block(a, process, joining.at - BLOCK) : 0;
	return r < 0 ? r : 1;
}

static void on_turn(void *arg)
{
	struct agent *a = arg;
	_cleanup_close_ int process = pidfd_open(main_tracee(a)->pid, 0);
	uint64_t begun = clock_mono_ns(), now;
	int r;

	if (process < 0 || a->state != AGENT_RUNNING || a->precopy.maps.n)
		return;
	do {
		r = join_next(a, process);
		now = clock_mono_ns();
	} while (r > 0 && now < begun + TURN_NS);
	if (r > 0 && !loop_add_timer(a->loop, now + PAUSES * (now - begun), on_turn, a))
		r = -ENOMEM;
	if (r < 0 && r != -ESRCH)
		log_info("some memory of guest %d stays in small pages: %s", a->guest.home_pid, strerror(-r));
}

void huge_pages_begin(struct agent *a)
{
	char mode[64];

	if (file_read_small("/sys/kernel/mm/transparent_hugepage/enabled", mode, sizeof(mode)) <= 0 ||
	    strstr(mode, "[never]"))
		return;
	joining.always = strstr(mode, "[always]");
	joining.at = 0;
	(void)!loop_add_timer(a->loop, clock_mono_ns() + STAY_NS, on_turn, a); /* if not, khugepaged does it */
}
