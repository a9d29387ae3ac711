/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The threads of the guest.
 * Promise: each has the thread id that its deputy has at home; one that begins or ends here does so at home first.
 * Must not: let a new task run that home does not know.
 *
 * A thread is made by the guest itself: home makes its deputy, the namespace's init tells the kernel which id comes
 * next (ns_last_pid: Documentation/admin-guide/sysctl/kernel.rst), and the guest's own clone() goes on.
 *
 *   GOES --> DUE, while another makes one --> MAKES --> GOES, and the new thread is there
 *                                         `-> LENDS --> GOES, if it is a process that has our memory for a while
 *   GOES --> LEAVES --> it has ended
 *   GOES --> ACCESSES --> GOES, with home's answer
 *   GOES --> STACKLESS --> GOES, with another signal, or home
 */
#include "threads.h"
#include "answer.h"
#include "forward.h"
#include "guest/signal/signals.h"
#include "link.h"
#include "memory.h"
#include "guest/task/family.h"

#include <errno.h>
#include <linux/futex.h>
#include <linux/sched.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/sock.h"
#include "wire/reasons.h"

#define STEP_NS (5 * NSEC_PER_SEC)
/* What may come with it; anything else is home's to do. */
#define THREAD_EXTRA                                                                                                 \
	((uint64_t)(CLONE_SETTLS | CLONE_PARENT_SETTID | CLONE_CHILD_SETTID | CLONE_CHILD_CLEARTID | CLONE_SYSVSEM | \
		    CLONE_IO | CLONE_DETACHED))

struct guest_thread *thread_add(struct agent *a, pid_t tid, pid_t pid)
{
	struct guest_thread **v = reallocarray(a->threads, a->threads_n + 1, sizeof(struct guest_thread *));
	struct guest_thread *g = calloc(1, sizeof(*g));

	if (v)
		a->threads = v;
	if (g)
		g->image = calloc(1, sizeof(*g->image));
	if (!v || !g || !g->image) {
		free(g);
		return NULL;
	}
	g->a = a;
	g->image->tid = tid;
	tracee_init(&g->t, pid);
	a->threads[a->threads_n++] = g;
	return g;
}

struct guest_thread *thread_find(struct agent *a, pid_t pid)
{
	for (size_t i = 0; i < a->threads_n; i++) {
		if (a->threads[i]->t.pid == pid)
			return a->threads[i];
	}
	return NULL;
}

struct guest_thread *thread_of_tid(struct agent *a, int64_t tid)
{
	for (size_t i = 0; i < a->threads_n; i++) {
		if (a->threads[i]->image->tid == tid)
			return a->threads[i];
	}
	return NULL;
}

void thread_remove(struct guest_thread *g)
{
	struct agent *a = g->a;
	size_t i = 0;

	while (a->threads[i] != g)
		i++;
	memmove(&a->threads[i], &a->threads[i + 1], (a->threads_n - i - 1) * sizeof(struct guest_thread *));
	a->threads_n--;
	if (a->birth == g) {
		a->birth = NULL;
		family_unlock_birth(a);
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

/* Flags of a clone() or clone3() that only makes a thread; 0 when it is something else. */
static uint64_t thread_flags(struct guest_thread *g, const struct seccomp_notif *req, uint64_t *ret_child_tid)
{
	struct clone_args c = {0};
	uint64_t size = req->data.args[1];
	uint32_t word;

	if (call_is(req) == SYSC_IS_CLONE) {
		c.flags = req->data.args[0];
		c.child_tid = req->data.args[CLONE_ARG_CHILD_TID];
	} else if (size < CLONE_ARGS_SIZE_VER0 || size > IMAGE_PAGE ||
		   agent_mem_read(g->a, req->data.args[0], &c, size < sizeof(c) ? size : sizeof(c)) < 0 ||
		   c.exit_signal || c.set_tid_size) {
		return 0;
	}
	if ((c.flags & IMAGE_THREAD_FLAGS) != IMAGE_THREAD_FLAGS || (c.flags & ~(IMAGE_THREAD_FLAGS | THREAD_EXTRA)))
		return 0;
	/* The new thread writes it before its first stop, for which we wait without serving pages. */
	if ((c.flags & CLONE_CHILD_SETTID) && agent_mem_read(g->a, c.child_tid, &word, sizeof(word)) < 0)
		return 0;
	*ret_child_tid = c.flags & CLONE_CHILD_CLEARTID ? c.child_tid : 0;
	return c.flags;
}

static int begin_thread(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct seccomp_notif call = *req;
	uint64_t flags;
	int r;

	if (g->a->last_pid < 0 || g->a->threads_n >= IMAGE_THREADS_MAX)
		return 0;
	flags = thread_flags(g, req, &g->makes_tid_address);
	if (!flags)
		return 0;
	call.data.nr = SYS_clone;
	call.data.args[0] = flags;
	buf_clear(&g->a->segments);
	r = agent_forward(g, &call);
	return r < 0 ? r : 1;
}

/* What exit_robust_list() in kernel/futex/core.c reads and writes. Bit 0 of a link marks a PI mutex. */
static void fetch_robust_list(struct guest_thread *g)
{
	struct robust_list_head head;
	uint64_t list = 0, at;
	size_t len;

	if (syscall(SYS_get_robust_list, g->t.pid, &list, &len) < 0 || !list ||
	    agent_mem_read(g->a, list, &head, sizeof(head)) < 0)
		return;
	at = (uintptr_t)head.list_op_pending & ~1ULL;
	if (at)
		agent_mem_fetch(g->a, at + (uint64_t)head.futex_offset, sizeof(uint32_t));
	at = (uintptr_t)head.list.next;
	for (int n = 0; n < ROBUST_LIST_LIMIT && (at &= ~1ULL) != list; n++) {
		agent_mem_fetch(g->a, at + (uint64_t)head.futex_offset, sizeof(uint32_t));
		if (agent_mem_read(g->a, at, &at, sizeof(at)) < 0)
			return;
	}
}

/* The kernel tells who joins the thread, and the next owners of its robust mutexes. But a thread that ends waits for
 * no page (PF_EXITING in handle_userfault()). */
static void fetch_for_exit(struct guest_thread *g)
{
	if (g->image->tid_address)
		agent_mem_fetch(g->a, g->image->tid_address, sizeof(uint32_t));
	fetch_robust_list(g);
}

int thread_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	int r;

	switch (call_is(req)) {
	case SYSC_IS_CLONE:
	case SYSC_IS_FORK:
		r = sysc_nargs((unsigned)req->data.nr) ? begin_thread(g, req) : CALL_PASSES; /* fork(2) has no flags */
		return r != CALL_PASSES ? r : fork_begin(g, req);
	case SYSC_IS_SET_TID_ADDRESS:
		g->image->tid_address = req->data.args[0];
		if (g->image->tid_address) /* a child of vfork() may be killed, and its maker wait for the word */
			agent_mem_fetch(a, g->image->tid_address, sizeof(uint32_t));
		return answer_by_kernel(a, req->id);
	case SYSC_IS_EXIT_THREAD:
		if (a->threads_n == 1)
			return 0;
		if (g == a->threads[0]) {
			/* The process goes on without its main thread: that is done at home. */
			return agent_leave_to_home(g, req, REASON_CALL_HOME);
		}
		fetch_for_exit(g);
		r = agent_forward(g, req);
		return r < 0 ? r : 1;
	default:
		return 0;
	}
}

/* The number that comes next is one for all of the family. */
static int birth_begin(struct guest_thread *g)
{
	int r = family_lock_birth(g->a);

	if (r == 0)
		g->a->birth = g;
	return r;
}

int threads_next_birth(struct agent *a)
{
	int r = 0;

	for (size_t i = 0; r == 0 && !a->birth && i < a->threads_n; i++) {
		struct guest_thread *g = a->threads[i];

		if (g->phase != THREAD_DUE)
			continue;
		g->phase = THREAD_GOES;
		r = thread_made(g, g->child);
	}
	return r;
}

static void birth_end(struct agent *a)
{
	a->birth = NULL;
	a->births = true;
	family_unlock_birth(a);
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
	if (g->a->birth) {
		g->phase = THREAD_DUE;
		g->child = (pid_t)tid;
		return 0;
	}
	if (g->fork.active)
		return fork_made(g, (pid_t)tid);
	r = birth_begin(g);
	if (r == 0)
		r = thread_next_id(g->a, (pid_t)tid);
	g->phase = THREAD_MAKES;
	g->child = (pid_t)tid;
	return r < 0 ? make_at_home(g, r) : answer_error(answer_by_kernel(g->a, g->call.id));
}

int thread_ended_at_home(struct guest_thread *g)
{
	g->phase = THREAD_LEAVES;
	return answer_error(answer_by_kernel(g->a, g->call.id));
}

int thread_not_made(struct guest_thread *g)
{
	struct wire_thread_end m = {.tid = g->child};
	int r;

	if (g->phase != THREAD_MAKES)
		return 0;
	g->phase = THREAD_GOES;
	r = wire_thread_end_encode(&m, link_out(g->a->link));
	if (r == 0)
		r = agent_send(g->a);
	if (r == 0)
		birth_end(g->a);
	return r;
}

/* The id that a task has in its own pid namespace. */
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

static int await_birth(struct guest_thread *g)
{
	int r = tracee_wait(&g->t, clock_mono_ns() + (g->a->state == AGENT_RUNNING ? AGENT_STEP_NS : STEP_NS));

	return r < 0 ? r : g->t.stop == TRACEE_ENDED ? -ESRCH : 0;
}

int thread_born(struct guest_thread *g)
{
	struct agent *a = g->a;
	pid_t pid = g->t.child, tid = g->child;
	struct guest_thread *n;
	int r;

	if (g->phase != THREAD_MAKES || inner_id(pid) != tid)
		return -EPROTO;
	g->phase = THREAD_GOES;
	n = thread_add(a, tid, pid);
	if (!n)
		return -ENOMEM;
	tracee_init_child(&n->t, pid, &g->t);
	n->image->tid_address = g->makes_tid_address;
	r = await_birth(n);
	if (r == 0)
		r = wire_thread_born_encode(&(struct wire_thread_born){.tid = tid}, link_out(a->link));
	if (r == 0)
		r = agent_send(a);
	/* While home waits for the image, or job control stops it, the new thread keeps still, and its maker is to stop
	 * again: this stop has used up the interrupt. */
	if (r == 0)
		r = a->freeze || a->b.head.stopped ? tracee_interrupt(&g->t) : tracee_resume(&n->t, TRACEE_CONT, 0);
	if (r == 0)
		r = tracee_resume(&g->t, TRACEE_CONT, 0);
	if (r == 0)
		birth_end(a);
	return r;
}

static int build_one(struct agent *a, struct image_thread *image, struct err *e)
{
	struct tracee *t = main_tracee(a);
	struct guest_thread *g;
	int64_t tid = 0;
	/* Nobody else makes tasks in the namespace yet, and the kernel counts up. */
	bool follows = a->threads_n > 1 && image->tid == a->threads[a->threads_n - 1]->image->tid + 1;
	int r = follows ? 0 : thread_next_id(a, image->tid);

	if (r == 0)
		r = tracee_syscall(t, &tid, SYS_clone, IMAGE_THREAD_FLAGS | CLONE_SYSVSEM, 0, 0, 0, 0, 0);
	if (r == 0 && tid != image->tid)
		r = tid < 0 ? (int)tid : -EBUSY;
	if (r == -ENOTSUP)
		return err_set(e, r, "the host cannot make threads; run godwit doctor there");
	if (r < 0)
		return err_set(e, r, "thread %d cannot be made: %s", image->tid, strerror(-r));
	g = thread_add(a, image->tid, t->child);
	if (!g)
		return err_set(e, -ENOMEM, "out of memory");
	tracee_init_child(&g->t, t->child, t);
	*g->image = *image;
	r = await_birth(g);
	return r < 0 ? err_set(e, r, "thread %d does not begin: %s", image->tid, strerror(-r))
		     : builder_finish_thread(&a->b, &g->t, g->image, e);
}

int threads_build(struct agent *a, struct err *e)
{
	int r = 0;

	*a->threads[0]->image = *a->b.threads.v[0];
	for (size_t i = 1; r == 0 && i < a->b.threads.n; i++)
		r = build_one(a, a->b.threads.v[i], e);
	image_threads_release(&a->b.threads);
	return r;
}

bool threads_may_change(const struct agent *a, uint64_t seq, int fd, enum sysc_leaves least)
{
	for (size_t i = 0; i < a->threads_n; i++) {
		const struct agent_call *c = &a->threads[i]->call;

		if (c->phase == CALL_AT_HOME && c->seq != seq && sysc_leaves(c->nr, c->args, fd) >= least)
			return true;
	}
	return false;
}

const struct guest_thread *threads_last_caller(const struct agent *a, uint64_t seq)
{
	for (size_t i = 0; seq == a->seq && i < a->threads_n; i++) {
		if (a->threads[i]->call.phase == CALL_AT_HOME && a->threads[i]->call.seq == seq)
			return a->threads[i];
	}
	return NULL;
}
