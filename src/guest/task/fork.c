/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest forks: home's deputy first, then the guest itself, with the same pid.
 * Promise: a child runs only when it has an agent of its own, and home a shepherd that is linked to it; a maker that
 * shares its memory with the child (vfork) goes on when that has left it. What fails here was never there, for home and
 * for the process, which goes home and makes its child there. Must not: let a task of the family run that no agent
 * looks after.
 *
 * The guest makes the call at the stub's own instruction, with a word that the filter knows. What the kernel would
 * write into memory, we write: it may have to be fetched first. A userfaultfd tells of the fork before the call
 * returns, and gives the child's: mm/userfaultfd.c, dup_userfaultfd().
 *
 * A guest also goes home to make a thread or process if another birth in its family has taken more than a second
 * (family.c).
 */
#include "fork.h"
#include "guest/cache/cache.h"
#include "guest/cache/epoch.h"
#include "guest/core/answer.h"
#include "guest/loan/loans.h"
#include "guest/signal/actions.h"
#include "guest/core/forward.h"
#include "guest/memory/file_pages.h"
#include "guest/signal/signals.h"
#include "guest/stub/footprint.h"
#include "guest/core/link.h"
#include "guest/move/look_ahead.h"
#include "guest/memory/mappings.h"
#include "guest/core/memory.h"
#include "guest/move/postcopy.h"
#include "guest/move/start.h"
#include "guest/core/threads.h"
#include "fork_lock.h"
#include "guest/stub/windows.h"
#include "preexec.h"
#include "family.h"
#include "guest/time/clock.h"
#include "stops.h"
#include "guest/core/heartbeat.h"
#include "guest/orders.h"
#include "guest/time/cputime.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <linux/sched.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/sock.h"
#include "image/handover.h"
#include "image/pages.h"
#include "wire/reasons.h"

#define STEP_NS (30 * NSEC_PER_SEC) /* a process that has just been made must come to run, where many do */
#define NEWS_NS (5 * NSEC_PER_MSEC) /* then it is looked whether the call has failed */
/* What may come with it; anything else is home's to do. */
#define PARTED ((uint64_t)(CLONE_FS | CLONE_FILES | CLONE_SYSVSEM | CLONE_IO)) /* of what only home has */
#define CLEARED ((uint64_t)CLONE_CLEAR_SIGHAND) /* handlers, too; posix_spawn() of glibc 2.38 and newer */
#define LOANED ((uint64_t)(CLONE_VM | CLONE_VFORK)) /* both or none */
#define HERE \
	((uint64_t)(CLONE_SETTLS | CLONE_PARENT_SETTID | CLONE_CHILD_SETTID | CLONE_CHILD_CLEARTID | CLONE_DETACHED))

/* Home's kernel knows what becomes of the other cases: most fail. */
static bool may_have_pidfd(struct agent *a, const struct guest_fork *f)
{
	return !(f->flags & (CLONE_PARENT_SETTID | CLONE_DETACHED | CLONE_FILES)) &&
	       agent_mem_writable(a, f->pidfd_at, sizeof(f->pidfd));
}

/* What the guest asks for; false: not a process that we can make here. */
static bool parse_clone(struct guest_thread *g, const struct seccomp_notif *req, struct guest_fork *f)
{
	const uint64_t *v = (const uint64_t *)req->data.args;
	struct clone_args c = {0};

	*f = (struct guest_fork){.signal = SIGCHLD, .pidfd = -1};
	switch (req->data.nr) {
	case SYS_fork:
		break;
	case SYS_vfork:
		f->flags = LOANED;
		break;
	case SYS_clone:
		f->flags = v[0] & UINT32_MAX & ~(uint64_t)CSIGNAL;
		f->signal = v[0] & CSIGNAL;
		f->stack = v[1];
		f->parent_tid = f->pidfd_at = v[2];
		f->child_tid = v[CLONE_ARG_CHILD_TID];
		f->tls = v[CLONE_ARG_TLS];
		break;
	default:
		if (v[1] < CLONE_ARGS_SIZE_VER0 || v[1] > IMAGE_PAGE ||
		    agent_mem_read(g->a, v[0], &c, v[1] < sizeof(c) ? v[1] : sizeof(c)) < 0 || c.set_tid_size ||
		    v[1] > sizeof(c) || !c.stack != !c.stack_size || c.exit_signal > SIGRTMAX)
			return false;
		f->flags = c.flags;
		f->signal = (unsigned)c.exit_signal;
		f->stack = c.stack + c.stack_size;
		f->parent_tid = c.parent_tid;
		f->pidfd_at = c.pidfd;
		f->child_tid = c.child_tid;
		f->tls = c.tls;
		break;
	}
	if ((f->flags & CLONE_PIDFD) && !may_have_pidfd(g->a, f))
		return false;
	return !(f->flags & ~(PARTED | LOANED | HERE | CLONE_PIDFD | CLEARED)) &&
	       (!(f->flags & LOANED) || (f->flags & LOANED) == LOANED) && f->signal <= (unsigned)SIGRTMAX;
}

int fork_begin(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct seccomp_notif call = *req;
	struct agent *a = g->a;
	struct guest_fork f;
	int r;

	if (a->last_pid < 0 || !handover_may_introduce(orders_connection(a)) || a->family->shares ||
	    !agent_own_call(a) || !parse_clone(g, req, &f) || !a->family->forks || family_make_routes(a) < 0)
		return 0;
	if (agent_has_kind(a, VMA_NAMELESS, 0, IMAGE_TASK_END)) /* two would have it then, and each may go elsewhere */
		return 0;
	r = fork_lock_wait(g, req);
	if (r != 0)
		return r;
	if (!postcopy_before_fork(a, f.flags & CLONE_VM))
		return answer_value(a, req->id, -ENOMEM);
	f.slot = family_claim(a);
	if (f.slot < 0)
		return 0;
	call.data.nr = SYS_clone;
	memset(call.data.args, 0, sizeof(call.data.args));
	call.data.args[0] = (f.flags & (PARTED | CLEARED | CLONE_VFORK | CLONE_PIDFD)) | f.signal;
	buf_clear(&a->segments);
	r = agent_forward(g, &call);
	g->fork = f;
	g->fork.active = true;
	g->fork.actions = actions_mark();
	return r < 0 ? r : 1;
}

void fork_not_made(struct guest_thread *g)
{
	if (g->fork.active)
		family_give_back(g->a, g->fork.slot);
	g->fork.active = false;
}

static bool awaits_child(const struct guest_thread *g, uint64_t seq)
{
	return g && g->call.phase == CALL_AT_HOME && g->call.seq == seq && g->fork.active;
}

int fork_told(struct agent *a, const uint8_t *body, size_t n)
{
	struct guest_thread *g;
	struct wire_forked m;
	int r = wire_forked_decode(&m, body, n);

	if (r < 0)
		return r;
	g = thread_of_tid(a, m.tid);
	if (!awaits_child(g, m.seq) || m.psk.len > sizeof(g->fork.psk) || m.pid <= 1 || m.pid > INT32_MAX)
		return -EPROTO;
	g->fork.young = false;
	g->fork.pid = (pid_t)m.pid;
	g->fork.pidfd = m.pidfd;
	g->fork.mig = m.mig;
	g->fork.link_id = m.link_id;
	g->fork.psk_len = m.psk.len;
	memcpy(g->fork.psk, m.psk.data, m.psk.len);
	return 0;
}

int fork_young(struct agent *a, const uint8_t *body, size_t n)
{
	struct guest_thread *g;
	struct wire_young m;
	int r = wire_young_decode(&m, body, n);

	if (r < 0)
		return r;
	g = thread_of_tid(a, m.tid);
	if (!awaits_child(g, m.seq) || m.pid <= 1 || m.pid > INT32_MAX)
		return -EPROTO;
	g->fork.young = true;
	g->fork.pid = (pid_t)m.pid;
	g->fork.pidfd = m.pidfd;
	g->fork.mask = m.mask;
	return 0;
}

void fork_cancel(struct agent *a, int64_t pid)
{
	for (size_t i = 0; i < a->threads_n; i++) {
		struct guest_fork *f = &a->threads[i]->fork;

		f->gone |= f->active && f->young && f->pid == pid;
	}
}

/* The kernel waits with the fork until somebody has taken its news off the descriptor. */
static void await_news(void *arg)
{
	struct guest_thread *g = arg;
	struct agent *a = g->a;

	if (a->family->forked_uffd < 0 && !(g->fork.flags & CLONE_VM))
		(void)!sock_wait(a->uffd, POLLIN, clock_mono_ns() + NEWS_NS);
	agent_on_fault(a, a->uffd, EPOLLIN);
	if (a->threads_n == 1 && (a->family->forked_uffd >= 0 || (g->fork.flags & CLONE_VM)))
		g->t.meanwhile = NULL;
}

/* The guest is still in the call afterwards, unless that has failed. */
static int inject_clone(struct guest_thread *g, const struct guest_fork *f, uint64_t flags)
{
	struct agent *a = g->a;
	int64_t error = 0;
	int r = family_lock_birth(a);

	if (r < 0)
		return r;
	r = thread_next_id(a, f->pid);
	if (r == 0) {
		g->t.syscall_ip = agent_own_call(a);
		g->t.meanwhile = a->uffd >= 0 ? await_news : NULL;
		g->t.meanwhile_arg = g;
		r = tracee_fork_open(&g->t, &error, flags, f->child_tid, a->family->word);
		g->t.meanwhile = NULL;
		g->t.syscall_ip = 0;
	}
	family_unlock_birth(a);
	return r < 0 ? r : (int)error;
}

/* The child stands at its birth, and has its id where it was to be written. If the kernel has done that, it proves the
 * pid, and the guest is left in its call. */
static int clone_guest(struct guest_thread *g, const struct guest_fork *f, struct tracee *child)
{
	uint32_t id = 0;
	/* What the kernel is to write, now or at the child's end, must be there before the child has a copy. */
	bool there = (f->flags & (CLONE_CHILD_SETTID | CLONE_CHILD_CLEARTID)) &&
		     agent_mem_read(g->a, f->child_tid, &id, sizeof(id)) == 0;
	bool sets = there && (f->flags & CLONE_CHILD_SETTID);
	bool tells = sets && !(f->flags & CLONE_VM) && id != (uint32_t)f->pid;
	int r = inject_clone(
	    g, f, (f->flags & (CLONE_VM | CLONE_CHILD_CLEARTID)) | (tells ? CLONE_CHILD_SETTID : 0) | SIGCHLD);
	int64_t pid = 0;

	if (r < 0)
		return r;
	tracee_init_child(child, g->t.child, &g->t);
	r = tracee_wait(child, clock_mono_ns() + STEP_NS);
	if (r == 0 && child->stop == TRACEE_ENDED)
		r = -ESRCH;
	if (r == 0 && tells && tracee_read(child, f->child_tid, &id, sizeof(id)) == 0 && id == (uint32_t)f->pid)
		return 0;
	if (r == 0)
		r = tracee_end_call(&g->t, &pid);
	if (r == 0 && pid != f->pid)
		r = -ESRCH;
	id = (uint32_t)f->pid;
	if (r == 0 && sets) /* the kernel, too, does not mind when that is not possible */
		(void)!tracee_write_allowed(child, f->child_tid, &id, sizeof(id));
	if (r < 0)
		(void)kill(g->t.child, SIGKILL);
	return r;
}

/* A call that lasts: it waits for a word of the stub to be something else than it is. */
static int park_child(struct agent *a, struct tracee *t)
{
	struct regs regs;
	uint32_t word;
	int r = tracee_mask_all(t);

	if (r == 0)
		r = tracee_get_regs(t, &regs);
	if (r == 0)
		r = tracee_read(t, a->b.copy.stub, &word, sizeof(word));
	if (r < 0)
		return r;
	regs_set_call(&regs, agent_own_call(a), SYS_futex, (const uint64_t[6]){a->b.copy.stub, FUTEX_WAIT, word});
	return tracee_set_regs(t, &regs);
}

/* Its own page of the clocks: its agent and its maker's would write into one. */
static int own_clock(struct agent *a)
{
	struct tracee *t = main_tracee(a);
	uint64_t at = FAMILY_CLOCKS + a->family->slot * IMAGE_PAGE;
	struct vdso_clock *page;
	int64_t v = 0;
	int r;

	if (a->family->shares || !a->clock->page || !a->b.copy.stub) {
		a->clock->page = NULL;
		return 0;
	}
	page = mmap(NULL, IMAGE_PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, a->memfd, (off_t)at);
	if (page == MAP_FAILED)
		return -errno;
	memcpy(page, a->clock->page, sizeof(*page));
	a->clock->page = page;
	t->syscall_ip = agent_own_call(a);
	r = tracee_syscall(t, &v, SYS_mmap, a->b.copy.stub + IMAGE_PAGE, IMAGE_PAGE, PROT_READ, MAP_SHARED | MAP_FIXED,
			   (uint64_t)a->b.memfd, at);
	t->syscall_ip = 0;
	return r < 0 ? r : v < 0 && v > -4096 ? (int)v : 0;
}

/* The descriptors of our maker that are not ours, and its guest. */
static int forget_maker(struct agent *a)
{
	agent_link_forget(a);
	heartbeat_forget(a);
	look_ahead_forget(a);
	orders_forget(a);
	loop_free(a->loop);
	a->loop = NULL;
	while (a->threads_n) {
		struct guest_thread *g = a->threads[a->threads_n - 1];

		if (g->lifeline_watch)
			(void)close(g->lifeline);
		g->lifeline_watch = NULL; /* gone with the loop */
		thread_remove(g);
	}
	if (!a->family->shares) {
		(void)close(a->uffd);
		a->uffd = a->b.uffd = a->family->forked_uffd;
	}
	a->family->forked_uffd = -1;
	if (a->maps_fd >= 0)
		(void)close(a->maps_fd);
	a->maps_fd = -1;
	(void)close(a->pagemap);
	a->pagemap = pages_open(a->family->members[a->family->slot].guest);
	return a->pagemap < 0 && a->pagemap != -ESRCH ? a->pagemap : loop_new(&a->loop);
}

/* All that we know of the guest is right for its child, too, but for what is a process's own. */
static int adopt_child(struct agent *a, const struct guest_fork *f, const struct tracee *child, const struct regs *regs)
{
	struct guest_thread *g = thread_add(a, f->pid, child->pid);

	if (!g)
		return -ENOMEM;
	g->t = *child;
	g->image->regs = *regs;
	g->image->tid_address = f->flags & CLONE_CHILD_CLEARTID ? f->child_tid : 0;
	a->home_pid = f->pid;
	a->mig = f->mig;
	a->link_id = f->link_id;
	a->psk_len = f->psk_len;
	memcpy(a->psk, f->psk, f->psk_len);
	a->seq = 0;
	if (f->flags & CLEARED)
		actions_forget(a);
	else if (!f->young)
		actions_forget_since(a, f->actions);
	a->freeze = 0;
	a->home_asked = a->stops = a->births = false;
	agent_cpu_forget(a);
	a->b.t = &g->t;
	a->b.head.pid = f->pid;
	a->b.head.used = (struct image_cpu){0};
	a->b.head.stopped = false;
	a->state = AGENT_PREPARED;
	buf_clear(&a->segments);
	buf_clear(&a->later);
	a->epoch->ways = 0;
	a->cache = cache_new();
	a->loans = loans_after_fork(a->loans);
	return a->cache && a->loans ? 0 : -ENOMEM;
}

/* In the new process: we are the child's agent from now on. */
[[noreturn]] static void become_child_agent(struct agent *a, const struct guest_fork *f, const struct tracee *child,
					    const struct regs *regs, int helper);
static void become_child_agent(struct agent *a, const struct guest_fork *f, const struct tracee *child,
			       const struct regs *regs, int helper)
{
	struct family_member *m = &a->family->members[f->slot];
	int r;

	a->young = NULL; /* the others are their maker's agent's */
	file_pages_forget_maker(a);
	a->family->slot = (unsigned)f->slot;
	a->family->born = true;
	a->family->shares = f->flags & CLONE_VM;
	a->family->held = 0;
	a->family->windows = 0;
	m->route = a->family->slot;
	atomic_store_explicit(&m->guest, child->pid, memory_order_release);
	atomic_store_explicit(&m->agent, getpid(), memory_order_release);
	postcopy_after_fork(a);
	r = forget_maker(a);
	if (r == 0)
		r = adopt_child(a, f, child, regs);
	if (r == 0)
		r = own_clock(a);
	if (r == -ESRCH) /* it has just been killed, which its shepherd has yet to hear: stops.c */
		r = 0;
	if (r == 0) {
		windows_forget(a);
		footprint_forget();
		r = loans_event(a, LOANS_FORK);
	}
	if (r == 0)
		r = agent_begin(a);
	if (r == 0)
		r = family_listen(a);
	if (r == 0)
		r = agent_serve(a);
	if (r == 0)
		r = fault_point(FAULT_GUEST_GREET);
	if (r == 0)
		r = agent_greet(a, helper);
	if (r < 0)
		agent_end(a, 1, "process %d has no agent: %s", a->home_pid, strerror(-r));
	agent_unwind(); /* else each generation would stand on the stack of all earlier ones */
}

/* The child has left the memory that it shared with its maker. */
static void on_released(void *arg, int fd, uint32_t events)
{
	struct guest_thread *g = arg;
	struct agent *a = g->a;
	struct wire_fork_released m = {.pid = g->child};

	(void)events;
	loop_remove(g->lifeline_watch);
	g->lifeline_watch = NULL;
	(void)close(fd);
	g->lifeline = -1;
	g->phase = THREAD_GOES;
	a->family->held--;
	mappings_note_advice(a); /* what the child did to them, its own agent saw */
	agent_fault_again(a);
	if (wire_fork_released_encode(&m, link_out(a->link)) < 0)
		agent_end(a, 1, "out of memory");
	(void)agent_send(a);
	a->births = true;
	agent_note_stop(g);
}

/* A child that has run cannot be taken back, and the host may have no pid free just now. */
static int fork_patiently(struct tracee *child, struct handover *h, struct err *e)
{
	uint64_t until = 0;
	int r;

	while ((r = handover_fork(child, h, e)) == -EAGAIN && agent_bear_shortage(&until))
		;
	return r;
}

/* The child gets an agent of its own. g: its maker, which waits for it if they share their memory. y: or NULL. Returns
 * in the old one only. */
static int give_agent(struct agent *a, struct guest_thread *g, const struct guest_fork *f, struct tracee *child,
		      const struct regs *regs, struct guest_young *y)
{
	_cleanup_close_ int heard = -1, held = -1;
	struct handover h;
	struct err e = {0};
	int pair[2], r;

	if ((f->flags & CLONE_VFORK) && pipe2(pair, O_CLOEXEC) < 0)
		return -errno;
	if (f->flags & CLONE_VFORK) {
		heard = pair[0];
		held = pair[1];
	}
	family_grow(a);
	r = y ? fork_patiently(child, &h, &e) : handover_fork(child, &h, &e);
	if (r < 0) {
		log_warn("%s", e.text);
		return r;
	}
	if (h.new_process)
		handover_confirm(&h);
	(void)close(h.fd);
	if (h.new_process) {
		if (heard >= 0)
			(void)close(take_fd(&heard));
		a->family->lifeline = take_fd(&held);
		if (y)
			preexec_inherit(a, y);
		become_child_agent(a, f, child, regs, h.daemon);
	}
	family_hand_on(a, f->slot, h.helper);
	handover_introduce(&h, orders_connection(a), child->pid, f->link_id);
	if (heard >= 0) {
		g->lifeline_watch = loop_add_fd(a->loop, heard, EPOLLIN, on_released, g);
		if (!g->lifeline_watch)
			return -ENOMEM;
		g->lifeline = take_fd(&heard);
		a->family->held += g->phase != THREAD_LENDS;
		g->phase = THREAD_LENDS;
		g->child = f->pid;
	}
	return 0;
}

int fork_give_agent(struct guest_young *y, const struct regs *regs)
{
	struct tracee *t = &y->a->threads[0]->t;
	int r = park_child(y->a, t);

	return r < 0 ? r : give_agent(y->a->maker, y->lender, &y->fork, t, regs, y);
}

static void tell_maker(struct agent *a, const struct guest_fork *f)
{
	if (f->flags & CLONE_PARENT_SETTID)
		(void)!answer_write(a, (struct answer_out){f->parent_tid, &f->pid, sizeof(f->pid)});
	if (f->flags & CLONE_PIDFD)
		(void)!answer_write(a, (struct answer_out){f->pidfd_at, &f->pidfd, sizeof(f->pidfd)});
}

static int make_child(struct guest_thread *g, const struct guest_fork *f, const struct regs *regs)
{
	struct regs own = *regs;
	struct agent *a = g->a;
	struct tracee child;
	int r;

	if (f->gone) { /* as if it had been killed before its first instruction */
		tell_maker(a, f);
		family_give_back(a, f->slot);
		return 0;
	}
	if (f->young && !(f->flags & CLONE_VM))
		preexec_hide_windows(a);
	r = fault_point(FAULT_GUEST_FORK) < 0 ? -EAGAIN : clone_guest(g, f, &child);
	if (r == 0) {
		regs_end_call(&own, 0);
		if (f->stack)
			REG_SP(&own) = f->stack;
		if (f->flags & CLONE_SETTLS)
			REG_TLS(&own) = f->tls;
		tell_maker(a, f);
		r = f->young ? preexec_begin(g, f, &child, &own) : park_child(a, &child);
		if (r == 0 && !f->young)
			r = give_agent(a, g, f, &child, &own, NULL);
		if (r < 0)
			(void)kill(child.pid, SIGKILL);
		tracee_release(&child);
	}
	if (a->family->forked_uffd >= 0)
		(void)close(a->family->forked_uffd);
	a->family->forked_uffd = -1;
	if (r < 0)
		family_give_back(a, f->slot);
	preexec_show_windows(a);
	return r;
}

/* May it go on from within its call, with no further stop? */
static bool nothing_waits(const struct guest_thread *g)
{
	const struct agent *a = g->a;

	return g->phase == THREAD_GOES && !a->freeze && !a->home_asked && !a->b.head.stopped && !signals_wait(g);
}

/* The guest returns from its call; or, after an error, makes it anew at home. 1: it runs. asked: it was to stop. */
static int return_from_fork(struct guest_thread *g, struct regs *regs, int64_t result, bool asked)
{
	bool runs = g->t.stop == TRACEE_CLONE && result > 0 && !asked && nothing_waits(g);
	int64_t own;
	int r = g->t.stop == TRACEE_CLONE && !runs ? tracee_end_call(&g->t, &own) : 0;

	if (result < 0)
		regs_repeat_call(regs);
	else
		regs_end_call(regs, result);
	if (r == 0)
		r = tracee_set_regs(&g->t, regs);
	if (r == 0 && runs)
		r = tracee_resume(&g->t, TRACEE_CONT, 0);
	if (r == 0 && result < 0)
		r = agent_bring_home(g->a, g, REASON_FORK, g->call.nr, sysc_name(g->call.nr));
	return r < 0 ? r : runs;
}

int fork_made(struct guest_thread *g, pid_t pid)
{
	struct wire_fork_end m = {.pid = pid};
	struct guest_fork f = g->fork;
	struct agent *a = g->a;
	struct regs regs;
	bool asked = g->t.asked;
	int r;

	g->fork.active = false;
	if (pid != f.pid)
		return -EPROTO;
	r = agent_take_out(g, g->call.id);
	if (r == 0)
		r = tracee_get_regs(&g->t, &regs);
	if (r == 0) {
		m.error = make_child(g, &f, &regs);
		if (m.error < 0)
			log_info("process %d could not be made here: %s", f.pid, strerror((int)-m.error));
		if (!f.young || m.error < 0)
			r = wire_fork_end_encode(&m, link_out(a->link));
		if (r == 0)
			r = agent_send(a);
		if (r == 0)
			r = return_from_fork(g, &regs, m.error ? m.error : pid, asked);
	}
	if (r < 0 && g->t.stop != TRACEE_ENDED)
		return r;
	if (r <= 0)
		agent_note_stop(g);
	return 0;
}
