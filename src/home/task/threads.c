/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The threads of the process: each has a task at home, with the same thread id, that makes its calls.
 * Promise: a thread that begins or ends on the host does so at home, too, with the calls of the process itself. Must
 * not: know what a call does.
 */
#include "threads.h"
#include "home/core/buffers.h"
#include "home/core/mailbox.h"
#include "home/loan/reply.h"
#include "home/signal/jobctl.h"
#include "home/signal/signals.h"
#include "home/signal/stop.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>

static void free_deputy(struct deputy *d)
{
	free(d->local);
	free(d->image);
	free(d->signals);
	free(d->view);
	free(d);
}

struct deputy *threads_add(struct shepherd *s, pid_t tid)
{
	struct deputy **v = reallocarray(s->threads, s->threads_n + 1, sizeof(struct deputy *)), *d;

	if (!v)
		return nullptr;
	s->threads = v;
	d = calloc(1, sizeof(*d));
	if (!d)
		return nullptr;
	d->image = calloc(1, sizeof(*d->image));
	d->signals = signals_new_thread();
	d->view = calloc(1, sizeof(*d->view));
	if (!d->image || !d->signals || !d->view) {
		free_deputy(d);
		return nullptr;
	}
	d->s = s;
	d->nice_told = -1;
	d->image->tid = tid;
	tracee_init(&d->t, tid);
	buf_init(&d->segments, 0);
	buf_init(&d->answer, 0);
	s->threads[s->threads_n++] = d;
	return d;
}

void threads_remove(struct deputy *d)
{
	struct shepherd *s = d->s;
	size_t i = 0;

	while (s->threads[i] != d)
		i++;
	memmove(&s->threads[i], &s->threads[i + 1], (s->threads_n - i - 1) * sizeof(struct deputy *));
	s->threads_n--;
	if (s->stopped == d)
		s->stopped = nullptr;
	loop_remove(d->signal_timer);
	mailbox_release(d);
	tracee_release(&d->t);
	buf_release(&d->segments);
	buf_release(&d->answer);
	free_deputy(d);
}

void threads_clear(struct shepherd *s)
{
	while (s->threads_n)
		threads_remove(s->threads[s->threads_n - 1]);
}

/* The new task stands where its maker stood, and has not made a step. */
static int adopt_thread(struct deputy *maker, pid_t tid)
{
	struct deputy *d = threads_add(maker->s, tid);
	int r;

	if (!d)
		return -ENOMEM;
	tracee_init_child(&d->t, tid, &maker->t);
	r = tracee_wait(&d->t, deputy_deadline(d));
	if (r == 0 && d->t.stop == TRACEE_ENDED)
		return process_ended(d->s);
	if (r < 0)
		return r;
	d->idle_regs = maker->idle_regs;
	d->awaits_guest = true;
	return deputy_idle(d);
}

int thread_create(struct deputy *d)
{
	uint64_t flags = d->call.m.args[0] & (IMAGE_THREAD_FLAGS | CLONE_SYSVSEM | CLONE_IO);
	int64_t tid = 0;
	int r = tracee_mask_all(&d->t);

	if (r == 0)
		r = tracee_syscall(&d->t, &tid, SYS_clone, flags, 0, 0, 0, 0, 0);
	if (r == 0 && tid > 0)
		r = adopt_thread(d, (pid_t)tid);
	if (r == 0)
		r = deputy_idle(d);
	return r < 0 ? r : call_answer(d, tid);
}

/* Makes the task end by itself. It has no memory that its end could change: what the kernel clears and wakes for
 * others then, it does on the host, where the guest's thread ends likewise. */
static int exit_thread(struct deputy *d, int64_t status)
{
	uint64_t deadline = deputy_deadline(d);
	struct regs regs = d->idle_regs;
	int r;

	regs_set_call(&regs, d->t.syscall_ip, SYS_exit, (const uint64_t[6]){(uint64_t)status});
	r = tracee_mask_all(&d->t);
	if (r == 0)
		r = buffers_drop(d);
	if (r == 0)
		r = tracee_set_regs(&d->t, &regs);
	while (r == 0 && d->t.stop != TRACEE_ENDED) {
		r = tracee_resume(&d->t, TRACEE_CONT, 0);
		if (r == 0)
			r = tracee_wait(&d->t, deadline);
		(void)tracee_takes_stop(&d->t);
	}
	if (r != -ESRCH)
		return r;
	/* Killed meanwhile: the process's end is only told when this one's was taken. */
	return d->t.stop == TRACEE_ENDED ? 0 : tracee_wait(&d->t, deadline);
}

/* It may have been the last one for whose SIGCONT the guest stood. */
static int forget_ended(struct deputy *d)
{
	struct shepherd *s = d->s;

	threads_remove(d);
	return jobctl_tell(s);
}

int thread_exit(struct deputy *d, int64_t status)
{
	int r = exit_thread(d, status);

	if (r == 0)
		r = call_answer(d, 0);
	return r < 0 ? r : forget_ended(d);
}

int thread_born(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_thread_born m;
	struct deputy *d;
	int r = wire_thread_born_decode(&m, body, n);

	if (r < 0)
		return r;
	d = threads_find(s, (pid_t)m.tid);
	if (!d || !d->awaits_guest)
		return -EPROTO;
	d->awaits_guest = false;
	if (shepherd_moves(s)) /* it gets its own mask when it goes on */
		return 0;
	r = deputy_stop(d);
	return r < 0 ? r : deputy_idle(d);
}

int thread_end(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_thread_end m;
	struct deputy *d;
	int r = wire_thread_end_decode(&m, body, n);

	if (r < 0)
		return r;
	d = threads_find(s, (pid_t)m.tid);
	if (!d || !d->awaits_guest)
		return -EPROTO;
	r = deputy_stop(d);
	if (r == 0)
		r = exit_thread(d, 0);
	return r < 0 ? r : forget_ended(d);
}
