/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: shared memory without a file keeps what is in it, whatever its protection and whatever is taken out of it,
 * and a child has it in common. What is mapped twice is the same memory.
 * Proves: mmap mprotect madvise munmap mremap clone memfd_create
 */
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "code.h"
#include "promise.h"

#define PAGE 4096L
#define PAGES 40

static unsigned char *map(void)
{
	unsigned char *p = mmap(nullptr, PAGES * PAGE, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	must(p != MAP_FAILED);
	for (long i = 0; i < PAGES; i += 3)
		p[i * PAGE + i] = (unsigned char)(i + 1);
	return p;
}

/* Each page says which one it is, or is empty. */
static void change(unsigned char *p)
{
	memset(p + 3 * PAGE, 0, PAGE);
	must(madvise(p + 6 * PAGE, 2 * PAGE, MADV_REMOVE) == 0 && madvise(p + 9 * PAGE, PAGE, MADV_DONTNEED) == 0);
	must(mprotect(p + 9 * PAGE, 3 * PAGE, PROT_READ) == 0 && mprotect(p + 15 * PAGE, 2 * PAGE, PROT_NONE) == 0);
	burn_ms(2);
	say("changed %016llx", (unsigned long long)hash(0, p, 15 * PAGE));
	must(mprotect(p + 15 * PAGE, 2 * PAGE, PROT_READ | PROT_WRITE) == 0);
	p[16 * PAGE] = 'w';
	/* Private memory in the midst of it. */
	must(munmap(p + 20 * PAGE, 4 * PAGE) == 0);
	must(mmap(p + 20 * PAGE, 4 * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) ==
	     p + 20 * PAGE);
	p[21 * PAGE] = 'm';
	burn_ms(2);
	say("covered %016llx", (unsigned long long)hash(0, p, PAGES * PAGE));
}

static void share(unsigned char *p)
{
	static unsigned char copy[PAGES * PAGE];
	int status;
	pid_t pid = promise_fork();

	if (pid == 0) {
		p[0] = 'c';
		p[21 * PAGE] = 'c'; /* its own */
		while (((volatile unsigned char *)p)[1] != 'p')
			must(usleep(500) == 0);
		_exit(p[3 * PAGE] + p[12 * PAGE + 12]);
	}
	while (((volatile unsigned char *)p)[0] != 'c')
		must(usleep(500) == 0);
	p[1] = 'p';
	must(waitpid(pid, &status, 0) == pid);
	memcpy(copy, p, sizeof(copy)); /* the memory may have stayed at home, and each byte by itself would be a trip */
	say("child %#x, then %016llx", status, (unsigned long long)hash(0, copy, sizeof(copy)));
}

/* Code is written in one place and runs in another, as compilers at run time do it where no memory may be both. */
static int run(unsigned char *written, unsigned char *runs, unsigned char value)
{
	int (*f)(void);

	write_function(written, value);
	memcpy(&f, &runs, sizeof(runs));
	return f();
}

static void compile(void)
{
	int fd = memfd_create("code", MFD_CLOEXEC), status;
	unsigned char *written, *runs;
	pid_t pid;

	must(fd >= 0 && ftruncate(fd, PAGES * PAGE) == 0);
	written = mmap(nullptr, PAGES * PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	runs = mmap(nullptr, (PAGES - 2) * PAGE, PROT_READ | PROT_EXEC, MAP_SHARED, fd, 2 * PAGE);
	must(written != MAP_FAILED && runs != MAP_FAILED && close(fd) == 0);
	must(run(written + 2 * PAGE, runs, 1) == 1 && run(written + 9 * PAGE, runs + 7 * PAGE, 2) == 2);
	written[0] = 'w';
	burn_ms(2);
	say("code %d %d", run(written + 2 * PAGE, runs, 3), run(written + 5 * PAGE, runs + 3 * PAGE, 4));
	say("as it was %d %c", runs[7 * PAGE + 1], written[0]);
	must(munmap(runs + 20 * PAGE, PAGE) == 0);
	burn_ms(2);
	pid = promise_fork();
	if (pid == 0)
		_exit(run(written + 2 * PAGE, runs, 5));
	must(waitpid(pid, &status, 0) == pid);
	say("child %#x, then %d", status, runs[1]);
	must(munmap(written, PAGES * PAGE) == 0 && munmap(runs, (PAGES - 2) * PAGE) == 0);
}

static void round_(void)
{
	unsigned char *p = map(), *twice;

	burn_ms(2);
	say("written %016llx", (unsigned long long)hash(0, p, PAGES * PAGE));
	change(p);
	share(p);
	/* The same pages in a second place. */
	twice = mremap(p, 0, 2 * PAGE, MREMAP_MAYMOVE);
	must(twice != MAP_FAILED);
	twice[PAGE] = 't';
	burn_ms(2);
	p[0] = 'o';
	say("twice %c%c%c%c", p[0], twice[0], p[PAGE], twice[PAGE]);
	must(munmap(twice, 2 * PAGE) == 0 && munmap(p, PAGES * PAGE) == 0);
	compile();
}

int main(void)
{
	return promise_run(round_);
}
