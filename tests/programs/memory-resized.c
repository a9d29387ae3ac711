/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: each of several large mappings can be resized as a whole and keeps its pages, while they take each other's
 * places. Proves: madvise mmap mprotect mremap munmap
 */
#define BOUNDARIES_BY_HAND
#include <string.h>
#include <sys/mman.h>

#include "promise.h"

#define PAGE 4096U
#define MAPPINGS 4
#define LEAST 300U /* pages; fewer would travel in the image */
#define MOST 1500U
#define CHANGES 20

static struct mapping {
	uint8_t (*at)[PAGE];
	uint64_t pages;
	uint8_t want[MOST]; /* the first byte of each page */
} all[MAPPINGS];
static uint64_t luck = 88172645463325252ULL;

static void write_from(struct mapping *m, uint64_t page)
{
	for (; page < m->pages; page++)
		m->at[page][0] = m->want[page] = (uint8_t)xorshift(&luck);
}

static void replace(struct mapping *m, uint64_t pages)
{
	must(!m->at || munmap(m->at, m->pages * PAGE) == 0);
	m->at = mmap(nullptr, pages * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	must(m->at != MAP_FAILED);
	m->pages = pages;
	write_from(m, 0);
}

static void resize(struct mapping *m, uint64_t pages)
{
	m->at = mremap(m->at, m->pages * PAGE, pages * PAGE, MREMAP_MAYMOVE);
	must(m->at != MAP_FAILED);
	if (pages > m->pages)
		memset(m->want + m->pages, 0, pages - m->pages);
	m->pages = pages;
}

static void look(const struct mapping *m)
{
	for (uint64_t page = 0; page < m->pages; page++)
		must(m->at[page][0] == m->want[page]);
}

static void change(struct mapping *m)
{
	uint64_t pages = LEAST + xorshift(&luck) % (MOST - LEAST + 1);

	switch (m->at ? xorshift(&luck) % 6 : 0) {
	case 0:
		replace(m, pages);
		break;
	case 1:
		must(mprotect(m->at, m->pages * PAGE, PROT_READ) == 0);
		look(m);
		must(mprotect(m->at, m->pages * PAGE, PROT_READ | PROT_WRITE) == 0);
		break;
	case 2:
		must(madvise(m->at, m->pages * PAGE, pages & 1 ? MADV_DONTDUMP : MADV_DODUMP) == 0);
		break;
	case 3:
		write_from(m, pages % m->pages);
		break;
	default:
		resize(m, pages);
	}
	look(m);
}

static void round_(void)
{
	for (int i = 0; i < CHANGES; i++)
		change(&all[xorshift(&luck) % MAPPINGS]);
	boundary();
	say("each mapping is whole");
}

int main(void)
{
	return promise_run(round_);
}
