/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: Pages that are guarded by advice can be touched by neither the process nor its child until the guard is
 * taken away; what lies beside them stays as it was.
 * Proves: madvise clone
 */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "promise.h"

/* MADV_GUARD_INSTALL and MADV_GUARD_REMOVE. The C library guards the stacks of threads so, from glibc 2.42 on; a kernel
 * before 6.13 says that it cannot. */
#define INSTALL 102
#define REMOVE 103
#define PAGE ((size_t)4096)
#define PAGES ((size_t)1536) /* 6 MiB: most of that comes later to a host */

static char *big, *small, *file;
static sigjmp_buf back;
static volatile long touched;

static void on_segv(int sig, siginfo_t *info, void *context)
{
	(void)sig;
	(void)context;
	touched = (char *)info->si_addr - big;
	siglongjmp(back, info->si_code);
}

/* The code of the signal; 0: it can be read. */
static int touch(const char *p)
{
	int code = sigsetjmp(back, 1);

	return code ? code : (*(volatile const char *)p, 0);
}

static void begin(void)
{
	struct sigaction sa = {.sa_sigaction = on_segv, .sa_flags = SA_SIGINFO};

	must(sigaction(SIGSEGV, &sa, nullptr) == 0);
	big = mmap(nullptr, PAGES * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	small = mmap(nullptr, 4 * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	must(big != MAP_FAILED && small != MAP_FAILED);
	for (size_t i = 0; i < PAGES; i++)
		memset(big + i * PAGE, (int)(i % 251) + 1, PAGE);
	memset(small, 9, 4 * PAGE);
}

/* Linux 6.15 and newer guard pages of files, too. */
static void look_at_file(void)
{
	static bool guarded;
	int fd;

	if (!file) {
		fd = open("/proc/self/exe", O_RDONLY);
		must(fd >= 0);
		file = mmap(nullptr, 2 * PAGE, PROT_READ, MAP_PRIVATE, fd, 0);
		must(file != MAP_FAILED && close(fd) == 0);
	}
	if (guarded)
		must(madvise(file, PAGE, REMOVE) == 0);
	say("of a file: %d", touch(file));
	guarded = madvise(file, PAGE, INSTALL) == 0;
	say("its guard: %d, %d", guarded, touch(file));
}

static void look(const char *who)
{
	uint64_t h = 0;
	int first = touch(big), middle = touch(big + 700 * PAGE + 5), alone = touch(small + PAGE);

	say("%s: guards say %d, %d at %ld, %d", who, first, middle, touched - (small + PAGE - big), alone);
	for (size_t i = 1; i < PAGES; i++) {
		if (i < 700 || i >= 703)
			h = hash(h, big + i * PAGE, 64);
	}
	say("%s: the others %016lx", who, (unsigned long)h);
}

static void round_(void)
{
	int status;
	pid_t child;

	if (!big)
		begin();
	errno = 0;
	if (madvise(big, PAGE, INSTALL) < 0) {
		say("no guards here: %s", strerror(errno));
		return;
	}
	must(madvise(big + 700 * PAGE, 3 * PAGE, INSTALL) == 0 && madvise(small + PAGE, PAGE, INSTALL) == 0);
	look("made");
	burn_ms(20);
	look("later");
	look_at_file();
	child = promise_fork();
	if (child == 0)
		_exit(touch(big) * 16 + touch(big + 702 * PAGE) * 4 + touch(big + 703 * PAGE));
	must(child > 0 && waitpid(child, &status, 0) == child && WIFEXITED(status));
	say("in a child: %#x", WEXITSTATUS(status));
	must(madvise(big + 700 * PAGE, 3 * PAGE, REMOVE) == 0);
	say("without it: %d, %d, %d", touch(big + 700 * PAGE), big[701 * PAGE], big[703 * PAGE]);
}

int main(void)
{
	return promise_run(round_);
}
