/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: threads keep what they have on their stacks, many small ones and a large one, beside much other memory.
 * Proves: clone3
 */
#include <pthread.h>
#include <string.h>

#include "promise.h"

#define THREADS 12
#define HEAP (8L << 20)

/* All of the buffer is used, again and again: that of a worker, or the work area of a numeric program. */
static uint64_t use(volatile unsigned char *buffer, size_t size)
{
	for (size_t i = 0; i < size; i += 61)
		buffer[i] = (unsigned char)(i * 7);
	for (size_t i = 0; i < 100000; i++)
		buffer[i * 977 % size]++;
	return hash(0, (const void *)buffer, size);
}

static void *small(void *arg)
{
	unsigned char buffer[128 << 10] = {0};

	*(uint64_t *)arg = use(buffer, sizeof(buffer));
	return nullptr;
}

static void *large(void *arg)
{
	unsigned char buffer[2 << 20] = {0};

	*(uint64_t *)arg = use(buffer, sizeof(buffer));
	return nullptr;
}

static void round_(void)
{
	uint64_t sums[THREADS];
	pthread_t t[THREADS];
	unsigned char *heap = malloc(HEAP);

	must(heap);
	memset(heap, 1, HEAP);
	for (int i = 0; i < THREADS; i++)
		must(pthread_create(&t[i], nullptr, i ? small : large, &sums[i]) == 0);
	for (int i = 0; i < THREADS; i++)
		must(pthread_join(t[i], nullptr) == 0);
	say("stacks %016llx, heap %016llx", (unsigned long long)hash(0, sums, sizeof(sums)),
	    (unsigned long long)hash(0, heap, HEAP));
	free(heap);
}

int main(void)
{
	return promise_run(round_);
}
