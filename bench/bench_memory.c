/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A process with MIB of memory that nothing can compress, of which it rewrites all, or the first BUSY MiB, all the
 * time, and the rest now and then: page after page at random, or in an ORDER: up, down, or by a stride. It samples the
 * monotonic clock about each 50 us and says what its longest standstill was: what a freeze is, as the frozen one sees
 * it. With the ORDER "apart" it goes up, and each page is a mapping of its own, with one behind it that nobody may
 * touch. With "calls" it goes up, and makes a call at each sample that only its home can answer.
 *
 * Each 50 ms it appends a line to standard output: NOW GAP BEGIN, in ns of CLOCK_MONOTONIC: the longest time between
 * two samples since the line before, and where it began. The first line is "ready".
 * It runs until it is killed.
 * Promise: notices when a page comes back from a move with other content, says so, and ends with 3.
 * Must not: otherwise make system calls between two samples but the clock's; use a signal, which would bring a guest
 * home.
 */
#include <inttypes.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include <sys/mman.h>

#define PAGE 4096
#define WORDS (PAGE / sizeof(uint64_t))
#define SAMPLE_NS 50000
#define LINE_NS 50000000
#define LOOKS 10 /* pages of all, with each line */

static uint64_t now_ns(void)
{
	struct timespec t;

	(void)clock_gettime(CLOCK_MONOTONIC, &t);
	return (uint64_t)t.tv_sec * 1000000000U + (uint64_t)t.tv_nsec;
}

static uint64_t next(uint64_t x)
{
	x ^= x << 13;
	x ^= x >> 7;
	return x ^ x << 17;
}

/* The content of a page follows from its number. */
static void fill(uint64_t *page, uint64_t number)
{
	uint64_t x = (number + 1) * 0x9e3779b97f4a7c15U | 1;

	for (size_t i = 0; i < WORDS; i++)
		page[i] = x = next(x);
}

/* Looks at a page and writes it again. */
static void work(uint64_t *page, uint64_t number)
{
	uint64_t x = (number + 1) * 0x9e3779b97f4a7c15U | 1, wrong = 0;

	for (size_t i = 0; i < WORDS; i++) {
		x = next(x);
		wrong |= page[i] ^ x;
		page[i] = x;
	}
	if (wrong) {
		(void)printf("page %" PRIu64 " has changed\n", number);
		(void)fflush(stdout);
		exit(3);
	}
}

#define STRIDE 37 /* pages */

/* By how many pages each step goes on; 0: at random. -1: there is no such order. */
static int64_t step_of(const char *order, uint64_t busy)
{
	if (!strcmp(order, "up") || !strcmp(order, "apart") || !strcmp(order, "calls"))
		return 1;
	return !strcmp(order, "random")   ? 0
	       : !strcmp(order, "down")   ? (int64_t)busy - 1
	       : !strcmp(order, "stride") ? STRIDE
					  : -1;
}

int main(int argc, char **argv)
{
	uint64_t mib = argc >= 2 ? strtoull(argv[1], nullptr, 10) : 0, pages = mib << 8, luck = 1, batch = 64;
	uint64_t busy = argc >= 3 ? strtoull(argv[2], nullptr, 10) << 8 : pages;
	int64_t step = step_of(argc >= 4 ? argv[3] : "random", busy);
	uint64_t before, line, gap = 0, begin = 0, at = 0;
	size_t words = argc >= 4 && !strcmp(argv[3], "apart") ? 2 * WORDS : WORDS; /* from one page to the next */
	bool calls = argc >= 4 && !strcmp(argv[3], "calls");
	uint64_t *memory;

	memory = mib ? mmap(nullptr, pages * words * sizeof(*memory), PROT_READ | PROT_WRITE,
			    MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)
		     : MAP_FAILED;
	if (memory == MAP_FAILED || !busy || busy > pages || step < 0) {
		(void)fprintf(stderr, "usage: bench-memory MIB [BUSY [random|up|down|stride|apart|calls]]\n");
		return 2;
	}
	for (uint64_t i = 0; i < pages; i++) {
		fill(memory + i * words, i);
		if (words > WORDS && mprotect(memory + i * words + WORDS, PAGE, PROT_NONE) < 0) {
			perror("bench-memory: mprotect");
			return 2;
		}
	}
	before = now_ns(); /* how many pages are 50 us, now that they are there */
	for (uint64_t i = 0; i < batch; i++)
		work(memory + i % pages * words, i % pages);
	batch = batch * SAMPLE_NS / (now_ns() - before + 1) + 1;
	(void)printf("ready\n");
	(void)fflush(stdout);
	for (before = line = now_ns();;) {
		uint64_t t;

		for (uint64_t i = 0; i < batch; i++) {
			luck = next(luck);
			at = (step ? at + (uint64_t)step : luck) % busy;
			work(memory + at * words, at);
		}
		if (calls)
			(void)getppid();
		t = now_ns();
		if (t - before > gap) {
			gap = t - before;
			begin = before;
		}
		before = t;
		if (t - line < LINE_NS)
			continue;
		for (int i = 0; i < LOOKS; i++) {
			luck = next(luck);
			work(memory + luck % pages * words, luck % pages);
		}
		(void)printf("%" PRIu64 " %" PRIu64 " %" PRIu64 "\n", t, gap, begin);
		(void)fflush(stdout);
		line = t;
		gap = 0;
	}
}
