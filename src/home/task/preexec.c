/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A process that was forked away from home is young at first: its maker's shepherd and agent look after it, over their
 * link. Most execute a program or end within a millisecond, and need nothing else.
 *
 * Promise: a young process completes only calls that neither sleep long nor depend on signals. For anything else, for a
 * signal that waits for it, and when it has lived for a while, it gets a shepherd and an agent of its own, to whom
 * nothing of this shows. Must not: let a signal act before the host has told the mask and actions that it keeps. Until
 * then all but SIGKILL wait, as they do for a task that has not got a processor yet.
 *
 * What is said here goes with what is sent next; who calls these functions sends it.
 *
 *   agent (CALL)                     ->  we: the deputy makes it  ->  REPLY, or YOUNG_WANTED: please let it grow
 *   agent (YOUNG_ACTION)             ->  we: the deputy sets it
 *   agent (YOUNG_MASK, YOUNG_GROWS)  ->  we: fork a shepherd      ->  YOUNG_GROWN
 *   agent: forks another, FORK_END   ->  fork.c
 */
#include "preexec.h"
#include "home/core/buffers.h"
#include "home/core/child.h"
#include "home/core/deputy.h"
#include "home/core/disposition.h"
#include "home/core/fate.h"
#include "home/memory/map.h"
#include "home/transport/stats.h"
#include "maxrss.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "image/procfs_live.h"

#define QUICK_NS (500 * NSEC_PER_USEC) /* so long is its call waited for before others get their turn */
#define AGAIN_MS 20
#define WATCH_NS (2 * NSEC_PER_MSEC)

static void on_watch_time(void *arg)
{
	struct deputy *d = arg;

	d->signal_timer = nullptr;
	d->s->stop_pending = true; /* preexec_look() */
}

/* Nothing tells a tracer of a signal for a task that stands. */
static int watch_signals(struct deputy *d)
{
	d->signal_timer = loop_add_timer(d->s->loop, clock_mono_ns() + WATCH_NS, on_watch_time, d);
	return d->signal_timer ? 0 : -ENOMEM;
}

int preexec_begin(struct deputy *maker, const struct tracee *t, struct shepherd_child *c)
{
	struct shepherd *s = maker->s;
	struct wire_young m = {.seq = maker->call.m.seq, .tid = maker->t.pid, .pid = c->pid, .pidfd = c->pidfd};
	struct deputy *d;
	int r;

	d = calloc(1, sizeof(*d));
	if (!d)
		return 0;
	d->s = s;
	d->t = *t;
	d->idle_regs = maker->idle_regs;
	d->scratch = maker->scratch;
	d->scratch_size = maker->scratch_size;
	d->awaits_guest = true;
	buf_init(&d->segments, 0);
	buf_init(&d->answer, 0);
	m.mask = t->saved_mask;
	r = watch_signals(d);
	if (r == 0)
		r = wire_young_encode(&m, link_out(s->link));
	if (r < 0) {
		loop_remove(d->signal_timer);
		free(d);
		return r;
	}
	c->young = d;
	s->lent += !c->keeps;
	c->keeps = true; /* until the host has given it an agent */
	return 1; /* it goes with the REPLY */
}

void preexec_release(struct shepherd_child *c)
{
	struct deputy *d = c->young;

	if (!d)
		return;
	c->young = nullptr;
	loop_remove(d->signal_timer);
	tracee_release(&d->t);
	buf_release(&d->segments);
	buf_release(&d->answer);
	free(d->local);
	free(d);
	free(c->owed);
	c->owed = nullptr;
}

void preexec_kill(struct shepherd_child *c)
{
	struct tracee *t = &c->young->t;

	(void)kill(c->pid, SIGKILL);
	while (t->stop != TRACEE_ENDED && tracee_wait(t, clock_mono_ns() + YOUNG_LEAVE_NS) == 0)
		;
}

static int forget_ended(struct shepherd *s, struct shepherd_child *c)
{
	struct wire_young_gone m = {.pid = c->pid};
	int r = wire_young_gone_encode(&m, link_out(s->link));

	fork_forget(s, fork_child(s, c->pid));
	return r;
}

/* ---- growing ---------------------------------------------------------------------------------------------------- */

static int say_grown(struct shepherd *s, const struct shepherd_child *c)
{
	struct wire_young_grown m = {.pid = c->pid,
				     .mig = s->forked->mig,
				     .link_id = s->forked->link_id,
				     .psk = {s->forked->psk, sizeof(s->forked->psk)}};
	int r = wire_young_grown_encode(&m, link_out(s->link));

	return r;
}

/* The host has yet to tell what it has kept for itself. */
static int ask_to_grow(struct shepherd *s, pid_t pid)
{
	return wire_young_wanted_encode(&(struct wire_young_wanted){.pid = pid}, link_out(s->link));
}

/* The same instead of an answer to its call, which has done nothing, and is made again afterwards. */
static int grow_before_call(struct shepherd *s, struct shepherd_child *c)
{
	c->young->call.phase = CALL_NONE;
	return ask_to_grow(s, c->pid);
}

static int set_action(struct deputy *d, uint64_t sig, const struct sigframe_action *x)
{
	uint64_t at = 0;
	int64_t v;
	int r = buffers_aside(d, &at);

	if (r == 0)
		r = tracee_write(&d->t, at, x, sizeof(*x));
	return r < 0 ? r : tracee_syscall(&d->t, &v, SYS_rt_sigaction, sig, at, 0, KERNEL_SIGSET_BYTES, 0, 0);
}

/* Before a signal can act. */
static int set_actions(struct shepherd_child *c)
{
	int r = 0;

	for (uint64_t sig = 1; r == 0 && c->owed && sig <= SIGRTMAX; sig++)
		r = c->owed[sig].known ? set_action(c->young, sig, &c->owed[sig].action) : 0;
	return r;
}

/* At home its sender would have settled the process's fate, whatever signals follow. */
static int end_by_signal(struct shepherd *s, struct shepherd_child *c, int sig)
{
	struct tracee *t = &c->young->t;
	uint64_t deadline = clock_mono_ns() + YOUNG_LEAVE_NS;
	int r = tracee_set_mask(t, ~(1ULL << (sig - 1)));

	while (r == 0 && t->stop != TRACEE_ENDED) {
		r = tracee_resume(t, TRACEE_CONT, t->stop == TRACEE_SIGNAL && t->sig == sig ? sig : 0);
		if (r == 0)
			r = tracee_wait(t, deadline);
	}
	if (r < 0 && r != -ESRCH) /* else somebody has killed it */
		log_warn("process %d does not take signal %d, and is ended by SIGKILL: %s", c->pid, sig, strerror(-r));
	if (r < 0)
		preexec_kill(c);
	return forget_ended(s, c);
}

/* The deputy stands. */
static int give_shepherd(struct shepherd *s, struct shepherd_child *c)
{
	struct regs regs = deputy_asleep(c->young);
	uint64_t deadline = clock_mono_ns() + YOUNG_LEAVE_NS;
	int r, fatal;

	r = set_actions(c);
	if (r == 0)
		r = tracee_set_regs(&c->young->t, &regs);
	fatal = r == 0 ? signals_fatal_first(c->young) : 0;
	if (fatal)
		return end_by_signal(s, c, fatal);
	if (r == 0)
		r = fork_give_shepherd(c->young, &c->young->t, c);
	/* There may be no process to be had just now, as the user has so many. */
	while (r == -EAGAIN && clock_mono_ns() < deadline) {
		(void)poll(nullptr, 0, AGAIN_MS);
		r = fork_give_shepherd(c->young, &c->young->t, c);
	}
	if (r < 0 && r != -ESRCH) { /* else somebody has killed it */
		log_warn("process %d has no shepherd, and is ended: %s", c->pid, strerror(-r));
		end_lost_child(c->pid);
	}
	if (r < 0) {
		preexec_kill(c);
		return forget_ended(s, c);
	}
	preexec_release(c);
	c->grown = true;
	return say_grown(s, c);
}

/* ---- calls ------------------------------------------------------------------------------------------------------ */

static int read_scratch(void *ctx, size_t off, void *p, size_t n)
{
	struct deputy *d = ctx;

	return tracee_read(&d->t, d->scratch + off, p, n);
}

/* A call of ours may have taken a SIGSTOP. */
static bool has_signal(const struct deputy *d)
{
	return tracee_signal_waits(&d->t) || d->t.sigstop != SIGSTOP_NONE;
}

static int send_reply(struct deputy *d, int64_t ret)
{
	struct wire_bytes seg = d->call.m.segments;
	struct wire_reply m = {.seq = d->call.m.seq, .tid = d->call.m.tid, .ret = ret, .home_mono_ns = clock_mono_ns()};
	int r;

	d->call.phase = CALL_NONE;
	buf_clear(&d->answer);
	r = seg.len ? sysc_collect(seg.data, seg.len, ret, 0, read_scratch, d, &d->answer) : 0;
	m.segments = (struct wire_bytes){d->answer.len ? buf_head(&d->answer) : nullptr, d->answer.len};
	if (r == 0 && has_signal(d)) /* before the host answers a change of mask or actions */
		r = ask_to_grow(d->s, d->t.pid);
	if (r == 0)
		r = wire_reply_encode(&m, link_out(d->s->link));
	return r;
}

/* It goes on with its own mask and without us, as any process at home. */
static int let_go(struct shepherd *s, struct shepherd_child *c)
{
	struct deputy *d = c->young;
	int r = tracee_unmask(&d->t);

	if (r == 0)
		r = tracee_detach(&d->t, 0);
	if (r < 0) /* killed just now */
		preexec_kill(c);
	preexec_release(c);
	return 0;
}

/* A call that fails after the kernel has taken the old memory away is followed by a SIGSEGV: exec.c. */
static bool has_its_memory(const struct deputy *d)
{
	uint8_t byte;
	struct iovec local = {&byte, 1}, remote = {(void *)d->scratch, 1};

	return !d->image_size || process_vm_readv(d->t.pid, &local, 1, &remote, 1, 0) == 1;
}

static int finish_exec(struct shepherd *s, struct shepherd_child *c, int64_t ret)
{
	struct deputy *d = c->young;
	struct wire_reply m = {.seq = d->call.m.seq, .tid = d->call.m.tid, .ret = ret, .home_mono_ns = clock_mono_ns()};
	int r;

	if (ret == -EPERM) /* a security module may forbid to a traced process what it permits otherwise */
		return grow_before_call(s, c);
	if (ret < 0 && has_its_memory(d))
		return send_reply(d, ret);
	(void)!let_go(s, c);
	m.ret = 0;
	fork_forget(s, fork_child(s, c->pid));
	r = wire_reply_encode(&m, link_out(s->link));
	return r;
}

/* What a file of /proc tells of the process depends on the host: then it is opened anew by its own shepherd. */
static int finish_open(struct shepherd *s, struct shepherd_child *c, int64_t ret)
{
	struct deputy *d = c->young;
	struct view v = {0};
	int64_t closed;
	int r = ret < 0 ? 0 : view_of_descriptor(c->pid, (int)ret, &v);

	if (r == 0 && v.kind == VIEW_RIGHT)
		return send_reply(d, ret);
	r = tracee_syscall(&d->t, &closed, SYS_close, (uint64_t)ret, 0, 0, 0, 0, 0);
	return r < 0 ? r : grow_before_call(s, c);
}

/* SIGPIPE would have to act before the call returns. So we take it back, and the call fails once more later. */
static int finish_broken_write(struct shepherd *s, struct shepherd_child *c)
{
	const uint64_t set_and_time[3] = {1ULL << (SIGPIPE - 1)};
	struct deputy *d = c->young;
	uint64_t at = 0;
	int64_t v;
	int r = buffers_aside(d, &at);

	if (r == 0)
		r = tracee_write(&d->t, at, set_and_time, sizeof(set_and_time));
	if (r == 0)
		r = tracee_syscall(&d->t, &v, SYS_rt_sigtimedwait, at, 0, at + sizeof(*set_and_time),
				   KERNEL_SIGSET_BYTES, 0, 0);
	return r < 0 ? r : grow_before_call(s, c);
}

static int finish_call(struct shepherd *s, struct shepherd_child *c, int64_t ret)
{
	const struct wire_call *m = &c->young->call.m;

	if (sysc_begins_program(m->nr, m->args))
		return finish_exec(s, c, ret);
	if (sysc_transfer(m->nr).writes && ret == -EPIPE)
		return finish_broken_write(s, c);
	return call_is(m) == SYSC_IS_OPEN ? finish_open(s, c, ret) : send_reply(c->young, ret);
}

/* All signals are blocked, so EINTR comes of our own interrupt: FUSE and SMB may answer it so. */
static bool has_result(const struct deputy *d, int64_t ret)
{
	return !image_is_restart(ret) && !((d->call.met & CALL_MET_ASIDE) && sysc_did_nothing(d->call.m.nr, ret));
}

/* What its last stop means. */
static int handle_stop(struct shepherd *s, struct shepherd_child *c)
{
	struct tracee *t = &c->young->t;
	bool asked = c->young->call.met & CALL_MET_ASIDE, writes = sysc_transfer(c->young->call.m.nr).writes;
	struct regs regs;
	pid_t pid = c->pid;
	int r = 0;

	if (t->stop == TRACEE_ENDED)
		return forget_ended(s, c);
	if (t->stop == TRACEE_RUNNING || c->young->call.phase != CALL_MADE)
		return 0;
	if (t->stop == TRACEE_EXIT)
		r = tracee_get_regs(t, &regs);
	if (r == 0 && t->stop == TRACEE_EXIT && has_result(c->young, (int64_t)REG_RESULT(&regs))) {
		r = finish_call(s, c, (int64_t)REG_RESULT(&regs));
		return r == 0 && asked && *fork_child(s, pid) == c && c->young ? give_shepherd(s, c) : r;
	}
	if (r == 0 && t->stop == TRACEE_EXIT && asked) /* it has done nothing, and is made again */
		return give_shepherd(s, c);
	if (r == 0 && t->stop == TRACEE_EXIT && writes)
		return grow_before_call(s, c);
	if (t->stop == TRACEE_ENTER && writes) /* it must not sleep, as no signal could end that */
		r = tracee_interrupt(t);
	(void)tracee_takes_stop(t);
	if (r == 0)
		r = tracee_resume(t, TRACEE_TO_SYSCALL, 0);
	return r == -ESRCH ? 0 : r; /* killed: its end is next */
}

static int inject_call(struct shepherd *s, struct shepherd_child *c)
{
	struct deputy *d = c->young;
	uint64_t until = clock_mono_ns() + QUICK_NS;
	struct regs regs = d->idle_regs;
	pid_t pid = c->pid;
	int r = buffers_place(d);

	if (r == -ENOMEM || (r == 0 && !c->shares && (map_is_cut(d) != 0 || map_outlives_close(d))))
		return grow_before_call(s, c);
	regs_set_call(&regs, d->t.syscall_ip, d->call.m.nr, d->call.args);
	if (r == 0)
		r = tracee_set_regs(&d->t, &regs);
	if (r == 0) /* an exit has no end to stop at */
		r = tracee_resume(&d->t, sysc_row(d->call.m.nr)->cls == SYSC_EXIT ? TRACEE_CONT : TRACEE_TO_SYSCALL, 0);
	if (r == -ESRCH)
		return 0;
	d->call.phase = CALL_MADE;
	/* Afterwards it may be gone. */
	while (r == 0 && *fork_child(s, pid) == c && c->young == d && d->call.phase == CALL_MADE) {
		r = tracee_wait(&d->t, until);
		if (r == 0)
			r = handle_stop(s, c);
	}
	return r == -ETIMEDOUT ? 0 : r;
}

/* Any step may fail for a child that has just been killed, which is no failure of its maker's. */
static int unless_killed(struct shepherd *s, pid_t pid, int r)
{
	struct shepherd_child *c = r < 0 ? *fork_child(s, pid) : nullptr;
	struct regs regs;

	if (!c || !c->young)
		return r;
	if (c->young->t.stop == TRACEE_ENDED)
		return forget_ended(s, c);
	return tracee_get_regs(&c->young->t, &regs) == -ESRCH ? 0 : r; /* its end is next */
}

static bool may_make(const struct wire_call *m)
{
	const struct sysc_row *row = sysc_row(m->nr);

	return row && (row->cls == SYSC_EXIT || sysc_begins_program(m->nr, m->args) || sysc_is_early(m->nr, m->args));
}

int preexec_call(struct shepherd *s, const struct wire_call *m)
{
	struct shepherd_child *c = *fork_child(s, m->tid);
	struct deputy *d = c ? c->young : nullptr;
	int r;

	if (!d) /* it has just been killed, or its new agent makes the call again */
		return 0;
	if (d->call.phase != CALL_NONE)
		return -EPROTO;
	buf_clear(&d->segments);
	r = m->segments.len ? buf_append(&d->segments, m->segments.data, m->segments.len) : 0;
	d->call.m = *m;
	d->call.m.segments.data = buf_head(&d->segments);
	d->call.met = 0;
	if (r == 0 && !may_make(m))
		r = -EPERM;
	if (r == 0)
		r = sysc_permitted(m->nr, m->args);
	if (r == 0)
		r = sysc_covered(m->nr, m->args, d->call.m.segments.data, d->call.m.segments.len);
	if (r < 0)
		return r;
	call_count(s, m);
	if (has_signal(d)) /* at home it may act before the next call */
		return grow_before_call(s, c);
	if (sysc_transfer(m->nr).writes && proc_fd_type(c->pid, (int)m->args[0]) != S_IFIFO)
		return grow_before_call(s, c);
	return unless_killed(s, (pid_t)m->tid, inject_call(s, c));
}

/* ---- the rest --------------------------------------------------------------------------------------------------- */

static int look_for_signals(struct shepherd *s, struct deputy *d)
{
	struct inspect now;
	bool waits = d->t.stop == TRACEE_RUNNING ? inspect_signals(d->t.pid, &now) == 0 && now.sig_waiting
						 : has_signal(d);
	int r = waits && s->link ? ask_to_grow(s, d->t.pid) : 0;

	return r < 0 ? r : watch_signals(d);
}

int preexec_look(struct shepherd *s)
{
	struct shepherd_child *next;
	int r = 0;

	for (struct shepherd_child *c = s->children; r == 0 && c; c = next) {
		pid_t pid = c->pid;

		next = c->next;
		if (c->young && !c->young->signal_timer && look_for_signals(s, c->young) < 0)
			r = -ENOMEM;
		else if (c->young && tracee_poll(&c->young->t) > 0)
			r = unless_killed(s, pid, handle_stop(s, c));
	}
	return r;
}

/* In a call: when that has ended, or was cut short before it did anything. */
static int grow_soon(struct shepherd *s, struct shepherd_child *c)
{
	struct deputy *d = c->young;
	int r;

	if (d->call.phase != CALL_MADE)
		return give_shepherd(s, c);
	r = (d->call.met & CALL_MET_ASIDE) ? 0 : tracee_interrupt(&d->t);
	d->call.met |= CALL_MET_ASIDE;
	return r == -ESRCH ? 0 : r;
}

/* nullptr: it has just ended, or grown. */
static struct shepherd_child *find_young(struct shepherd *s, int64_t pid)
{
	struct shepherd_child *c = *fork_child(s, pid);

	return c && c->young ? c : nullptr;
}

int preexec_grows(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_young_grows m;
	struct wire_signal_action one;
	int r = wire_young_grows_decode(&m, body, n);
	struct shepherd_child *c = r < 0 ? nullptr : find_young(s, m.pid);

	if (!c)
		return r;
	if (m.actions.count && !c->owed)
		c->owed = calloc(SIGRTMAX + 1, sizeof(*c->owed));
	if (m.actions.count && !c->owed)
		return -ENOMEM;
	while (wire_signal_action_next(&m.actions, &one)) {
		if (one.signo < 1 || one.signo > SIGRTMAX)
			return -EPROTO;
		c->owed[one.signo] = (struct shepherd_action){true, {one.handler, one.flags, one.restorer, one.mask}};
	}
	return grow_soon(s, c);
}

int preexec_masks(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_young_mask m;
	int r = wire_young_mask_decode(&m, body, n);
	struct shepherd_child *c = r < 0 ? nullptr : find_young(s, m.pid);

	if (c)
		c->young->t.saved_mask = m.mask & ~NEVER_BLOCKED;
	return r;
}

int preexec_action(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_young_action m;
	int r = wire_young_action_decode(&m, body, n);
	struct shepherd_child *c = r < 0 ? nullptr : find_young(s, m.pid);

	if (!c)
		return r;
	if (c->young->call.phase != CALL_NONE || m.signo < 1 || m.signo > SIGRTMAX)
		return -EPROTO;
	r = set_action(c->young, m.signo, &(struct sigframe_action){m.handler, m.flags, m.restorer, m.mask});
	return unless_killed(s, c->pid, r);
}

int preexec_peak(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_young_peak m;
	int r = wire_young_peak_decode(&m, body, n);
	struct shepherd_child *c = r < 0 ? nullptr : find_young(s, m.pid);

	if (!c)
		return r;
	if (c->young->call.phase != CALL_NONE)
		return -EPROTO;
	r = maxrss_raise(&c->young->t, m.bytes);
	if (c->young->t.stop == TRACEE_ENDED)
		return forget_ended(s, c);
	return r == -ESRCH ? 0 : r; /* killed: its end is next */
}

int preexec_gone(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_young_gone m;
	int r = wire_young_gone_decode(&m, body, n);
	struct shepherd_child *c = r < 0 ? nullptr : find_young(s, m.pid);

	if (!c)
		return r;
	log_error("process %d was lost and is ended by SIGKILL: the guest was killed on its host", c->pid);
	end_lost_child(c->pid);
	preexec_kill(c);
	fork_forget(s, fork_child(s, m.pid));
	return 0;
}

int preexec_call_at_end(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_call m;

	return wire_call_decode(&m, body, n) == 0 ? preexec_call(s, &m) : 0;
}

int preexec_ask_all_to_grow(struct shepherd *s)
{
	int r = 0;

	for (const struct shepherd_child *c = s->children; r == 0 && c; c = c->next)
		r = c->young ? ask_to_grow(s, c->pid) : 0;
	return r;
}
