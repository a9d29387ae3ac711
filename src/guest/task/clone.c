/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guest creates and ends threads.
 * Promise: each thread has the id of its deputy thread, and starts or exits at home first.
 * Must not: let a new task run that home does not know.
 *
 * The guest creates a thread itself. Home first creates the deputy thread, the namespace's init tells the kernel which
 * id comes next (ns_last_pid: Documentation/admin-guide/sysctl/kernel.rst), and then the guest's own clone() continues.
 *
 *   NORMAL --> CLONE_QUEUED, while another clones --> CLONING --> NORMAL, and the new thread exists
 *                                                 `-> IN_VFORK --> NORMAL, for a process that borrows the memory
 *   NORMAL --> EXITING --> the thread is gone
 *   NORMAL --> REMOTE_ACCESS --> NORMAL, with home's answer
 *   NORMAL --> STACKLESS --> NORMAL, with another signal, or at home
 */
#include "clone.h"
#include "fork.h"
#include "guest/answer/answer.h"
#include "guest/core/bring_home.h"
#include "guest/core/family.h"
#include "guest/core/link.h"
#include "guest/forward/forward.h"
#include "guest/memory/access.h"

#include <errno.h>
#include <linux/futex.h>
#include <linux/sched.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/sock.h"
#include "wire/reasons.h"

#define STEP_NS (5 * NSEC_PER_SEC)
/* A new thread may have these flags besides IMAGE_THREAD_FLAGS. Any other flag brings the process home. */
#define THREAD_EXTRA                                                                                                 \
	((uint64_t)(CLONE_SETTLS | CLONE_PARENT_SETTID | CLONE_CHILD_SETTID | CLONE_CHILD_CLEARTID | CLONE_SYSVSEM | \
		    CLONE_IO | CLONE_DETACHED))

int thread_next_id(struct agent *a, pid_t tid)
{
	const struct next_id asked = {.asked_ns = clock_mono_ns(), .tid = tid};
	struct next_id answer;

	if (a->last_pid < 0)
		return -ENOTSUP;
	if (send(a->last_pid, &asked, sizeof(asked), MSG_NOSIGNAL) != sizeof(asked))
		return -EIO;
	do {
		if (sock_wait(a->last_pid, POLLIN, asked.asked_ns + STEP_NS) <= 0 ||
		    recv(a->last_pid, &answer, sizeof(answer), 0) != sizeof(answer))
			return -EIO;
	} while (answer.asked_ns != asked.asked_ns);
	return answer.result;
}

/* Returns false if the arguments of clone3() cannot be read, or ask for more than a plain thread. */
static bool read_clone_args(struct guest_thread *g, const struct seccomp_notif *req, struct clone_args *ret)
{
	uint64_t size = req->data.args[1];

	if (size < CLONE_ARGS_SIZE_VER0 || size > IMAGE_PAGE)
		return false;
	if (agent_mem_read(g->proc, req->data.args[0], ret, MIN(size, sizeof(*ret))) < 0)
		return false;
	return !ret->exit_signal && !ret->set_tid_size;
}

/* Returns the flags of a clone() or clone3() that only creates a thread, and 0 for any other. */
static uint64_t thread_flags(struct guest_thread *g, const struct seccomp_notif *req, uint64_t *ret_child_tid)
{
	struct clone_args c = {0};
	uint32_t word;

	if (call_is(req) == SYSC_IS_CLONE) {
		c.flags = req->data.args[0];
		c.child_tid = req->data.args[CLONE_ARG_CHILD_TID];
	} else if (!read_clone_args(g, req, &c)) {
		return 0;
	}
	if ((c.flags & IMAGE_THREAD_FLAGS) != IMAGE_THREAD_FLAGS || (c.flags & ~(IMAGE_THREAD_FLAGS | THREAD_EXTRA)))
		return 0;
	/* The new thread writes this word before its first stop, for which the agent waits without serving pages. */
	if ((c.flags & CLONE_CHILD_SETTID) && agent_mem_read(g->proc, c.child_tid, &word, sizeof(word)) < 0)
		return 0;
	*ret_child_tid = c.flags & CLONE_CHILD_CLEARTID ? c.child_tid : 0;
	return c.flags;
}

static int forward_clone(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct seccomp_notif call = *req;
	uint64_t flags;
	int r;

	if (g->a->last_pid < 0 || g->proc->threads_n >= IMAGE_THREADS_MAX)
		return CALL_PASSES;
	flags = thread_flags(g, req, &g->makes_tid_address);
	if (!flags)
		return CALL_PASSES;
	call.data.nr = SYS_clone;
	call.data.args[0] = flags;
	buf_clear(&g->proc->segments);
	r = agent_forward(g, &call);
	return r < 0 ? r : CALL_WAITS;
}

/* Fetches what exit_robust_list() in kernel/futex/core.c reads and writes. Bit 0 of a link marks a PI mutex. */
static void fetch_robust_list(struct guest_thread *g)
{
	struct robust_list_head head;
	uint64_t list = 0, at;
	size_t len;

	if (syscall(SYS_get_robust_list, g->t.pid, &list, &len) < 0 || !list ||
	    agent_mem_read(g->proc, list, &head, sizeof(head)) < 0)
		return;
	at = (uintptr_t)head.list_op_pending & ~1ULL;
	if (at)
		agent_mem_fetch(g->proc, at + (uint64_t)head.futex_offset, sizeof(uint32_t));
	at = (uintptr_t)head.list.next;
	for (int n = 0; n < ROBUST_LIST_LIMIT && (at &= ~1ULL) != list; n++) {
		agent_mem_fetch(g->proc, at + (uint64_t)head.futex_offset, sizeof(uint32_t));
		if (agent_mem_read(g->proc, at, &at, sizeof(at)) < 0)
			return;
	}
}

/* At exit, the kernel wakes the thread's joiner and the next owners of its robust mutexes. But an exiting thread does
 * not wait for a page (PF_EXITING in handle_userfault()), so those words must be present. */
static void fetch_for_exit(struct guest_thread *g)
{
	if (g->image->tid_address)
		agent_mem_fetch(g->proc, g->image->tid_address, sizeof(uint32_t));
	fetch_robust_list(g);
}

int thread_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	int r = CALL_PASSES;

	switch (call_is(req)) {
	case SYSC_IS_CLONE:
	case SYSC_IS_FORK:
		if (sysc_nargs((unsigned)req->data.nr)) /* fork(2) has no flags, so it cannot create a thread. */
			r = forward_clone(g, req);
		return r != CALL_PASSES ? r : fork_begin(g, req);
	case SYSC_IS_SET_TID_ADDRESS:
		g->image->tid_address = req->data.args[0];
		if (g->image->tid_address) /* A child of vfork() may be killed while its parent waits for this word. */
			agent_mem_fetch(&a->guest, g->image->tid_address, sizeof(uint32_t));
		return answer_by_kernel(&a->guest, req->id);
	case SYSC_IS_EXIT_THREAD:
		if (a->guest.threads_n == 1)
			return CALL_PASSES;
		if (g == a->guest.threads[0]) /* Only at home can a process continue without its main thread. */
			return agent_leave_to_home(g, req, REASON_CALL_HOME);
		fetch_for_exit(g);
		r = agent_forward(g, req);
		return r < 0 ? r : CALL_WAITS;
	default:
		return CALL_PASSES;
	}
}

/* The whole family shares one pid namespace, and with it the next id. */
static int lock_clone(struct guest_thread *g)
{
	int r = family_lock_clone(g->a);

	if (r == 0)
		g->a->cloning = g;
	return r;
}

static void unlock_clone(struct agent *a)
{
	a->cloning = nullptr;
	a->clone_due = true;
	family_unlock_clone(a);
}

int threads_next_clone(struct agent *a)
{
	int r = 0;

	for (size_t i = 0; r == 0 && !a->cloning && i < a->guest.threads_n; i++) {
		struct guest_thread *g = a->guest.threads[i];

		if (g->phase != THREAD_CLONE_QUEUED)
			continue;
		g->phase = THREAD_NORMAL;
		r = thread_made(g, g->child);
	}
	return r;
}

static int make_at_home(struct guest_thread *g, int error)
{
	int r = thread_not_made(g);

	log_info("thread %d could not be made here: %s", g->child, strerror(-error));
	if (r == 0)
		r = agent_bring_home(g->a, g, REASON_CALL_HOME, SYS_clone, sysc_name(SYS_clone));
	return r < 0 ? r : agent_take_back(g, g->call.id);
}

int thread_made(struct guest_thread *g, int64_t tid)
{
	int r;

	if (tid <= 1 || tid > INT32_MAX)
		return -EPROTO;
	if (g->a->cloning) {
		g->phase = THREAD_CLONE_QUEUED;
		g->child = (pid_t)tid;
		return 0;
	}
	if (g->fork.active)
		return fork_made(g, (pid_t)tid);
	r = lock_clone(g);
	if (r == 0)
		r = thread_next_id(g->a, (pid_t)tid);
	g->phase = THREAD_CLONING;
	g->child = (pid_t)tid;
	return r < 0 ? make_at_home(g, r) : answer_error(answer_by_kernel(g->proc, g->call.id));
}

int thread_ended_at_home(struct guest_thread *g)
{
	g->phase = THREAD_EXITING;
	return answer_error(answer_by_kernel(g->proc, g->call.id));
}

int thread_not_made(struct guest_thread *g)
{
	struct wire_thread_end m = {.tid = g->child};
	int r;

	if (g->phase != THREAD_CLONING)
		return 0;
	g->phase = THREAD_NORMAL;
	r = wire_thread_end_encode(&m, link_out(g->a->link));
	if (r == 0)
		r = agent_send(g->a);
	if (r == 0)
		unlock_clone(g->a);
	return r;
}

/* Returns the id that a task has in its own pid namespace, or -1. */
static pid_t inner_id(pid_t pid)
{
	char text[200], *end;
	const char *p = text;
	pid_t id = -1;

	if (proc_read_status(pid, "NSpid", text, sizeof(text)) < 0)
		return -1;
	for (long v = strtol(p, &end, 10); end != p; v = strtol(p, &end, 10)) {
		id = (pid_t)v;
		p = end;
	}
	return id;
}

static int await_first_stop(struct guest_thread *g)
{
	uint64_t timeout_ns = g->a->state == AGENT_RUNNING ? AGENT_STEP_NS : STEP_NS;
	int r = tracee_wait(&g->t, clock_mono_ns() + timeout_ns);

	if (r < 0)
		return r;
	return g->t.stop == TRACEE_ENDED ? -ESRCH : 0;
}

int thread_cloned(struct guest_thread *g)
{
	struct agent *a = g->a;
	pid_t pid = g->t.child, tid = g->child;
	struct guest_thread *n;
	int r;

	if (g->phase != THREAD_CLONING || inner_id(pid) != tid)
		return -EPROTO;
	g->phase = THREAD_NORMAL;
	n = thread_add(&a->guest, tid, pid);
	if (!n)
		return -ENOMEM;
	tracee_init_child(&n->t, pid, &g->t);
	n->image->tid_address = g->makes_tid_address;
	r = await_first_stop(n);
	if (r == 0)
		r = wire_thread_born_encode(&(struct wire_thread_born){.tid = tid}, link_out(a->link));
	if (r == 0)
		r = agent_send(a);
	/* While home waits for the image, or job control stops the process, the new thread stays stopped. Its creator
	 * must stop again, as this stop has consumed the interrupt. */
	if (r == 0)
		r = a->freeze || a->b.head.stopped ? tracee_interrupt(&g->t) : tracee_resume(&n->t, TRACEE_CONT, 0);
	if (r == 0)
		r = tracee_resume(&g->t, TRACEE_CONT, 0);
	if (r == 0)
		unlock_clone(a);
	return r;
}

static int build_one(struct agent *a, struct image_thread *image, struct err *e)
{
	struct tracee *t = main_tracee(a);
	struct guest_thread *g;
	int64_t tid = 0;
	/* No other process creates tasks in the namespace yet, and the kernel assigns consecutive ids. */
	bool follows = a->guest.threads_n > 1 && image->tid == a->guest.threads[a->guest.threads_n - 1]->image->tid + 1;
	int r = follows ? 0 : thread_next_id(a, image->tid);

	if (r == 0)
		r = tracee_syscall(t, &tid, SYS_clone, IMAGE_THREAD_FLAGS | CLONE_SYSVSEM, 0, 0, 0, 0, 0);
	if (r == 0 && tid != image->tid)
		r = tid < 0 ? (int)tid : -EBUSY;
	if (r == -ENOTSUP)
		return err_set(e, r, "the host cannot make threads; run godwit doctor there");
	if (r < 0)
		return err_set(e, r, "thread %d cannot be made: %s", image->tid, strerror(-r));
	g = thread_add(&a->guest, image->tid, t->child);
	if (!g)
		return err_set(e, -ENOMEM, "out of memory");
	tracee_init_child(&g->t, t->child, t);
	*g->image = *image;
	r = await_first_stop(g);
	return r < 0 ? err_set(e, r, "thread %d does not begin: %s", image->tid, strerror(-r))
		     : builder_finish_thread(&a->b, &g->t, g->image, e);
}

int threads_build(struct agent *a, struct err *e)
{
	int r = 0;

	*a->guest.threads[0]->image = *a->b.threads.v[0];
	for (size_t i = 1; r == 0 && i < a->b.threads.n; i++)
		r = build_one(a, a->b.threads.v[i], e);
	image_threads_release(&a->b.threads);
	return r;
}
