/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: A guard page ends what runs over it, at every size of the mapping around it, however it was made.
 * Proves: mmap mprotect madvise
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

static sigjmp_buf back;

static void on_segv(int sig)
{
	siglongjmp(back, sig);
}

static const int install = 102, take_away = 103; /* MADV_GUARD_INSTALL, MADV_GUARD_REMOVE: since Linux 6.13 */

static int touch(volatile char *p, char c)
{
	int sig = sigsetjmp(back, 1);

	if (sig == 0)
		*p = c;
	return sig;
}

/* In memory that was written, and in a file's pages that were read or written; with much other memory, and without. */
static void by_advice(int fd, size_t size)
{
	char *p = mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | (fd < 0 ? MAP_ANONYMOUS : 0), fd, 0);
	int status;
	pid_t pid;

	must(p != MAP_FAILED);
	if (fd < 0)
		memset(p, 'x', size);
	must(p[4096] == (fd < 0 ? 'x' : 0) && touch(p + 8192, 'w') == 0);
	if (madvise(p + 4096, 8192, install) < 0) { /* an older kernel, here or at home: nobody may use it */
		must(errno == EINVAL && munmap(p, size) == 0);
		return;
	}
	must(touch(p, 'a') == 0 && touch(p + 4096, 'b') == SIGSEGV && touch(p + 8192, 'c') == SIGSEGV);
	pid = promise_fork();
	if (pid == 0)
		_exit(touch(p + 8192, 'c'));
	must(waitpid(pid, &status, 0) == pid && status == SIGSEGV << 8);
	must(touch(p + 12288, 'd') == 0 && touch(p + 4096, 'b') == SIGSEGV);
	must(madvise(p + 4096, 4096, take_away) == 0 && p[4096] == 0 && touch(p + 8192, 'c') == SIGSEGV);
	must(p[0] == 'a' && p[12288] == 'd' && munmap(p, size) == 0);
}

static void round_(void)
{
	int fd = open("guarded", O_CREAT | O_RDWR | O_TRUNC, 0600);
	volatile size_t at;

	must(signal(SIGSEGV, on_segv) != SIG_ERR);
	for (size_t pages = 1; pages <= 16; pages *= 4) {
		char *p = mmap(nullptr, (pages + 1) * 4096, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

		must(p != MAP_FAILED && mprotect(p + pages * 4096, 4096, PROT_NONE) == 0);
		at = 0;
		if (sigsetjmp(back, 1) == 0)
			for (;; at++)
				((volatile char *)p)[at] = 1;
		say("stopped after %zu", at);
		must(munmap(p, (pages + 1) * 4096) == 0);
	}
	must(fd >= 0 && ftruncate(fd, 16384) == 0);
	fd = read_only(fd);
	by_advice(-1, 16384);
	by_advice(fd, 16384);
	by_advice(-1, 8 << 20);
	must(close(fd) == 0 && unlink("guarded") == 0);
	must(signal(SIGSEGV, SIG_DFL) != SIG_ERR);
}

int main(void)
{
	return promise_run(round_);
}
