/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A process that the guest has forked here is young at first: its maker's agent and shepherd serve it, over their link.
 * Most such processes execute a program or exit within a millisecond.
 *
 * Promise: a young process behaves as it would with an agent of its own. Whatever needs such an agent waits until there
 * is one. Must not: delay its signals for longer than YOUNG_PERIODS * YOUNG_NS plus the time that the helpers take to
 * start, which includes the wait for a restarting daemon.
 *
 * A child of fork() has its own address space. File pages that its maker had not touched come from the maker's mappings
 * at home. Before those change, the child gets its own agent.
 *
 *   LIVES --> a call that the table marks as early --> CALL, REPLY
 *         --> execve(), exit() --> ENDS
 *         --> any other call, a fault, or time --> GROWS --> GROWN --> STOPPED --> fork_give_agent()
 */
#include "preexec.h"
#include "abilities.h"
#include "guest/answer/answer.h"
#include "preexec_calls.h"
#include "guest/core/sigactions.h"
#include "guest/time/clock.h"
#include "guest/memory/file_pages.h"
#include "guest/core/link.h"
#include "guest/core/threads.h"
#include "guest/core/family.h"
#include "stops.h"
#include "guest/forward/registers.h"
#include "guest/core/daemon.h"
#include "fork.h"

#include <errno.h>
#include <linux/sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/log.h"
#include "image/handover.h"
#include "image/pages.h"

#define YOUNG_NS (50 * NSEC_PER_MSEC)
#define YOUNG_PERIODS 10 /* A process stays young for up to this many periods, as long as it makes calls. */

static bool has_memory(const struct guest_young *y)
{
	return y->proc.uffd != y->proc.a->guest.uffd;
}

static void free_young(struct guest_young *y)
{
	struct guest_process *proc = &y->proc;

	file_pages_forget(proc);
	if (has_memory(y)) {
		loop_remove(y->faults);
		(void)close(proc->uffd);
		(void)close(proc->pagemap);
	}
	cleanup_closep(&proc->maps_fd);
	while (proc->threads_n)
		thread_remove(proc->threads[0]);
	free(proc->threads);
	free(proc->actions);
	free(proc->poisoned);
	buf_release(&proc->segments);
	maps_release(&y->maps);
	free(y);
}

static bool any_has_memory(const struct agent *a)
{
	const struct guest_young *y = a->guest.young;

	while (y && !has_memory(y))
		y = y->next;
	return y;
}

void preexec_hide_windows(struct agent *a)
{
	if (!a->clock->page || !a->clock->page->windows)
		return;
	a->family->windows = a->clock->page->windows;
	atomic_store_explicit(&a->clock->page->windows, 0, memory_order_release);
}

void preexec_show_windows(struct agent *a)
{
	if (!a->family->windows || any_has_memory(a))
		return;
	atomic_store_explicit(&a->clock->page->windows, a->family->windows, memory_order_release);
	a->family->windows = 0;
}

/* Drops a process that has ended or has another agent. The thread that has lent it memory continues. */
static void forget_young(struct guest_young *y)
{
	struct agent *a = y->proc.a;
	struct guest_young **p = &a->guest.young;
	struct guest_thread *lender = y->lender;

	while (*p != y)
		p = &(*p)->next;
	*p = y->next;
	loop_remove(y->timer);
	free_young(y);
	preexec_show_windows(a);
	a->clone_due = true; /* Deferred calls may be next. */
	if (!lender)
		return;
	lender->phase = THREAD_NORMAL;
	a->family->held--;
	agent_note_stop(lender);
}

/* The process is completely gone from this host before its maker continues. */
static int reap_young(struct guest_young *y, bool kills)
{
	struct guest_thread *g = young_thread(y);
	struct agent *a = y->proc.a;
	uint64_t deadline = clock_mono_ns() + AGENT_STEP_NS;
	int r = 0;

	if (kills)
		(void)kill(g->t.pid, SIGKILL);
	while (r == 0 && g->t.stop != TRACEE_ENDED)
		r = tracee_wait(&g->t, deadline);
	family_give_back(a, y->fork.slot);
	forget_young(y);
	return r;
}

static int say_fork_end(struct agent *a, int64_t pid, int error)
{
	int r = wire_fork_end_encode(&(struct wire_fork_end){.pid = pid, .error = error}, link_out(a->link));

	return r < 0 ? r : agent_send(a);
}

/* Ends the process here, and tells home, which does not know that yet. */
static int lose_young(struct guest_young *y)
{
	struct wire_young_gone m = {.pid = y->fork.pid};
	struct agent *a = y->proc.a;
	int r = 0;

	if (y->phase == YOUNG_LIVES || y->phase == YOUNG_GROWS)
		r = wire_young_gone_encode(&m, link_out(a->link)) < 0 ? -ENOMEM : agent_send(a);
	else if (y->phase != YOUNG_ENDS) /* The process has its own shepherd, which waits for FORK_END. */
		r = say_fork_end(a, m.pid, -ESRCH);
	return r < 0 ? r : reap_young(y, young_thread(y)->t.stop != TRACEE_ENDED);
}

int preexec_spare_maker(struct agent *a, int64_t pid, int r)
{
	struct guest_young *y = r < 0 && r != -EPROTO ? young_of_home_pid(a, pid) : nullptr;

	if (y && r != -ESRCH)
		log_warn("process %d cannot be looked after, and is ended: %s", y->fork.pid, strerror(-r));
	return y ? lose_young(y) : r;
}

/* ---- growing ---------------------------------------------------------------------------------------------------- */

[[noreturn]] static void fail_agent(struct agent *a, int r);
static void fail_agent(struct agent *a, int r)
{
	agent_end(a, 1, "a process that the guest has made cannot be looked after: %s", strerror(-r));
}

int preexec_make_way(struct agent *a)
{
	int r = 0;

	for (struct guest_young *y = a->guest.young; r == 0 && y; y = y->next)
		r = has_memory(y) ? young_request_agent(y) : 0;
	return r < 0 ? r : any_has_memory(a);
}

/* On a busy machine, a process may need longer to reach its execve(). */
static void on_age(void *arg)
{
	struct guest_young *y = arg;
	struct agent *a = y->proc.a;
	int r;

	y->timer = nullptr;
	if (y->calls != y->calls_seen && ++y->periods < YOUNG_PERIODS)
		y->timer = loop_add_timer(a->loop, clock_mono_ns() + YOUNG_NS, on_age, y);
	y->calls_seen = y->calls;
	r = y->timer ? 0 : young_request_agent(y);
	if (r < 0)
		fail_agent(y->proc.a, r);
}

int preexec_wanted(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_young_wanted m;
	struct guest_young *y;
	int r = wire_young_wanted_decode(&m, body, n);

	y = r == 0 ? young_of_home_pid(a, m.pid) : nullptr;
	return y ? young_request_agent(y) : r;
}

static void on_daemon_time(void *arg)
{
	struct guest_young *y = arg;

	y->timer = nullptr;
	y->phase = YOUNG_STOPPED;
}

static bool waits_for_daemon(struct guest_young *y)
{
	struct agent *a = y->proc.a;
	uint64_t now = clock_mono_ns();

	if (!y->daemon_ns)
		y->daemon_ns = now + HANDOVER_DAEMON_NS;
	if (handover_may_introduce(daemon_socket(a)) || now >= y->daemon_ns)
		return false;
	loop_remove(y->timer);
	y->timer = loop_add_timer(a->loop, now + HANDOVER_LOOK_NS, on_daemon_time, y);
	if (y->timer)
		y->phase = YOUNG_WAITS;
	return y->timer;
}

int preexec_hand_on(struct guest_young *y)
{
	int64_t pid = y->fork.pid;
	struct agent *a = y->proc.a;
	struct guest_thread *g = young_thread(y);
	struct regs regs;
	int64_t code;
	int r;

	if (waits_for_daemon(y))
		return 0;
	r = agent_interrupted(g, &regs, &code);
	if (r == 0)
		r = fork_give_agent(y, &regs);
	if (r < 0) {
		log_warn("process %d has no agent: %s", y->fork.pid, strerror(-r));
		(void)kill(g->t.pid, SIGKILL);
		family_give_back(a, y->fork.slot);
	}
	if (r == 0)
		y->lender = nullptr; /* The lender now waits for the new agent. */
	forget_young(y);
	return say_fork_end(a, pid, r);
}

static int come_to_stop(struct guest_young *y)
{
	struct guest_thread *g = young_thread(y);
	uint64_t id = g->call.phase == CALL_AT_HOME ? g->call.id : y->held;
	bool in_call = g->call.phase == CALL_AT_HOME || y->held;
	int r;

	/* preexec_stops() sees the stop, unless the next call comes first. */
	if (g->t.stop == TRACEE_RUNNING && !in_call)
		return tracee_interrupt(&g->t);
	r = g->t.stop == TRACEE_RUNNING ? agent_take_out(g, id) : 0;
	g->call.phase = CALL_NONE;
	y->held = 0;
	y->phase = YOUNG_STOPPED;
	return r;
}

int preexec_grown(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_young_grown m;
	struct guest_young *y;
	int r = wire_young_grown_decode(&m, body, n);

	if (r < 0)
		return r;
	y = young_of_home_pid(a, m.pid);
	if (!y) /* The process has just been killed here. */
		return say_fork_end(a, m.pid, -ESRCH);
	if (y->phase != YOUNG_GROWS || m.psk.len > sizeof(y->fork.psk))
		return -EPROTO;
	y->phase = YOUNG_GROWN;
	y->fork.mig = m.mig;
	y->fork.link_id = m.link_id;
	y->fork.psk_len = m.psk.len;
	memcpy(y->fork.psk, m.psk.data, m.psk.len);
	return preexec_spare_maker(a, m.pid, come_to_stop(y));
}

void preexec_inherit(struct agent *a, struct guest_young *y)
{
	if (has_memory(y))
		a->family->forked_uffd = y->proc.uffd;
	maps_release(&a->b.target);
	a->b.target = y->maps;
	maps_init(&y->maps);
	free(a->guest.actions);
	a->guest.actions = take_ptr(y->proc.actions);
	a->guest.poisoned = take_ptr(y->proc.poisoned);
	a->guest.poisoned_n = y->proc.poisoned_n;
	a->guest.young = nullptr;
}

/* ---- its end ---------------------------------------------------------------------------------------------------- */

int preexec_gone(struct agent *a, const uint8_t *body, size_t n)
{
	struct agent_call *c;
	struct wire_young_gone m;
	struct guest_young *y;
	int r = wire_young_gone_decode(&m, body, n);

	if (r < 0)
		return r;
	fork_cancel(a, m.pid);
	y = young_of_home_pid(a, m.pid);
	if (!y)
		return 0;
	c = &young_thread(y)->call;
	if (y->lender || c->phase != CALL_AT_HOME || sysc_row(c->nr)->cls != SYSC_EXIT)
		return reap_young(y, true);
	y->phase = YOUNG_ENDS; /* The agent does not wait for the exit: preexec_stops() sees it. */
	c->phase = CALL_NONE; /* If the process was killed at home first, no REPLY is expected any more. */
	return answer_error(answer_by_kernel(&y->proc, c->id));
}

static int handle_stop(struct guest_young *y)
{
	int r;

	if (young_thread(y)->t.stop == TRACEE_ENDED)
		return lose_young(y);
	r = agent_answer_again(young_thread(y));
	if (r < 0 || young_thread(y)->t.stop == TRACEE_ENDED)
		return r < 0 ? r : -ESRCH;
	/* The process has stopped only for its answer, or just as an instruction faulted. That fault's signal would
	 * kill it while it passes to another tracer. */
	if (young_thread(y)->t.stop == TRACEE_EVENT &&
	    (y->phase == YOUNG_LIVES || tracee_fault_waits(&young_thread(y)->t)))
		return tracee_resume(&young_thread(y)->t, TRACEE_CONT, 0);
	r = agent_rewind_trapped(young_thread(y));
	if (r < 0)
		return r;
	if (y->phase == YOUNG_GROWN)
		y->phase = YOUNG_STOPPED;
	return young_request_agent(y); /* The process has faulted, and its own agent will see the fault again. */
}

void preexec_stops(struct agent *a)
{
	struct guest_young *next;
	int r;

	for (struct guest_young *y = a->guest.young; y; y = next) {
		pid_t pid = y->fork.pid;

		next = y->next;
		r = tracee_poll(&young_thread(y)->t) > 0 ? preexec_spare_maker(a, pid, handle_stop(y)) : 0;
		if (r < 0)
			fail_agent(a, r);
	}
}

/* ---- calls ------------------------------------------------------------------------------------------------------ */

static int dispatch_call(struct guest_young *y, const struct seccomp_notif *req)
{
	struct guest_thread *g = young_thread(y);
	int r;

	y->calls++;
	if (y->phase == YOUNG_GROWN) { /* The process has been asked to stop. */
		r = agent_take_out(g, req->id);
		y->phase = YOUNG_STOPPED;
		return r;
	}
	r = y->phase == YOUNG_GROWS || call_is_compat(req) ? 0 : preexec_serve(y, req);
	if (r != 0)
		return r < 0 ? r : 0;
	y->held = req->id;
	return young_request_agent(y);
}

void preexec_take_call(struct guest_young *y, const struct seccomp_notif *req)
{
	struct agent *a = y->proc.a;
	int r;

	answer_expect(young_thread(y), req, abilities_may_lose_answers());
	r = preexec_spare_maker(a, y->fork.pid, dispatch_call(y, req));
	if (r < 0)
		fail_agent(a, r);
}

int preexec_reply(struct agent *a, struct wire_reply *m, struct guest_thread **ret)
{
	struct guest_young *y = young_of_home_pid(a, m->tid);
	const struct agent_call *c = y ? &young_thread(y)->call : nullptr;

	if (!c || c->phase != CALL_AT_HOME || m->seq != c->seq)
		return 0; /* No process waits for this reply any more. */
	if (m->ret == 0 && sysc_begins_program(c->nr, c->args)) {
		y->phase = YOUNG_ENDS; /* The new program runs at home. */
		return reap_young(y, true);
	}
	if (c->is == SYSC_IS_SIGACTION && m->ret == 0)
		action_learn(&a->guest, c->args[0], y->action_change, m->segments);
	if (c->is == SYSC_IS_SIGACTION && y->asks_more)
		m->segments.len = 0;
	*ret = young_thread(y);
	return 0;
}

/* ---- its start -------------------------------------------------------------------------------------------------- */

static int copy_maps(struct image_maps *to, const struct image_maps *from)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < from->n; i++)
		r = maps_append(to, &from->v[i]);
	return r;
}

/* Returns a child that inherits the guest's actions and mappings, and so far shares its memory. Returns null if memory
 * is short. */
static struct guest_young *new_young(struct agent *a, const struct guest_fork *f, const struct tracee *child)
{
	struct guest_young *y = calloc(1, sizeof(*y));
	struct guest_thread *g;

	if (!y)
		return nullptr;
	y->fork = *f;
	y->mask = f->mask;
	y->proc = (struct guest_process){.a = a,
					 .home_pid = f->pid,
					 .uffd = a->guest.uffd,
					 .pagemap = a->guest.pagemap,
					 .maps_fd = -1,
					 .maps = &y->maps,
					 .files_covered = a->guest.files_covered,
					 .actions = actions_new(a->guest.actions),
					 .seq = a->guest.seq};
	maps_init(&y->maps);
	buf_init(&y->proc.segments, 0);
	g = thread_add(&y->proc, f->pid, child->pid);
	if (!g || !y->proc.actions || copy_maps(&y->maps, a->guest.maps) < 0) {
		free_young(y);
		return nullptr;
	}
	g->t = *child;
	g->t.mem_fd = -1;
	g->image->tid_address = f->flags & CLONE_CHILD_CLEARTID ? f->child_tid : 0;
	return y;
}

int preexec_begin(struct guest_thread *g, const struct guest_fork *f, const struct tracee *child,
		  const struct regs *regs)
{
	struct agent *a = g->a;
	struct guest_young *y = new_young(a, f, child);
	int r;

	if (!y)
		return -ENOMEM;
	if (!(f->flags & CLONE_VM) && a->guest.uffd >= 0) {
		y->proc.uffd = a->family->forked_uffd;
		a->family->forked_uffd = -1;
		y->proc.pagemap = pages_open(child->pid);
		y->faults = loop_add_fd(a->loop, y->proc.uffd, EPOLLIN, agent_on_fault, &y->proc);
	}
	if (f->flags & CLONE_CLEAR_SIGHAND)
		actions_forget(&y->proc);
	else
		actions_forget_since(&y->proc, f->actions);
	y->timer = loop_add_timer(a->loop, clock_mono_ns() + YOUNG_NS, on_age, y);
	family_adopt(a, f->slot, child->pid); /* Any agent of the family may receive the child's first call. */
	r = y->timer && (y->faults || !has_memory(y)) ? tracee_set_regs(&young_thread(y)->t, regs) : -ENOMEM;
	if (r == 0)
		r = tracee_resume(&young_thread(y)->t, TRACEE_CONT, 0);
	if (r < 0) {
		loop_remove(y->timer);
		free_young(y);
		return r;
	}
	y->next = a->guest.young;
	a->guest.young = y;
	if (f->flags & CLONE_VFORK) {
		y->lender = g;
		g->phase = THREAD_IN_VFORK;
		g->child = f->pid;
		a->family->held++;
	}
	return 0;
}
