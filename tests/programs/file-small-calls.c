/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: thousands of small reads and writes in a row give and take each byte once and in order: by several threads
 * on one descriptor, under a timer's signals, and around a fork.
 * Proves: read write lseek
 */
#define BOUNDARIES_BY_HAND
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "promise.h"

#define RECORDS 30000
#define THREADS 3

struct record {
	uint64_t number, filler[9], again;
};

static int in, out;

static bool get(struct record *r)
{
	ssize_t n = read(in, r, sizeof(*r));

	must(n == 0 || (n == sizeof(*r) && r->again == ~r->number));
	return n;
}

static void expect(uint64_t from, uint64_t until)
{
	struct record r;

	for (uint64_t i = from; i < until; i++)
		must(get(&r) && r.number == i);
}

static void make(void)
{
	out = open("first", O_WRONLY | O_CREAT | O_TRUNC, 0600);
	for (uint64_t i = 0; i < RECORDS; i++) {
		const struct record r = {.number = i, .again = ~i};

		must((i / 1000 % 2 ? syscall(SYS_write, out, &r, sizeof(r)) : write(out, &r, sizeof(r))) == sizeof(r));
		if (i % 7000 == 900)
			must(lseek(out, 0, SEEK_END) == (off_t)((i + 1) * sizeof(r)));
	}
	boundary();
	must(close(out) == 0);
}

static void read_alone(void)
{
	int status;
	pid_t pid;

	in = open("first", O_RDONLY);
	expect(0, 1000);
	must(lseek(in, -10 * (off_t)sizeof(struct record), SEEK_CUR) == 990 * sizeof(struct record));
	expect(990, 2000);
	must(close(in) == 0 && read(in, &status, 1) < 0 && errno == EBADF);
	in = open("first", O_RDONLY);
	expect(0, 3000);
	boundary();
	pid = promise_fork();
	if (pid == 0) {
		expect(3000, 3020);
		in = open("first", O_RDONLY);
		expect(0, 3000);
		_exit(0);
	}
	must(waitpid(pid, &status, 0) == pid && status == 0);
	expect(3020, 3040);
	must(close(in) == 0);
}

static void *copy(void *arg)
{
	struct record r;

	while (get(&r))
		must(write(out, &r, sizeof(r)) == sizeof(r));
	return arg;
}

static void copy_together(void)
{
	bool seen[RECORDS] = {0};
	pthread_t t[THREADS];
	struct record r;
	unsigned n = 0;

	in = open("first", O_RDONLY);
	out = open("second", O_WRONLY | O_CREAT | O_TRUNC, 0600);
	for (int i = 0; i < THREADS; i++)
		must(pthread_create(&t[i], nullptr, copy, nullptr) == 0);
	for (int i = 0; i < THREADS; i++)
		must(pthread_join(t[i], nullptr) == 0);
	boundary();
	must(close(in) == 0 && close(out) == 0);
	for (in = open("second", O_RDONLY); get(&r); n++) {
		must(r.number < RECORDS && !seen[r.number]);
		seen[r.number] = true;
	}
	say("%u records", n);
	must(close(in) == 0);
}

static void tick(int sig)
{
	(void)sig;
}

static void round_(void)
{
	const struct sigaction sa = {.sa_handler = tick, .sa_flags = SA_RESTART};
	const struct itimerval often = {{0, 2000}, {0, 2000}}, never = {{0, 0}, {0, 0}};

	boundary();
	must(sigaction(SIGALRM, &sa, nullptr) == 0 && setitimer(ITIMER_REAL, &often, nullptr) == 0);
	make();
	read_alone();
	copy_together();
	must(setitimer(ITIMER_REAL, &never, nullptr) == 0);
	must(unlink("first") == 0 && unlink("second") == 0);
}

int main(void)
{
	return promise_run(round_);
}
