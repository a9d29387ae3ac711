/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The list of the guest's threads.
 * Promise: the main thread stays first. Must not: create, resume or end a task; task/clone.c and task/stops.c do that.
 */
#include "threads.h"
#include "family.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct guest_thread *thread_add(struct guest_process *proc, pid_t tid, pid_t pid)
{
	struct guest_thread **v = reallocarray(proc->threads, proc->threads_n + 1, sizeof(struct guest_thread *));
	struct guest_thread *g = calloc(1, sizeof(*g));

	if (v)
		proc->threads = v;
	if (g)
		g->image = calloc(1, sizeof(*g->image));
	if (!v || !g || !g->image) {
		free(g);
		return nullptr;
	}
	g->a = proc->a;
	g->proc = proc;
	g->image->tid = tid;
	tracee_init(&g->t, pid);
	proc->threads[proc->threads_n++] = g;
	return g;
}

struct guest_thread *thread_find(struct agent *a, pid_t pid)
{
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		if (a->guest.threads[i]->t.pid == pid)
			return a->guest.threads[i];
	}
	return nullptr;
}

struct guest_thread *thread_of_tid(struct guest_process *proc, int64_t tid)
{
	for (size_t i = 0; i < proc->threads_n; i++) {
		if (proc->threads[i]->image->tid == tid)
			return proc->threads[i];
	}
	return nullptr;
}

void signals_release(struct guest_signal **list)
{
	while (*list) {
		struct guest_signal *s = *list;

		*list = s->next;
		free(s);
	}
}

void thread_remove(struct guest_thread *g)
{
	struct agent *a = g->a;
	struct guest_process *proc = g->proc;
	size_t i = 0;

	while (i < proc->threads_n && proc->threads[i] != g)
		i++;
	assert(i < proc->threads_n);
	memmove(&proc->threads[i], &proc->threads[i + 1], (proc->threads_n - i - 1) * sizeof(struct guest_thread *));
	proc->threads_n--;
	if (a->cloning == g) {
		a->cloning = nullptr;
		family_unlock_clone(a);
	}
	tracee_release(&g->t);
	loop_remove(g->lifeline_watch);
	if (g->lifeline_watch)
		(void)close(g->lifeline);
	signals_release(&g->signals);
	free(g->returns);
	free(g->image);
	free(g);
}

bool threads_may_change(const struct agent *a, uint64_t seq, int fd, enum sysc_leaves least)
{
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		const struct agent_call *c = &a->guest.threads[i]->call;

		if (c->phase == CALL_AT_HOME && c->seq != seq && sysc_leaves(c->nr, c->args, fd) >= least)
			return true;
	}
	return false;
}

const struct guest_thread *threads_last_caller(const struct agent *a, uint64_t seq)
{
	for (size_t i = 0; seq == a->guest.seq && i < a->guest.threads_n; i++) {
		if (a->guest.threads[i]->call.phase == CALL_AT_HOME && a->guest.threads[i]->call.seq == seq)
			return a->guest.threads[i];
	}
	return nullptr;
}

void threads_note_lease(struct agent *a)
{
	for (size_t i = 0; i < a->guest.threads_n; i++)
		a->guest.threads[i]->call.met_lease = true;
}

void agent_note_stop(struct guest_thread *g)
{
	g->stop_due = g->a->stops = true;
}

void agent_interrupt_all(struct agent *a)
{
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		struct guest_thread *g = a->guest.threads[i];

		if (g->t.stop == TRACEE_RUNNING && g->phase != THREAD_EXITING)
			(void)!tracee_interrupt(&g->t); /* If the thread has ended, waitpid() reports that. */
	}
}
