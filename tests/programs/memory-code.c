/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: Code that was written into memory runs, is changed, and runs anew, on whatever node it was written.
 * Proves: mprotect mmap
 */
#include <string.h>
#include <sys/mman.h>

#include "code.h"
#include "promise.h"

static void round_(void)
{
	unsigned char *p;
	int (*f)(void), sum = 0;

	p = mmap(nullptr, 4096, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	must(p != MAP_FAILED);
	memcpy(&f, &p, sizeof(f));
	for (int i = 0; i < 6; i++) {
		must(mprotect(p, 4096, PROT_READ | PROT_WRITE) == 0);
		write_function(p, (unsigned char)(i * 10 + 1));
		must(mprotect(p, 4096, PROT_READ | PROT_EXEC) == 0);
		sum += f();
	}
	must(munmap(p, 4096) == 0);
	say("%d", sum);
}

int main(void)
{
	return promise_run(round_);
}
