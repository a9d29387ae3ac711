/* SPDX-License-Identifier: GPL-2.0-or-later */
/* thread-execs FILE: the first or the last of many threads executes this program anew, again and again, until FILE
 * exists. */
#include <pthread.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define THREADS 40
#define BUSY_MOST_US 3000

static void *rest(void *arg)
{
	for (;;)
		(void)pause();
	return nullptr;
}

static long now_us(void)
{
	struct timespec t;

	(void)clock_gettime(CLOCK_MONOTONIC, &t);
	return t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

static void *execute(void *arg)
{
	char **argv = arg;

	for (long begun = now_us(); now_us() < begun + begun % BUSY_MOST_US;)
		continue;
	(void)execv(argv[0], argv);
	exit(1);
}

int main(int argc, char **argv)
{
	int executes = now_us() % 2 ? 0 : THREADS;
	pthread_t thread;

	if (argc != 2 || access(argv[1], F_OK) == 0)
		return argc != 2;
	for (int i = 1; i <= THREADS; i++) {
		if (pthread_create(&thread, nullptr, i == executes ? execute : rest, argv) != 0)
			return 1;
	}
	(void)(executes ? rest(nullptr) : execute(argv));
}
