/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: a thread gets through its calls while another signals it again after each handler, as the Go runtime does.
 * Proves: tgkill rt_sigreturn lseek rt_sigprocmask
 */
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <unistd.h>

#define BOUNDARIES_BY_HAND
#include "promise.h"

/* Together they meet fewer than the fifty signals that count as a flood. */
#define CALLS 20
#define CHANGES 6
#define GAP_NS 20000

static atomic_uint handled;
static atomic_bool enough;

static void on_signal(int sig)
{
	handled++;
}

static void *pester(void *arg)
{
	while (!enough) {
		unsigned before = handled;

		must(tgkill(getpid(), getpid(), SIGURG) == 0);
		while (handled == before)
			sched_yield();
		for (uint64_t until = now_ns() + GAP_NS; now_ns() < until;)
			sched_yield();
	}
	return nullptr;
}

/* Each call moves the position, so one that is made twice or not at all shows. */
static void seek(void)
{
	int fd = memfd_create("empty", 0);

	for (off_t i = 1; i <= CALLS; i++)
		must(lseek(fd, 1, SEEK_CUR) == i);
	must(close(fd) == 0);
}

/* The mask of the handler must not show. */
static void mask(void)
{
	sigset_t set, was;

	must(sigemptyset(&set) == 0 && sigaddset(&set, SIGUSR1) == 0);
	for (int i = 0; i < CHANGES; i++) {
		must(sigprocmask(i % 2 ? SIG_UNBLOCK : SIG_BLOCK, &set, &was) == 0);
		must(sigismember(&was, SIGUSR1) == i % 2 && !sigismember(&was, SIGURG));
	}
}

static void pestered(void (*calls)(void))
{
	unsigned before;
	pthread_t other;

	boundary();
	before = handled;
	enough = false;
	must(pthread_create(&other, nullptr, pester, nullptr) == 0);
	while (handled == before)
		sched_yield();
	calls();
	enough = true;
	must(pthread_join(other, nullptr) == 0);
}

static void round_(void)
{
	must(sigaction(SIGURG, &(struct sigaction){.sa_handler = on_signal, .sa_flags = SA_RESTART}, nullptr) == 0);
	pestered(seek);
	pestered(mask);
	boundary();
	say("it has got through");
}

int main(void)
{
	return promise_run(round_);
}
