/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: A child finds a page wiped exactly if that was the last advice, also if it was given in the midst of a move
 * and left all mappings as they were. Proves: madvise
 */
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "promise.h"

#define PAGE 4096
#define PAGES 8

static char *all; /* every other page has no access, so that advice neither splits nor joins mappings */
static bool wiped[PAGES];
static uint64_t luck = 1;

static char *page(size_t i)
{
	return all + (2 * i + 1) * PAGE;
}

static void begin(void)
{
	all = mmap(nullptr, (2 * PAGES + 1) * PAGE, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	must(all != MAP_FAILED);
	for (size_t i = 0; i < PAGES; i++) {
		must(mprotect(page(i), PAGE, PROT_READ | PROT_WRITE) == 0);
		*page(i) = 1;
	}
}

static void round_(void)
{
	size_t changed = xorshift(&luck) % PAGES;
	pid_t child;
	int status;

	if (!all)
		begin();
	wiped[changed] = !wiped[changed];
	must(madvise(page(changed), PAGE, wiped[changed] ? MADV_WIPEONFORK : MADV_KEEPONFORK) == 0);
	burn_ms(2);
	child = promise_fork();
	for (size_t i = 0; child == 0 && i < PAGES; i++)
		must(*page(i) == !wiped[i]);
	if (child == 0)
		_exit(0);
	must(child > 0 && waitpid(child, &status, 0) == child && status == 0);
	say("the child has the pages that it should have");
}

int main(void)
{
	return promise_run(round_);
}
