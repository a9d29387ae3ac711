/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * In place of libFuzzer: gives a target each file of a folder, and then changed ones, for a moment or as many as are
 * wanted. Promise: the same seed gives the same inputs. Must not: look at anything but whether the target lives.
 *
 *   fuzz-TARGET FOLDER [RUNS]
 */
#include <dirent.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/file.h"

#define SEEDS_MAX 256
#define INPUT_MAX 4096

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

static struct {
	char *p;
	size_t n;
} seeds[SEEDS_MAX];
static size_t n_seeds;
static uint64_t state;

static uint32_t luck(uint32_t below)
{
	state = state * 6364136223846793005ULL + 1442695040888963407ULL;
	return (uint32_t)(state >> 33) % below;
}

/* In memory of just that size, so that a sanitizer sees what reads beyond. */
static void give(const uint8_t *p, size_t n)
{
	uint8_t *copy = malloc(n ? n : 1);

	if (!copy)
		abort();
	memcpy(copy, p, n);
	(void)LLVMFuzzerTestOneInput(copy, n);
	free(copy);
}

static size_t change(uint8_t *p, size_t n)
{
	for (uint32_t k = 1 + luck(4); k > 0 && n > 0; k--) {
		uint32_t at = luck((uint32_t)n), len = 1 + luck(8);
		size_t from = luck((uint32_t)n_seeds);

		switch (luck(5)) {
		case 0:
			p[at] ^= (uint8_t)(1U << luck(8));
			break;
		case 1:
			p[at] = (uint8_t)luck(256);
			break;
		case 2: /* less */
			len = len < n - at ? len : (uint32_t)n - at;
			memmove(p + at, p + at + len, n - at - len);
			n -= len;
			break;
		case 3: /* more of the same */
			len = len < n - at ? len : (uint32_t)n - at;
			if (n + len <= INPUT_MAX) {
				memmove(p + at + len, p + at, n - at);
				n += len;
			}
			break;
		default: /* goes on as another one */
			if (at < seeds[from].n) {
				n = seeds[from].n < INPUT_MAX ? seeds[from].n : INPUT_MAX;
				memcpy(p + at, seeds[from].p + at, n - at);
			}
		}
	}
	return n;
}

static int is_seed(const struct dirent *d)
{
	return d->d_name[0] != '.';
}

static int by_name(const struct dirent **a, const struct dirent **b)
{
	return strcmp((*a)->d_name, (*b)->d_name);
}

static int load(const char *folder)
{
	struct dirent **names;
	int n = scandir(folder, &names, is_seed, by_name), r = 0;

	for (int i = 0; i < n; i++) {
		char path[4096];

		(void)snprintf(path, sizeof(path), "%s/%s", folder, names[i]->d_name);
		if (n_seeds < SEEDS_MAX && file_read_all(path, INPUT_MAX, &seeds[n_seeds].p, &seeds[n_seeds].n) == 0) {
			n_seeds++;
		} else {
			(void)fprintf(stderr, "%s cannot be read, is longer than %d bytes, or is one of more than %d\n",
				      path, INPUT_MAX, SEEDS_MAX);
			r = -1;
		}
		free(names[i]);
	}
	if (n >= 0)
		free(names);
	return n_seeds ? r : -1;
}

int main(int argc, char **argv)
{
	const char *wanted = getenv("GODWIT_SEED");
	uint64_t until = clock_mono_ns() + NSEC_PER_SEC / 4;
	unsigned long runs = argc > 2 ? strtoul(argv[2], nullptr, 10) : 0, done = 0;

	if (argc < 2 || load(argv[1]) < 0) {
		(void)fprintf(stderr, "usage: %s FOLDER-WITH-INPUTS [RUNS]\n", argv[0]);
		return 2;
	}
	state = wanted ? strtoull(wanted, nullptr, 10) : clock_real_ns() / 1000;
	(void)printf("seed %llu\n", (unsigned long long)state);
	(void)fflush(stdout);
	for (size_t i = 0; i < n_seeds; i++)
		give((const uint8_t *)seeds[i].p, seeds[i].n);
	for (; runs ? done < runs : clock_mono_ns() < until; done++) {
		uint8_t input[INPUT_MAX];
		size_t from = luck((uint32_t)n_seeds), n = seeds[from].n;

		memcpy(input, seeds[from].p, n);
		give(input, change(input, n));
	}
	(void)printf("%zu inputs, and %lu that were made of them\n", n_seeds, done);
	for (size_t i = 0; i < n_seeds; i++)
		free(seeds[i].p);
	return 0;
}
