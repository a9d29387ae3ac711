/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: who only reads a file, or memory by name, through a shared mapping sees what others write there.
 * Proves: mmap openat pwrite64
 */
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "promise.h"

#define PAGE 4096L

/* The reader has mapped the file before or after somebody has it open for writing. */
static void read_news(const char *what, const char *name, bool open_before)
{
	int fd = open(name, O_CREAT | O_RDWR | O_TRUNC, 0600), ready[2], status;
	volatile char *p;
	pid_t pid;
	char c;

	must(fd >= 0 && ftruncate(fd, PAGE) == 0 && pipe(ready) == 0);
	if (!open_before)
		must(close(fd) == 0);
	pid = promise_fork();
	if (pid == 0) {
		if (open_before)
			must(close(fd) == 0);
		fd = open(name, O_RDONLY);
		p = mmap(nullptr, PAGE, PROT_READ, MAP_SHARED, fd, 0);
		must(fd >= 0 && p != MAP_FAILED && p[10] == 0 && write(ready[1], "r", 1) == 1);
		while (p[10] == 0)
			must(usleep(500) == 0);
		_exit(p[10]);
	}
	must(read(ready[0], &c, 1) == 1 && usleep(20000) == 0);
	if (!open_before)
		fd = open(name, O_RDWR);
	must(fd >= 0 && pwrite(fd, "n", 1, 10) == 1 && waitpid(pid, &status, 0) == pid);
	say("%s: %c", what, WEXITSTATUS(status));
	must(close(fd) == 0 && close(ready[0]) == 0 && close(ready[1]) == 0 && unlink(name) == 0);
}

static void round_(void)
{
	char name[60];

	(void)snprintf(name, sizeof(name), "/dev/shm/godwit-news-%d", (int)getpid());
	read_news("a file", "news", true);
	read_news("a file that is opened later", "news", false);
	read_news("memory", name, true);
	read_news("memory that is opened later", name, false);
}

int main(void)
{
	return promise_run(round_);
}
