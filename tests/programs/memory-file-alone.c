/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: who opens a file that another process writes by a shared mapping finds all that was written, and what it
 * writes there itself the other one sees; so does the process itself, by a descriptor. Proves: mmap munmap pwrite64
 */
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "promise.h"

#define PAGE 4096L
#define PAGES 8 /* as Java's counters, and the index of SQLite's log */
#define NAME "counters"
#define WHILE 15 /* ms in which it can be moved */

static int ask[2], told[2];

/* Somebody who has nothing in common with the process but the file: for each byte it opens it, and writes if asked. */
static void look_on(void)
{
	unsigned char text[PAGES * PAGE], c;

	while (read(ask[0], &c, 1) == 1) {
		int fd = open(NAME, c ? O_RDWR : O_RDONLY);
		uint64_t sum;

		must(fd >= 0 && read(fd, text, sizeof(text)) == sizeof(text) && (!c || pwrite(fd, &c, 1, 5000) == 1));
		sum = hash(0, text, sizeof(text));
		must(close(fd) == 0 && write(told[1], &sum, sizeof(sum)) == sizeof(sum));
	}
	_exit(0);
}

static uint64_t other_sees(unsigned char c)
{
	uint64_t sum;

	must(write(ask[1], &c, 1) == 1 && read(told[0], &sum, sizeof(sum)) == sizeof(sum));
	return sum;
}

static void write_file(bool keep_open)
{
	int fd = open(NAME, O_CREAT | O_RDWR | O_TRUNC | O_CLOEXEC, 0600), i;
	volatile unsigned char *p;
	unsigned char c;

	must(fd >= 0 && ftruncate(fd, PAGES * PAGE) == 0);
	p = mmap(nullptr, PAGES * PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	must(p != MAP_FAILED && (keep_open || close(fd) == 0));
	for (i = 1; i <= 4; i++) {
		p[i * 1000] = (unsigned char)i;
		p[7 * PAGE] = (unsigned char)(p[7 * PAGE] + i);
		burn_ms(WHILE);
		/* A page that was something is empty again. */
		p[6 * PAGE] = i & 1;
		must(!keep_open || (pread(fd, &c, 1, 7 * PAGE) == 1 && c == p[7 * PAGE]));
	}
	say("there is %d", other_sees(0) == hash(0, (const void *)p, PAGES * PAGE));
	p[1] = 'm';
	burn_ms(WHILE);
	(void)other_sees('w');
	say("written %c, %d", p[5000], other_sees(0) == hash(0, (const void *)p, PAGES * PAGE));
	burn_ms(WHILE);
	if (keep_open) {
		p[2] = 'n';
		must(pwrite(fd, "d", 1, 5001) == 1 && p[5001] == 'd' && close(fd) == 0);
	}
	p[3] = 'o';
	must(munmap((void *)p, PAGES * PAGE) == 0);
	say("then %016llx", (unsigned long long)other_sees(0));
	must(unlink(NAME) == 0);
}

static void round_(void)
{
	int status;
	pid_t pid;

	must(pipe(ask) == 0 && pipe(told) == 0);
	pid = promise_fork();
	if (pid == 0) {
		must(close(ask[1]) == 0);
		look_on();
	}
	write_file(true);
	write_file(false);
	must(close(ask[0]) == 0 && close(ask[1]) == 0 && close(told[0]) == 0 && close(told[1]) == 0);
	must(waitpid(pid, &status, 0) == pid && status == 0);
}

int main(void)
{
	return promise_run(round_);
}
