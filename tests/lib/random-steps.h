/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The frame of a program PROGRAM SEED STEPS, which takes random steps and prints what each gave.
 * Promise: it prints at the end, as printing is a call that would set a host right again. It begins when it can read
 * descriptor 102 to its end, or has none. Must not: make a call between two steps.
 */
#ifndef GODWIT_TESTS_RANDOM_STEPS_H
#define GODWIT_TESTS_RANDOM_STEPS_H

#include <errno.h>
#include <spawn.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define COUNT(a) (sizeof(a) / sizeof((a)[0]))
#define PICK(a) ((a)[below(COUNT(a))])
#define STEP(function, weight) {#function, function, weight}
#define BEGIN_FD 102
#define FEW "5" /* steps of a program that a child executes */

struct step {
	const char *name;
	void (*take)(void);
	unsigned weight;
};

static uint64_t state; /* of chance */
static bool is_child; /* of another such process */
static FILE *said;
static char *self, *text;
static size_t text_size;

static uint64_t below(uint64_t n)
{
	state = state * 6364136223846793005U + 1442695040888963407U;
	return (state >> 24) % n;
}

/* The result of a call, or its error. */
static long noted(long result)
{
	(void)fprintf(said, " %ld", result < 0 ? -errno : result);
	return result;
}

static int print_all(void)
{
	return fprintf(said, "\n") < 0 || fclose(said) != 0 || write(1, text, text_size) != (ssize_t)text_size;
}

/* The child prints what it notes itself, by _exit(print_all()). */
static pid_t fork_anew(void)
{
	pid_t pid = fork();

	is_child |= pid == 0;
	if (pid == 0 && (!(said = open_memstream(&text, &text_size)) || fprintf(said, "child:") < 0))
		_exit(2);
	return pid;
}

static void note_end(pid_t child)
{
	int status = 0;

	(void)noted(child < 0 || waitpid(child, &status, 0) < 0 ? -1 : status);
}

/* For this program to begin anew, and to print a few steps of its own. */
static char **new_arguments(void)
{
	static char seed[20], few[] = FEW, *argv[] = {nullptr, seed, few, nullptr};

	(void)snprintf(seed, sizeof(seed), "%u", (unsigned)below(1U << 30));
	argv[0] = self;
	return argv;
}

static inline void spawn(const posix_spawn_file_actions_t *actions, const posix_spawnattr_t *attributes)
{
	pid_t pid;

	errno = posix_spawn(&pid, self, actions, attributes, new_arguments(), environ);
	note_end(errno ? -1 : pid);
}

static const struct step *some_step(const struct step *steps, size_t n)
{
	unsigned all = 0;

	for (size_t i = 0; i < n; i++)
		all += steps[i].weight;
	for (all = (unsigned)below(all); all >= steps->weight; steps++)
		all -= steps->weight;
	return steps;
}

/* A child takes some of these steps. Then it prints them, or executes the program. */
static inline void in_child(const struct step *steps, size_t n)
{
	pid_t pid = fork_anew();

	if (pid != 0) {
		(void)below(2); /* the next child is another one */
		note_end(pid);
		return;
	}
	for (uint64_t left = below(6); left; left--)
		some_step(steps, n)->take();
	_exit(below(2) ? print_all() : execv(self, new_arguments()));
}

/* Returns the exit code. */
static int take_steps(int argc, char **argv, void (*begin)(void), const struct step *steps, size_t n)
{
	char byte;

	said = open_memstream(&text, &text_size);
	if (argc != 3 || !said)
		return 2;
	self = argv[0];
	is_child = strcmp(argv[2], FEW) == 0;
	state = strtoull(argv[1], nullptr, 10);
	begin();
	while (read(BEGIN_FD, &byte, 1) > 0)
		;
	for (long i = 0, end = atol(argv[2]); i < end; i++) {
		const struct step *step = some_step(steps, n);

		(void)fprintf(said, "step %ld, %s:", i, step->name);
		step->take();
		(void)fprintf(said, "\n");
	}
	return print_all();
}

#endif
