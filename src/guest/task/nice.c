/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How the guest's threads share this host's processors with what its own users run.
 * Promise: each thread has the niceness that home says, and as much more as godwitd wants of guests: while the owner is
 * there, they yield. Home answers getpriority(2), so the guest sees nothing of it. Must not: wait for godwitd.
 */
#include "nice.h"
#include "guest/core/threads.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "base/file.h"
#include "base/prompt.h"

#define NICE_MAX 19

struct nice {
	int yields; /* by so much are the guest's threads nicer than home says */
};

struct nice *nice_new(void)
{
	return calloc(1, sizeof(struct nice));
}

int nice_here(const struct guest_thread *g)
{
	return g->nice + g->a->nice->yields < NICE_MAX ? g->nice + g->a->nice->yields : NICE_MAX;
}

/* One that stands gets it when it goes on. */
static void apply_nice(const struct guest_thread *g)
{
	if (g->a->state == AGENT_RUNNING && !g->a->freeze)
		(void)setpriority(PRIO_PROCESS, (id_t)g->t.pid, nice_here(g));
}

/* A thread that has ended meanwhile is no matter. */
int nice_told(struct agent *a, const uint8_t *body, size_t n)
{
	struct guest_thread *g;
	struct wire_nice m;
	int r = wire_nice_decode(&m, body, n);

	if (r < 0 || m.nice > NICE_MAX)
		return -EPROTO;
	g = thread_of_tid(&a->guest, m.tid);
	if (g) {
		g->nice = m.nice;
		apply_nice(g);
	}
	return 0;
}

void nice_look(struct agent *a)
{
	char path[200], text[8];
	int yields = 0;
	size_t i;

	(void)snprintf(path, sizeof(path), "%s/" GUESTS_NICE_FILE, a->run_dir);
	if (file_read_small(path, text, sizeof(text)) > 0)
		yields = atoi(text);
	if (yields == a->nice->yields || yields < 0 || yields > NICE_MAX)
		return;
	/* Where the kernel weighs sessions, sched(7), only that counts. It lets only some be changed at once. */
	(void)snprintf(text, sizeof(text), "%d", yields);
	if (file_write(proc_path(main_tracee(a)->pid, "autogroup"), text, strlen(text)) == -EAGAIN)
		return;
	a->nice->yields = yields;
	for (i = 0; i < a->guest.threads_n; i++)
		apply_nice(a->guest.threads[i]);
}
