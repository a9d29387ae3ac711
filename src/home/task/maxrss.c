/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Home's kernel counts only what the deputy has in memory, which is next to nothing. It can be told otherwise by
 * nothing but pages: so for a moment the deputy gets as many as the guest had. All of them are the same few, mapped
 * again and again; a page counts each time (mm/memory.c, mm/rmap.c), and the highest sum is kept when they are gone
 * (update_hiwater_rss()). Where the kernel can join small pages (MADV_COLLAPSE, Linux 6.1), 10 GB take 50 ms, else 400.
 * That is done when the process ends by itself, and while it grows, for a signal may end it at any time.
 * Must not: take memory worth mentioning, or fail a call for it.
 */
#include "maxrss.h"
#include "home/core/deputy.h"
#include "home/signal/stop.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include "base/file.h"

#define HUGE ((uint64_t)2 << 20)
#define PARTS 256 /* about so many times are the pages mapped: each takes 8 us */
#define LITTLE ((uint64_t)64 << 20) /* up to here small pages are quicker than to make one huge one */
#define CALL_PAGES 16 /* so many pages are made in the time of an injected call */
#define UNCOUNTED ((uint64_t)2 << 20) /* less is not worth it */
#define WHILE_IT_GROWS 4 /* it is counted anew when home's kernel lacks this part of it */
#define WHEN_IT_RESTS 64
#define COLLAPSE 25 /* MADV_COLLAPSE */

struct maxrss {
	uint64_t peak; /* of its memory on hosts */
	enum {
		PEAK_COUNTED, /* home's kernel knows it, or nearly */
		PEAK_GROWS, /* it has since the last LINK_PONG */
		PEAK_RESTS, /* it had before that, by too little to be counted while it grows */
		PEAK_DUE, /* it is counted as soon as a deputy is free */
	} state;
	bool left; /* that may have been on another host than the present one, and is not counted yet */
};

struct maxrss *maxrss_new(void)
{
	return calloc(1, sizeof(struct maxrss));
}

void maxrss_forget(struct shepherd *s)
{
	*s->maxrss = (struct maxrss){0};
}

void maxrss_moved_on(struct shepherd *s)
{
	s->maxrss->left = true;
}

bool maxrss_host_lacks(const struct shepherd *s)
{
	return s->maxrss->left;
}

int maxrss_told(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_guest_peak m;
	int r = wire_guest_peak_decode(&m, body, n);

	if (r < 0 || m.bytes <= s->maxrss->peak)
		return r;
	s->maxrss->peak = m.bytes;
	s->maxrss->state = PEAK_GROWS;
	return 0;
}

static uint64_t status_bytes(pid_t pid, const char *field)
{
	char text[32];

	return proc_read_status(pid, field, text, sizeof(text)) < 0 ? 0 : strtoull(text, nullptr, 10) << 10;
}

static uint64_t round_up(uint64_t bytes)
{
	return (bytes + HUGE - 1) & ~(HUGE - 1);
}

/* The same part, `at`, over and over, up to `end`. */
static int repeat_mapping(struct tracee *t, uint64_t at, uint64_t part, uint64_t end)
{
	int64_t v = 0;
	int r = 0;

	for (uint64_t to = at + part; r == 0 && v >= 0 && to + part <= end; to += part)
		r = tracee_syscall(t, &v, SYS_mremap, at, 0, part, MREMAP_MAYMOVE | MREMAP_FIXED, to, 0);
	return r;
}

/* Nearly each child that ends or executes a program comes here. The part is as big as makes its pages cost what its
 * repetitions do. */
static int map_little_ballast(struct tracee *t, uint64_t bytes)
{
	uint64_t pages = (bytes + IMAGE_PAGE - 1) / IMAGE_PAGE, part = CALL_PAGES, size;
	int64_t at, v;
	int r;

	while (part * part < pages * CALL_PAGES)
		part += CALL_PAGES;
	size = (pages + part - 1) / part * part * IMAGE_PAGE;
	r = tracee_syscall(t, &at, SYS_mmap, 0, size, PROT_READ, MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, ~0ULL, 0);
	if (r < 0 || at < 0)
		return r;
	r = repeat_mapping(t, (uint64_t)at, part * IMAGE_PAGE, (uint64_t)at + size);
	if (r == 0)
		r = tracee_syscall(t, &v, SYS_madvise, (uint64_t)at, pages * IMAGE_PAGE, MADV_POPULATE_READ, 0, 0, 0);
	if (r == 0) /* Linux 6.1 counts a thread's last 4 MB only once it unmaps a page: sync_mm_rss() */
		r = tracee_syscall(t, &v, SYS_madvise, (uint64_t)at, IMAGE_PAGE, MADV_DONTNEED, 0, 0, 0);
	return r < 0 ? r : tracee_syscall(t, &v, SYS_munmap, (uint64_t)at, size, 0, 0, 0, 0);
}

static int map_ballast(struct tracee *t, uint64_t bytes)
{
	uint64_t part = round_up(bytes / PARTS + 1), size = (bytes + part - 1) / part * part, at;
	int64_t room, v;
	int r = tracee_syscall(t, &room, SYS_mmap, 0, size + HUGE, PROT_NONE,
			       MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, ~0ULL, 0);

	if (r < 0 || room < 0)
		return r;
	at = round_up((uint64_t)room);
	r = tracee_syscall(t, &v, SYS_mmap, at, part, PROT_READ | PROT_WRITE,
			   MAP_SHARED | MAP_ANONYMOUS | MAP_FIXED | MAP_POPULATE, ~0ULL, 0);
	if (r == 0 && v >= 0) {
		r = tracee_syscall(t, &v, SYS_madvise, at, part, COLLAPSE, 0, 0, 0);
		if (r == 0)
			r = repeat_mapping(t, at, part, at + size);
		if (r == 0)
			r = tracee_syscall(t, &v, SYS_madvise, at, round_up(bytes), MADV_POPULATE_READ, 0, 0, 0);
	}
	return r < 0 ? r : tracee_syscall(t, &v, SYS_munmap, (uint64_t)room, size + HUGE, 0, 0, 0, 0);
}

int maxrss_raise(struct tracee *t, uint64_t peak)
{
	uint64_t has;
	int r;

	if (peak <= UNCOUNTED || peak - UNCOUNTED <= status_bytes(t->pid, "VmHWM"))
		return 0;
	has = status_bytes(t->pid, "VmRSS");
	if (has >= peak)
		return 0;
	r = tracee_mask_all(t);
	return r < 0 ? r : (peak - has <= LITTLE ? map_little_ballast : map_ballast)(t, peak - has);
}

int maxrss_count(struct deputy *d)
{
	int r = maxrss_raise(&d->t, d->s->maxrss->peak);

	d->s->maxrss->left = false;
	d->s->maxrss->state = PEAK_COUNTED;
	if (d->t.stop == TRACEE_ENDED)
		return process_ended(d->s);
	return r;
}

static bool lacks(const struct shepherd *s, unsigned part)
{
	return s->maxrss->peak > status_bytes(s->pid, "VmHWM") + UNCOUNTED + s->maxrss->peak / part;
}

void maxrss_look(struct shepherd *s)
{
	if (s->maxrss->state == PEAK_GROWS)
		s->maxrss->state = lacks(s, WHILE_IT_GROWS) ? PEAK_DUE : PEAK_RESTS;
	else if (s->maxrss->state == PEAK_RESTS)
		s->maxrss->state = lacks(s, WHEN_IT_RESTS) ? PEAK_DUE : PEAK_COUNTED;
}

int maxrss_count_soon(struct shepherd *s)
{
	struct deputy *d;
	int r;

	if (s->maxrss->state != PEAK_DUE || shepherd_moves(s))
		return 0;
	d = deputy_borrow(s, &r);
	if (d)
		r = maxrss_count(d);
	return r < 0 || !d ? r : deputy_give_back(d);
}
