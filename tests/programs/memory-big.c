/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: A process with much memory finds each page as it left it, while it writes, frees, replaces, protects and
 * moves parts of it all the time. On its way most of that travels when the process runs. Proves: madvise mmap mprotect
 * mremap munmap
 */
#define BOUNDARIES_BY_HAND
#include <sys/mman.h>

#include "promise.h"

#define PAGE 4096U
#define PAGES 8000U
#define WORDS (PAGE / sizeof(uint64_t))
#define LEAST 300U /* pages of the part that is moved about */
#define MOST 1500U
#define CHANGES 40

static uint64_t (*memory)[WORDS], (*moved)[WORDS];
static uint64_t want[PAGES], want_moved[MOST]; /* the number that a page is full of */
static uint64_t moved_pages = LEAST, luck = 88172645463325252ULL, rounds;

static void fill(uint64_t *page, uint64_t number)
{
	for (size_t i = 0; i < WORDS; i++)
		page[i] = number;
}

static void look(const uint64_t *page, uint64_t number)
{
	uint64_t wrong = 0;

	for (size_t i = 0; i < WORDS; i++)
		wrong |= page[i] ^ number;
	must(!wrong);
}

static void begin(void)
{
	memory = mmap(nullptr, (size_t)PAGES * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	moved = mmap(nullptr, (size_t)LEAST * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	must(memory != MAP_FAILED && moved != MAP_FAILED);
	for (uint64_t i = 0; i < PAGES; i++)
		fill(memory[i], want[i] = i + 1);
}

static void change(void)
{
	uint64_t at = xorshift(&luck) % PAGES, n = 1 + xorshift(&luck) % 50;
	void *p = memory[at];

	n = n < PAGES - at ? n : PAGES - at;
	switch (xorshift(&luck) % 8) {
	case 0:
		must(madvise(p, n * PAGE, MADV_DONTNEED) == 0);
		break;
	case 1:
		must(munmap(p, n * PAGE) == 0);
		must(mmap(p, n * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) == p);
		break;
	case 2:
		must(mprotect(p, n * PAGE, PROT_READ) == 0);
		look(memory[at], want[at]);
		must(mprotect(p, n * PAGE, PROT_READ | PROT_WRITE) == 0);
		return;
	default:
		for (uint64_t i = at; i < at + n; i++)
			fill(memory[i], want[i] = xorshift(&luck) % 4 ? xorshift(&luck) : 0);
		return;
	}
	for (uint64_t i = at; i < at + n; i++)
		want[i] = 0;
}

static void move(void)
{
	uint64_t n = LEAST + xorshift(&luck) % (MOST - LEAST + 1), i = xorshift(&luck) % n;

	moved = mremap(moved, moved_pages * PAGE, n * PAGE, MREMAP_MAYMOVE);
	must(moved != MAP_FAILED);
	for (uint64_t k = n; k < moved_pages; k++)
		want_moved[k] = 0;
	moved_pages = n;
	look(moved[i], want_moved[i]);
	fill(moved[i], want_moved[i] = xorshift(&luck));
}

static void round_(void)
{
	if (!memory)
		begin();
	for (int i = 0; i < CHANGES; i++) {
		uint64_t at = xorshift(&luck) % PAGES;

		change();
		look(memory[at], want[at]);
	}
	move();
	boundary();
	if (rounds++ % 64 == 0) {
		for (uint64_t i = 0; i < PAGES; i++)
			look(memory[i], want[i]);
		for (uint64_t i = 0; i < moved_pages; i++)
			look(moved[i], want_moved[i]);
	}
	say("each page is as it was left");
}

int main(void)
{
	return promise_run(round_);
}
