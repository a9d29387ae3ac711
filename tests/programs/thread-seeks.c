/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: A read gives one piece of its file, although another thread keeps changing the position.
 * Proves: read lseek
 */
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

#define BOUNDARIES_BY_HAND
#include "promise.h"

#define WORDS (2U << 20)
#define PIECE (128U << 10) /* words */
#define READS 150

static uint32_t piece[PIECE];
static atomic_bool done;
static int fd;

static void *seeks(void *arg)
{
	uint64_t luck = 1;

	while (!done)
		must(lseek(fd, (off_t)(xorshift(&luck) % (WORDS / 2) * sizeof(*piece)), SEEK_SET) >= 0);
	return arg;
}

/* On a host, such a question opens a window for the read that follows. */
static void *asks(void *arg)
{
	uint32_t few[16];

	while (!done)
		must(!isatty(fd) && read(fd, few, sizeof(few)) >= 0);
	return arg;
}

static void read_beside(void *(*other)(void *), size_t bytes)
{
	unsigned torn = 0;
	pthread_t seeker;

	done = false;
	must((fd = open("counted", O_RDONLY)) >= 0 && pthread_create(&seeker, nullptr, other, nullptr) == 0);
	for (int i = 0; i < READS; i++) {
		ssize_t n = read(fd, piece, bytes) / (ssize_t)sizeof(*piece);

		torn += n > 0 && piece[n - 1] != piece[0] + (uint32_t)n - 1;
	}
	done = true;
	must(pthread_join(seeker, nullptr) == 0 && close(fd) == 0);
	say("%u reads are torn", torn);
}

static void round_(void)
{
	read_beside(seeks, sizeof(piece));
	read_beside(asks, sizeof(piece) / 10 & ~(sizeof(*piece) - 1));
}

int main(void)
{
	int code;

	must((fd = open("counted", O_WRONLY | O_CREAT, 0600)) >= 0);
	for (uint32_t word = 0; word < WORDS;) {
		for (size_t i = 0; i < PIECE; i++)
			piece[i] = word++;
		must(write(fd, piece, sizeof(piece)) == sizeof(piece));
	}
	must(close(fd) == 0);
	boundary();
	code = promise_run(round_);
	must(unlink("counted") == 0);
	return code;
}
