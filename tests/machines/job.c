/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Computes on three threads in stages, with numbers from the kernel's generator in each. A stage ends when the file goN
 * is there, N being its number; until then the program computes on.
 *
 *   job STAGES STEPS
 *
 * Promise: what it prints is the same wherever it runs. */
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#define THREADS 3

static pthread_barrier_t together;
static int stages, steps;
static uint64_t value[THREADS];
static int missing; /* random bytes; changed by the first thread alone */

static void stage(int thread)
{
	unsigned char bytes[32];

	for (int i = 0; i < steps; i++)
		value[thread] = (value[thread] + (uint64_t)thread) * 6364136223846793005 + 1442695040888963407;
	if (getrandom(bytes, sizeof(bytes), 0) != sizeof(bytes) && thread == 0)
		missing++;
}

static void *compute(void *arg)
{
	int thread = (int)(intptr_t)arg;

	for (int n = 1; n <= stages; n++) {
		stage(thread);
		pthread_barrier_wait(&together); /* all have a value */
		pthread_barrier_wait(&together); /* which the first has printed */
	}
	return nullptr;
}

int main(int argc, char **argv)
{
	volatile uint64_t idle = 0;
	pthread_t others[THREADS];
	char name[32];

	stages = argc > 2 ? atoi(argv[1]) : 1;
	steps = argc > 2 ? atoi(argv[2]) : 1;
	setvbuf(stdout, nullptr, _IOLBF, 0);
	pthread_barrier_init(&together, nullptr, THREADS);
	for (int i = 1; i < THREADS; i++)
		if (pthread_create(&others[i], nullptr, compute, (void *)(intptr_t)i) != 0)
			return 1;
	for (int n = 1; n <= stages; n++) {
		stage(0);
		pthread_barrier_wait(&together);
		printf("%d %016llx %016llx %016llx, %d times no random bytes\n", n, (unsigned long long)value[0],
		       (unsigned long long)value[1], (unsigned long long)value[2], missing);
		snprintf(name, sizeof(name), "go%d", n);
		while (access(name, F_OK) != 0)
			for (int i = 0; i < 1000000; i++)
				idle = idle + 1;
		pthread_barrier_wait(&together);
	}
	for (int i = 1; i < THREADS; i++)
		pthread_join(others[i], nullptr);
	return 0;
}
