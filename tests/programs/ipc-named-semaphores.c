/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: A named semaphore counts exactly, keeps processes and threads apart, and its waits end by a post, a time
 * limit or a signal. One that is closed leaves its address to other memory.
 * Proves: futex
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "promise.h"

#define TURNS 20
#define CHILDREN 2

static sem_t *lock, *count;
static volatile sig_atomic_t ticks;

static sem_t *make(unsigned value)
{
	char name[40];
	sem_t *s;

	(void)snprintf(name, sizeof(name), "/promise-%d", getpid());
	s = sem_open(name, O_CREAT | O_EXCL, 0600, value);
	must(s != SEM_FAILED && sem_unlink(name) == 0);
	return s;
}

static int value_of(sem_t *s)
{
	int v = -1;

	must(sem_getvalue(s, &v) == 0);
	return v;
}

static struct timespec in_ms(clockid_t clock, long ms)
{
	struct timespec t;

	must(clock_gettime(clock, &t) == 0);
	t.tv_nsec += ms * 1000000;
	return (struct timespec){t.tv_sec + t.tv_nsec / 1000000000, t.tv_nsec % 1000000000};
}

static void bounds(sem_t *full)
{
	uint64_t begun = now_ns();
	struct timespec until = in_ms(CLOCK_MONOTONIC, 5);

	boundary();
	say_result("empty", sem_trywait(count));
	say_result("in time", sem_clockwait(count, CLOCK_MONOTONIC, &until));
	must(now_ns() - begun >= 5000000);
	until = in_ms(CLOCK_REALTIME, 2);
	say_result("by the wall clock", sem_timedwait(count, &until));
	boundary();
	say_result("too many", sem_post(full));
	say_result("one less", sem_trywait(full));
	say("left %d", value_of(full));
}

static void on_tick(int sig)
{
	if (++ticks == 3)
		(void)sem_post(count);
}

static void on_tock(int sig)
{
}

static void wait_with_signals(const char *what, void (*handler)(int), int flags)
{
	const struct itimerval often = {{0, 4000}, {0, 4000}}, never = {0};

	ticks = 0;
	must(sigaction(SIGALRM, &(struct sigaction){.sa_handler = handler, .sa_flags = flags}, nullptr) == 0);
	must(setitimer(ITIMER_REAL, &often, nullptr) == 0);
	say_result(what, sem_wait(count));
	must(setitimer(ITIMER_REAL, &never, nullptr) == 0);
}

/* Only the lock keeps an increment from being lost. */
static void *add_to_file(void *arg)
{
	int fd = open("sum", O_RDWR | O_CLOEXEC);

	for (int i = 0; i < TURNS; i++) {
		int sum = 0;

		must(sem_wait(lock) == 0);
		must(pread(fd, &sum, sizeof(sum), 0) >= 0);
		sum++;
		must(pwrite(fd, &sum, sizeof(sum), 0) == sizeof(sum));
		must(sem_post(lock) == 0 && sem_post(count) == 0);
	}
	must(close(fd) == 0);
	return nullptr;
}

static void together(void)
{
	int fd = open("sum", O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600), sum = 0, status;
	pthread_t other;

	for (int i = 0; i < CHILDREN; i++) {
		if (promise_fork() == 0)
			_exit(add_to_file(nullptr) != nullptr);
	}
	must(pthread_create(&other, nullptr, add_to_file, nullptr) == 0);
	for (int i = 0; i < (CHILDREN + 1) * TURNS; i++)
		must(sem_wait(count) == 0);
	must(pread(fd, &sum, sizeof(sum), 0) == sizeof(sum));
	say("sum %d, left %d and %d", sum, value_of(count), value_of(lock));
	must(pthread_join(other, nullptr) == 0 && close(fd) == 0 && unlink("sum") == 0);
	for (int i = 0; i < CHILDREN; i++)
		must(wait(&status) > 0 && status == 0);
}

static void *post_it(void *s)
{
	burn_ms(2);
	must(sem_post(s) == 0);
	return nullptr;
}

/* The child keeps what its parent closes. */
static void closed(void)
{
	pid_t child = promise_fork();
	pthread_t other;
	int status;

	if (child == 0) {
		burn_ms(2);
		_exit(sem_post(lock) != 0 || sem_post(count) != 0 ? 99 : value_of(lock));
	}
	boundary();
	must(sem_close(lock) == 0);
	must(mmap(lock, sizeof(*lock), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED_NOREPLACE, -1,
		  0) == lock);
	must(sem_init(lock, 1, 0) == 0 && pthread_create(&other, nullptr, post_it, lock) == 0);
	must(sem_wait(lock) == 0 && pthread_join(other, nullptr) == 0 && munmap(lock, sizeof(*lock)) == 0);
	must(sem_wait(count) == 0 && waitpid(child, &status, 0) == child);
	say("child %#x", status);
}

static void round_(void)
{
	sem_t *full = make(SEM_VALUE_MAX);

	lock = make(1);
	count = make(0);
	bounds(full);
	wait_with_signals("restarted", on_tick, SA_RESTART);
	wait_with_signals("interrupted", on_tock, 0);
	together();
	closed();
	must(sem_close(full) == 0 && sem_close(count) == 0);
}

int main(void)
{
	return promise_run(round_);
}
