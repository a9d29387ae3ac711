/* SPDX-License-Identifier: GPL-2.0-or-later */
/* At each SIGUSR1, a child in its memory attaches to all its threads, as LeakSanitizer's does. It says to how many. */
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <unistd.h>

#define THREADS 200

static pid_t threads[THREADS];
static pthread_barrier_t begun;
static int attached;

static void *rest(void *tid)
{
	*(pid_t *)tid = gettid();
	(void)pthread_barrier_wait(&begun);
	for (;;)
		(void)pause();
	return nullptr;
}

/* From the last, which is the last to be let go. Its end detaches it. */
static int trace(void *arg)
{
	(void)arg;
	for (int i = THREADS; i-- > 0;)
		attached += ptrace(PTRACE_SEIZE, threads[i], nullptr, nullptr) == 0;
	return 0;
}

int main(void)
{
	static char stack[1 << 16] __attribute__((aligned(16)));
	pthread_t t;
	sigset_t set;
	int sig;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGUSR1);
	(void)sigprocmask(SIG_BLOCK, &set, nullptr);
	(void)pthread_barrier_init(&begun, nullptr, THREADS + 1);
	for (int i = 0; i < THREADS; i++) {
		if (pthread_create(&t, nullptr, rest, &threads[i]) != 0)
			return 1;
	}
	(void)pthread_barrier_wait(&begun);
	(void)dprintf(1, "ready\n");
	for (int round = 1; sigwait(&set, &sig) == 0; round++) {
		attached = 0;
		(void)waitpid(clone(trace, stack + sizeof(stack), CLONE_VM | CLONE_UNTRACED, nullptr), nullptr, __WALL);
		(void)dprintf(1, "%d: %d of %d\n", round, attached, THREADS);
	}
	return 1;
}
