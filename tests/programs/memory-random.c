/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: Mappings of memory and of a file keep their pages, in whatever order they are made, cut, covered, closed,
 * given back, moved, read into and inherited. Proves: madvise mmap mprotect mremap munmap
 */
#define BOUNDARIES_BY_HAND
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "promise.h"

#define PAGE 4096U
#define LAST (PAGE / sizeof(uint64_t) - 1)
#define MOST 700U /* pages of a mapping, and of the file */
#define STEPS 60
#define RW (PROT_READ | PROT_WRITE)

static struct mapping {
	uint64_t (*at)[LAST + 1]; /* nullptr: there is none */
	size_t pages;
	bool whole; /* the kernel has it as one piece, as mremap() wants */
	bool filed, closed, wiped; /* it began as the file; it is PROT_NONE; a child gets zeros */
	uint64_t want[MOST]; /* the first and the last word of each page */
	uint64_t below[MOST]; /* the same once the page is given back */
} all[24];
static uint64_t luck;
static int file = -1, scratch;

static size_t below(size_t n)
{
	return xorshift(&luck) % n;
}

static uint64_t in_file(size_t page)
{
	return 0xf11e0000 + page;
}

static void look(const struct mapping *m, size_t from, size_t n)
{
	for (size_t i = from; i < from + n; i++)
		must(m->at[i][0] == m->want[i] && m->at[i][LAST] == m->want[i]);
}

/* From `page` of the file on; MOST: zeros. */
static void expect(struct mapping *m, size_t from, size_t n, size_t page)
{
	for (size_t i = 0; i < n; i++)
		m->want[from + i] = m->below[from + i] = page == MOST ? 0 : in_file(page + i);
}

static void *map(void *at, size_t n, size_t page)
{
	int flags = MAP_PRIVATE | (at ? MAP_FIXED : 0) | (below(8) ? 0 : MAP_POPULATE);
	void *p = page == MOST ? mmap(at, n * PAGE, RW, flags | MAP_ANONYMOUS, -1, 0)
			       : mmap(at, n * PAGE, RW, flags, file, (off_t)(page * PAGE));

	must(p != MAP_FAILED);
	return p;
}

static void make(struct mapping *m)
{
	*m = (struct mapping){.pages = 1 + below(below(4) ? MOST : 8), .whole = true, .filed = below(4) == 0};
	m->at = map(nullptr, m->pages, m->filed ? 0 : MOST);
	expect(m, 0, m->pages, m->filed ? 0 : MOST);
}

/* The old place may stay, emptied. */
static void remap(struct mapping *m)
{
	size_t n = 1 + below(MOST);
	int flags = MREMAP_MAYMOVE | (below(2) ? MREMAP_FIXED : 0);
	void *old = m->at, *to;

	if (!m->filed && below(4) == 0) {
		flags |= MREMAP_DONTUNMAP;
		n = m->pages;
	}
	to = flags & MREMAP_FIXED ? map(nullptr, n, MOST) : nullptr;
	m->at = mremap(old, m->pages * PAGE, n * PAGE, flags, to);
	must(m->at != MAP_FAILED);
	if (flags & MREMAP_DONTUNMAP)
		must(!*(uint64_t *)old && munmap(old, n * PAGE) == 0);
	if (n > m->pages)
		expect(m, m->pages, n - m->pages, m->filed ? m->pages : MOST);
	m->pages = n;
}

static void in_child(void)
{
	pid_t child = promise_fork();
	int status;

	for (struct mapping *m = all; child == 0 && m < all + sizeof(all) / sizeof(all[0]); m++) {
		if (m->at && m->wiped)
			expect(m, 0, m->pages, MOST);
		if (m->at && !m->closed)
			look(m, below(m->pages), 1);
	}
	if (child == 0)
		_exit(0);
	must(child > 0 && waitpid(child, &status, 0) == child && status == 0);
}

/* The kernel reads and writes the pages. */
static void by_calls(struct mapping *m, size_t from, size_t n)
{
	size_t page = below(MOST - n + 1);
	uint64_t word;

	must(pwrite(scratch, m->at[from], n * PAGE, 0) == (ssize_t)(n * PAGE));
	must(pread(scratch, &word, sizeof(word), (off_t)((n - 1) * PAGE)) == sizeof(word));
	must(word == m->want[from + n - 1]);
	must(pread(file, m->at[from], n * PAGE, (off_t)(page * PAGE)) == (ssize_t)(n * PAGE));
	for (size_t i = 0; i < n; i++)
		m->want[from + i] = in_file(page + i);
}

/* Calls that may sleep, with what they read and write in the midst of a page. */
static void by_waits(uint64_t *page)
{
	struct pollfd *p = (struct pollfd *)(page + 1);
	struct timespec *t = (struct timespec *)(page + 2);

	*p = (struct pollfd){.fd = file, .events = POLLIN};
	*t = (struct timespec){0};
	must(poll(p, 1, 1000) == 1 && p->revents == POLLIN && nanosleep(t, t) == 0);
}

static void change(struct mapping *m)
{
	size_t from = below(m->pages), n = 1 + below(m->pages - from), page = below(2) ? MOST : below(MOST - n + 1);

	switch (below(24)) {
	case 0:
		must(munmap(m->at, m->pages * PAGE) == 0);
		m->at = nullptr;
		return;
	case 1:
		must(munmap(m->at[from], (m->pages - from) * PAGE) == 0);
		m->pages = from;
		m->at = from ? m->at : nullptr;
		return;
	case 2:
	case 3:
		must(madvise(m->at[from], n * PAGE, MADV_DONTNEED) == 0);
		memcpy(&m->want[from], &m->below[from], n * sizeof(uint64_t));
		return;
	case 4:
		if (m->wiped)
			return;
		(void)map(m->at[from], n, page);
		expect(m, from, n, page);
		m->whole = false;
		return;
	case 5:
		must(mprotect(m->at, m->pages * PAGE, PROT_NONE) == 0);
		m->closed = true;
		return;
	case 6:
		must(mprotect(m->at[from], n * PAGE, PROT_READ) == 0);
		look(m, from, n);
		must(mprotect(m->at[from], n * PAGE, RW) == 0);
		m->whole = false; /* if it moves meanwhile: docs/differences.md */
		return;
	case 7:
	case 8:
		if (m->whole && (!m->filed || below(30) == 0)) /* a host may leave that to home */
			remap(m);
		return;
	case 9:
		by_calls(m, from, n < 20 ? n : 20);
		return;
	case 10:
		if (!m->whole || m->filed)
			return;
		m->wiped = !m->wiped;
		must(madvise(m->at, m->pages * PAGE, m->wiped ? MADV_WIPEONFORK : MADV_KEEPONFORK) == 0);
		return;
	case 11:
		by_waits(m->at[from]);
		return;
	default:
		look(m, from, below(2) ? n : 1);
		for (size_t i = from, every = 1 + below(3); i < from + n; i += every)
			m->at[i][0] = m->at[i][LAST] = m->want[i] = below(4) ? xorshift(&luck) : 0;
	}
}

static void begin(void)
{
	uint64_t page[LAST + 1] = {0};
	int fd = open("file", O_WRONLY | O_CREAT | O_TRUNC, 0600);

	luck = now_ns() | 1;
	for (size_t i = 0; i < MOST; i++) {
		page[0] = page[LAST] = in_file(i);
		must(write(fd, page, PAGE) == PAGE);
	}
	must(close(fd) == 0);
	file = open("file", O_RDONLY);
	scratch = open(".", O_RDWR | O_TMPFILE, 0600);
	must(file >= 0 && scratch >= 0 && unlink("file") == 0);
}

static void round_(void)
{
	if (file < 0)
		begin();
	for (int i = 0; i < STEPS; i++) {
		struct mapping *m = &all[below(sizeof(all) / sizeof(all[0]))];

		if (!m->at)
			make(m);
		else if (!m->closed)
			change(m);
		else if (below(4) == 0)
			must(!(m->closed = mprotect(m->at, m->pages * PAGE, RW) != 0));
	}
	if (below(20) == 0)
		in_child();
	boundary();
	say("each page is as it was left");
}

int main(void)
{
	return promise_run(round_);
}
