/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: Children of vforks of several threads go on in the memory of their maker when that is killed. Each has the
 * pages of a file that was mapped just before its birth.
 * Proves: vfork kill
 */
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define BOUNDARIES_BY_HAND /* no process moves while a child has its memory */
#include "promise.h"

#define CHILDREN 3
#define PAGES 16
#define APART (256L << 10) /* so that each needs a fault of its own */

static int file, born[2], go[2];

/* The child ends with the sum. */
static void *lend(void *arg)
{
	const volatile char *m = mmap(nullptr, PAGES * APART, PROT_READ, MAP_PRIVATE, file, 0);
	pid_t maker = getpid();
	char sum = 0;

	must(m != MAP_FAILED);
	if (vfork() == 0) {
		must(write(born[1], "", 1) == 1 && read(go[0], &sum, 1) == 1);
		while (getppid() == maker)
			continue;
		for (long i = PAGES; i-- > 0;)
			sum += m[i * APART];
		_exit(sum);
	}
	return arg;
}

static void maker(void)
{
	const char zeros[CHILDREN] = {0};
	pthread_t t;
	char byte;

	must(pipe(born) == 0 && pipe(go) == 0);
	for (int i = 0; i < CHILDREN; i++)
		must(pthread_create(&t, nullptr, lend, nullptr) == 0 && read(born[0], &byte, 1) == 1);
	must(write(go[1], zeros, CHILDREN) == CHILDREN);
	(void)kill(getpid(), SIGKILL);
}

static void round_(void)
{
	int status;
	pid_t pid;

	boundary();
	file = open("pages", O_RDWR | O_CREAT | O_TRUNC, 0600);
	for (char i = 0; i < PAGES; i++)
		must(pwrite(file, &i, 1, i * APART) == 1);
	file = read_only(file);
	must(prctl(PR_SET_CHILD_SUBREAPER, 1) == 0);
	pid = promise_fork();
	if (pid == 0)
		maker();
	must(waitpid(pid, &status, 0) == pid && WIFSIGNALED(status));
	for (int i = 0; i < CHILDREN; i++) {
		must(wait(&status) > 0);
		say("a child ended with status %#x", status);
	}
	must(prctl(PR_SET_CHILD_SUBREAPER, 0) == 0 && close(file) == 0 && unlink("pages") == 0);
}

int main(void)
{
	return promise_run(round_);
}
