/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: The kernel takes nothing from memory that the process may not read, and puts nothing where it may not write.
 * Proves: clock_gettime pwrite64 pread64 newfstatat readlinkat openat
 */
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "promise.h"

#define PAGE 4096L

static void with(const char *name, int fd, int prot)
{
	char *p = mmap(nullptr, PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	must(p != MAP_FAILED);
	memset(p, 'p', PAGE);
	must(mprotect(p, PAGE, prot) == 0);
	say("%s", name);
	say_result("  written from", syscall(SYS_pwrite64, fd, p, PAGE, 0L));
	say_result("  opened by name", syscall(SYS_openat, AT_FDCWD, p, O_RDONLY));
	say_result("  read into", syscall(SYS_pread64, fd, p, 100L, 0L));
	say_result("  time", syscall(SYS_clock_gettime, CLOCK_REALTIME, p));
	say_result("  coarse time", syscall(SYS_clock_gettime, CLOCK_REALTIME_COARSE, p));
	say_result("  status", syscall(SYS_newfstatat, fd, "", p, AT_EMPTY_PATH));
	say_result("  link", syscall(SYS_readlinkat, AT_FDCWD, "/proc/self/exe", p, 5L));
	must(mprotect(p, PAGE, PROT_READ) == 0);
	for (long i = 0; i < PAGE && !(prot & PROT_WRITE); i++)
		must(p[i] == 'p');
	must(munmap(p, PAGE) == 0);
}

/* Deeper than the stack has been, so that it has to grow for what the kernel stores. */
static __attribute__((noinline)) void below(int fd, int depth)
{
	char text[8 * PAGE];

	if (depth > 0)
		below(fd, depth - 1);
	else
		say_result("on a new part of the stack", syscall(SYS_pread64, fd, text, 100L, 0L));
	__asm__ volatile("" : : "r"(text) : "memory");
}

static void round_(void)
{
	static int depth;
	int fd = open("f", O_CREAT | O_RDWR | O_TRUNC, 0600);

	must(fd >= 0 && ftruncate(fd, 2 * PAGE) == 0);
	with("hidden", fd, PROT_NONE);
	with("read only", fd, PROT_READ);
	with("write only", fd, PROT_WRITE);
	with("anything", fd, PROT_READ | PROT_WRITE);
	depth = (depth + 1) % 200;
	below(fd, depth);
	must(close(fd) == 0 && unlink("f") == 0);
}

int main(void)
{
	return promise_run(round_);
}
