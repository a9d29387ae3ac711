/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guest forks: the deputy first, and then the guest itself, with the same pid.
 * Promise: a child runs only when an agent serves it, and home has a shepherd that is linked to that agent. A maker
 * that shares its memory with the child (vfork) continues when the child has released it. A fork that fails here leaves
 * no trace at home or in the process, which goes home and forks there. Must not: let a task of the family run that no
 * agent serves.
 *
 * The guest makes the call at the stub's own instruction, with a word that the filter knows. The agent writes what the
 * kernel would write into memory, as those pages may have to be fetched first. A userfaultfd reports the fork before
 * the call returns, and supplies the child's userfaultfd: mm/userfaultfd.c, dup_userfaultfd().
 *
 * A guest also goes home to create a thread or process if another clone in its family has taken more than a second
 * (core/family.c).
 */
#include "fork.h"
#include "guest/answer/answer.h"
#include "guest/core/sigactions.h"
#include "guest/forward/forward.h"
#include "guest/memory/file_pages.h"
#include "guest/core/link.h"
#include "guest/memory/mappings.h"
#include "guest/memory/access.h"
#include "guest/memory/postcopy.h"
#include "guest/core/threads.h"
#include "fork_lock.h"
#include "preexec.h"
#include "guest/core/family.h"
#include "guest/core/bring_home.h"
#include "guest/core/daemon.h"
#include "guest/spill/spill.h"
#include "clone.h"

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

#define STEP_NS (30 * NSEC_PER_SEC) /* A new process must get a processor within this time, even on a busy host. */
#define FORK_EVENT_NS (5 * NSEC_PER_MSEC) /* After this time, the agent checks whether the call has failed. */
/* A fork on the host may have the following flags. Any other flag brings the process home. */
#define PARTED ((uint64_t)(CLONE_FS | CLONE_FILES | CLONE_SYSVSEM | CLONE_IO)) /* Only home has this state. */
/* Only home has the handlers, too. posix_spawn() sets this flag since glibc 2.38. */
#define CLEARED ((uint64_t)CLONE_CLEAR_SIGHAND)
#define LOANED ((uint64_t)(CLONE_VM | CLONE_VFORK)) /* These two flags must come together. */
#define HERE \
	((uint64_t)(CLONE_SETTLS | CLONE_PARENT_SETTID | CLONE_CHILD_SETTID | CLONE_CHILD_CLEARTID | CLONE_DETACHED))

/* Home's kernel decides the other cases, most of which fail. */
static bool may_have_pidfd(struct agent *a, const struct guest_fork *f)
{
	return !(f->flags & (CLONE_PARENT_SETTID | CLONE_DETACHED | CLONE_FILES)) &&
	       agent_mem_writable(&a->guest, f->pidfd_at, sizeof(f->pidfd));
}

/* Parses the guest's call. Returns false if such a process cannot be created here. */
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
		    agent_mem_read(g->proc, v[0], &c, v[1] < sizeof(c) ? v[1] : sizeof(c)) < 0 || c.set_tid_size ||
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

/* The kernel makes the child's copy of the memory, so all of it must be here. Returns false if the pages that the guest
 * has spilled would not fit. */
static bool fetch_for_fork(struct agent *a, bool shares_memory)
{
	postcopy_finish(a);
	if (shares_memory)
		return true;
	if (!spill_fits_budget(a, 0, IMAGE_TASK_END))
		return false;
	postcopy_fetch(a, 0, IMAGE_TASK_END);
	return true;
}

int fork_begin(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct seccomp_notif call = *req;
	struct agent *a = g->a;
	struct guest_fork f;
	int r;

	if (a->last_pid < 0 || !handover_may_introduce(daemon_socket(a)) || a->family->shares || !agent_own_call(a) ||
	    !parse_clone(g, req, &f) || !a->family->forks || family_make_routes(a) < 0)
		return 0;
	/* Two processes would then share that memory, and each may move elsewhere. */
	if (agent_has_kind(&a->guest, VMA_NAMELESS, 0, IMAGE_TASK_END))
		return 0;
	r = fork_lock_wait(g, req);
	if (r != 0)
		return r;
	if (!fetch_for_fork(a, f.flags & CLONE_VM))
		return answer_value(&a->guest, req->id, -ENOMEM);
	f.slot = family_claim(a);
	if (f.slot < 0)
		return 0;
	call.data.nr = SYS_clone;
	memset(call.data.args, 0, sizeof(call.data.args));
	call.data.args[0] = (f.flags & (PARTED | CLEARED | CLONE_VFORK | CLONE_PIDFD)) | f.signal;
	buf_clear(&a->guest.segments);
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
	g = thread_of_tid(&a->guest, m.tid);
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
	g = thread_of_tid(&a->guest, m.tid);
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
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		struct guest_fork *f = &a->guest.threads[i]->fork;

		f->gone |= f->active && f->young && f->pid == pid;
	}
}

/* The kernel blocks the fork until its event has been read from the userfaultfd. */
static void await_fork_event(void *arg)
{
	struct guest_thread *g = arg;
	struct agent *a = g->a;

	if (a->family->forked_uffd < 0 && !(g->fork.flags & CLONE_VM))
		(void)!sock_wait(a->guest.uffd, POLLIN, clock_mono_ns() + FORK_EVENT_NS);
	agent_on_fault(&a->guest, a->guest.uffd, EPOLLIN);
	if (a->guest.threads_n == 1 && (a->family->forked_uffd >= 0 || (g->fork.flags & CLONE_VM)))
		g->t.meanwhile = nullptr;
}

/* The guest is still in the call afterwards, unless that has failed. */
static int inject_clone(struct guest_thread *g, const struct guest_fork *f, uint64_t flags)
{
	struct agent *a = g->a;
	int64_t error = 0;
	int r = family_lock_clone(a);

	if (r < 0)
		return r;
	r = thread_next_id(a, f->pid);
	if (r == 0) {
		g->t.syscall_ip = agent_own_call(a);
		g->t.meanwhile = a->guest.uffd >= 0 ? await_fork_event : nullptr;
		g->t.meanwhile_arg = g;
		r = tracee_fork_open(&g->t, &error, flags, f->child_tid, a->family->word);
		g->t.meanwhile = nullptr;
		g->t.syscall_ip = 0;
	}
	family_unlock_clone(a);
	return r < 0 ? r : (int)error;
}

/* Leaves the child in its first stop, with its id written where the call asks for it. If the kernel has written the id,
 * that proves the pid, and the guest is left inside its call. */
static int clone_guest(struct guest_thread *g, const struct guest_fork *f, struct tracee *child)
{
	uint32_t id = 0;
	/* The word that the kernel writes, now or at the child's exit, must be present before the child gets a copy. */
	bool there = (f->flags & (CLONE_CHILD_SETTID | CLONE_CHILD_CLEARTID)) &&
		     agent_mem_read(g->proc, f->child_tid, &id, sizeof(id)) == 0;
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
	if (r == 0 && sets) /* The kernel also ignores a failure of this write. */
		(void)!tracee_write_allowed(child, f->child_tid, &id, sizeof(id));
	if (r < 0)
		(void)kill(g->t.child, SIGKILL);
	return r;
}

/* Parks the child in a call that blocks: a futex wait on a word of the stub, which never changes. */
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

[[noreturn]] static void start_child_agent(struct fork_handover *h, const struct guest_fork *f,
					   const struct tracee *child, const struct regs *regs, int daemon)
{
	h->fork = *f;
	h->child = *child;
	h->regs = *regs;
	h->daemon = daemon;
	longjmp(h->start, 1);
}

/* The child has left the memory that it shared with its maker. */
static void on_released(void *arg, int fd, uint32_t events)
{
	struct guest_thread *g = arg;
	struct agent *a = g->a;
	struct wire_fork_released m = {.pid = g->child};

	(void)events;
	loop_remove(g->lifeline_watch);
	g->lifeline_watch = nullptr;
	(void)close(fd);
	g->lifeline = -1;
	g->phase = THREAD_NORMAL;
	a->family->held--;
	mappings_note_advice(a); /* Only the child's agent has seen what the child did to the mappings. */
	agent_fault_again(a);
	if (wire_fork_released_encode(&m, link_out(a->link)) < 0)
		agent_end(a, 1, "out of memory");
	(void)agent_send(a);
	a->clone_due = true;
	agent_note_stop(g);
}

/* A child that has run cannot be undone, and the host may have no free pid at the moment. */
static int fork_patiently(struct tracee *child, struct handover *h, struct err *e)
{
	uint64_t until = 0;
	int r;

	while ((r = handover_fork(child, h, e)) == -EAGAIN && agent_wait_for_memory(&until))
		;
	return r;
}

/* Forks an agent for the child. `g` is its maker, which waits for it if they share their memory. `y` is null unless the
 * child is young. Returns only in the old agent. */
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
		start_child_agent(a->handover, f, child, regs, h.daemon);
	}
	family_hand_on(a, f->slot, h.helper);
	handover_introduce(&h, daemon_socket(a), child->pid, f->link_id);
	if (heard >= 0) {
		g->lifeline_watch = loop_add_fd(a->loop, heard, EPOLLIN, on_released, g);
		if (!g->lifeline_watch)
			return -ENOMEM;
		g->lifeline = take_fd(&heard);
		a->family->held += g->phase != THREAD_IN_VFORK;
		g->phase = THREAD_IN_VFORK;
		g->child = f->pid;
	}
	return 0;
}

int fork_give_agent(struct guest_young *y, const struct regs *regs)
{
	struct tracee *t = &y->proc.threads[0]->t;
	int r = park_child(y->proc.a, t);

	return r < 0 ? r : give_agent(y->proc.a, y->lender, &y->fork, t, regs, y);
}

static void tell_maker(struct agent *a, const struct guest_fork *f)
{
	if (f->flags & CLONE_PARENT_SETTID)
		(void)!answer_write(&a->guest, (struct answer_out){f->parent_tid, &f->pid, sizeof(f->pid)});
	if (f->flags & CLONE_PIDFD)
		(void)!answer_write(&a->guest, (struct answer_out){f->pidfd_at, &f->pidfd, sizeof(f->pidfd)});
}

static int make_child(struct guest_thread *g, const struct guest_fork *f, const struct regs *regs)
{
	struct regs own = *regs;
	struct agent *a = g->a;
	struct tracee child;
	int r;

	if (f->gone) { /* The child seems to have been killed before its first instruction. */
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
			r = give_agent(a, g, f, &child, &own, nullptr);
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

/* Returns true if the thread may resume from inside its call, without a further stop. */
static bool nothing_waits(const struct guest_thread *g)
{
	const struct agent *a = g->a;

	return g->phase == THREAD_NORMAL && !a->freeze && !a->home_asked && !a->b.head.stopped && !signals_wait(g);
}

/* Makes the guest return from its call, or restart it at home after an error. `asked` says that the thread was to stop.
 * Returns 1 if the thread runs. */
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
