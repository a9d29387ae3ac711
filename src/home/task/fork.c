/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guest forks: its deputy does so first, and the child gets a shepherd of its own, which we fork for it.
 * child_start.c continues in that shepherd.
 * Promise: the child is a real child of the process, with the pid that fork() returns; until the host has said that it
 * has it too, it sleeps with all its signals blocked, and if the host cannot have it, it is taken back with all that
 * its parent could have noticed. Must not: let a process that was not born on the host be seen to have lived.
 *
 *   we (FORKED, REPLY)  ->  agent: the guest forks, an agent of its own is made for the child
 *   agent (FORK_END)    ->  we: a word to the new shepherd, which links itself to the new agent, GO, STARTED
 *
 * A new child is lost if the host's daemon waits STEP_NS for its disk, if a daemon or helper has no descriptor left, if
 * the host has no pid for four seconds, or if a firewall there has begun to block new connections. Its parent goes on,
 * but may wait for STEP_NS.
 */
#include "fork.h"
#include "home/core/buffers.h"
#include "home/core/child.h"
#include "home/core/daemon.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/transfer.h"
#include "home/loan/reply.h"
#include "home/signal/stop.h"
#include "home/transport/link.h"
#include "preexec.h"

#include <errno.h>
#include <linux/sched.h>
#include <sched.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/sock.h"
#include "image/handover.h"
#include "wire/reasons.h"

#define STEP_NS (30 * NSEC_PER_SEC) /* a process that has just been made must come to run, where many do */
#define KNOCK_NS NSEC_PER_SEC
#define FORK_FLAGS \
	((uint64_t)(CLONE_FS | CLONE_FILES | CLONE_SYSVSEM | CLONE_IO | CLONE_CLEAR_SIGHAND | CLONE_PIDFD | CSIGNAL))

bool fork_permitted(uint64_t flags)
{
	return !(flags & ~(FORK_FLAGS | CLONE_VFORK));
}

struct shepherd_child **fork_child(struct shepherd *s, int64_t pid)
{
	struct shepherd_child **p = &s->children;

	while (*p && (*p)->pid != pid)
		p = &(*p)->next;
	return p;
}

void fork_forget(struct shepherd *s, struct shepherd_child **p)
{
	struct shepherd_child *c = *p;

	*p = c->next;
	s->lent -= c->keeps;
	preexec_release(c);
	if (c->fd >= 0)
		(void)close(c->fd);
	free(c);
}

static int say_forked(struct deputy *d, const struct shepherd_child *c)
{
	struct shepherd *s = d->s;
	struct wire_forked m = {.seq = d->call.m.seq,
				.tid = d->t.pid,
				.pid = c->pid,
				.pidfd = c->pidfd,
				.mig = s->forked->mig,
				.link_id = s->forked->link_id,
				.psk = {s->forked->psk, sizeof(s->forked->psk)}};
	int r = wire_forked_encode(&m, link_out(s->link));

	return r < 0 ? r : shepherd_send(s);
}

/* Only clone3(2) makes a process without handlers. *pidfd is only set with CLONE_PIDFD. */
static int make_process(struct deputy *d, uint64_t flags, int64_t *pid, int *pidfd)
{
	struct clone_args args = {.flags = flags & ~(uint64_t)CSIGNAL, .exit_signal = flags & CSIGNAL};
	uint64_t at = 0;
	int r = flags & (CLONE_CLEAR_SIGHAND | CLONE_PIDFD) ? buffers_aside(d, &at) : 0;

	if (flags & CLONE_PIDFD)
		args.pidfd = at + sizeof(args);
	if (r == 0)
		r = tracee_mask_all(&d->t);
	if (r == 0 && (flags & CLONE_CLEAR_SIGHAND))
		r = tracee_write(&d->t, at, &args, sizeof(args));
	if (r == 0)
		r = flags & CLONE_CLEAR_SIGHAND ? tracee_fork_as(&d->t, pid, at, sizeof(args))
						: tracee_fork(&d->t, pid, flags, args.pidfd);
	/* That fails only if the maker has just been killed, and its child is to live all the same. */
	if (r == 0 && *pid > 0 && args.pidfd)
		(void)!tracee_read(&d->t, args.pidfd, pidfd, sizeof(*pidfd));
	return r;
}

/* The new task is traced by us, and is to sleep. -ESRCH: somebody has killed it already. */
static int take_child(struct deputy *d, struct tracee *child)
{
	struct regs regs = deputy_asleep(d);
	int r;

	tracee_init_child(child, d->t.child, &d->t);
	r = tracee_wait(child, clock_mono_ns() + STEP_NS);
	if (r == 0 && child->stop == TRACEE_ENDED)
		r = -ESRCH;
	return r < 0 ? r : tracee_set_regs(child, &regs);
}

/* A signal for the process group may have come just before the fork. Unblocked, it would have put that off:
 * copy_process() in kernel/fork.c. */
static bool has_missed_signal(const struct deputy *d, const struct tracee *child)
{
	uint64_t sent = tracee_sent_signals(&d->t) & ~d->t.saved_mask;

	for (size_t i = 0; i < d->s->threads_n; i++) { /* another thread may have taken one that ends it */
		int sig = signals_default_under_way(d->s->threads[i]);

		if (sig)
			sent |= 1ULL << (sig - 1);
	}
	return sent && (sent & ~tracee_sent_signals(child));
}

int fork_give_shepherd(const struct deputy *of, struct tracee *child, struct shepherd_child *c)
{
	struct tracee t = *child;
	struct shepherd *s = of->s;
	struct handover h;
	struct err e = {0};
	int r;

	if (getrandom(s->forked, offsetof(struct fork_state, watch), 0) != offsetof(struct fork_state, watch))
		return -EIO;
	r = handover_fork(&t, &h, &e);
	if (r < 0) {
		if (r != -ESRCH) /* else somebody has killed it */
			log_warn("%s", e.text);
		return r;
	}
	if (h.new_process) {
		s->forked->start = (struct child_start){
		    h, t, of->idle_regs, of->scratch, of->scratch_size, c->shares, c->stale};
		/* The functions on the stack work on the parent's link and event loop, so none of them may continue or
		 * clean up here. Staying on top of them would make the stack grow with each generation. */
		longjmp(s->forked->entry, 1);
	}
	*child = t;
	c->fd = h.fd;
	handover_introduce(&h, orders_connection(s), 0, 0);
	return 0;
}

/* The parent must not notice: it neither has a dead child nor was told of one. The deputy stands, all is blocked. */
static int take_back(struct deputy *d, const struct shepherd_child *c)
{
	uint64_t at, set = c->signal ? 1ULL << (c->signal - 1) : 0, zero[2] = {0};
	bool tell = c->signal && !c->told;
	int64_t v = 0;
	int r = buffers_aside(d, &at);

	(void)kill(c->pid, SIGKILL);
	if (r == 0)
		r = tracee_mask_all(&d->t);
	if (r == 0)
		r = tracee_syscall(&d->t, &v, SYS_wait4, (uint64_t)c->pid, 0, 0x40000000 /* __WALL */, 0, 0, 0);
	if (r == 0 && c->pidfd >= 0)
		r = tracee_syscall(&d->t, &v, SYS_close, (uint64_t)c->pidfd, 0, 0, 0, 0, 0);
	if (r == 0 && tell)
		r = tracee_write(&d->t, at, &set, sizeof(set));
	if (r == 0 && tell)
		r = tracee_write(&d->t, at + 16, zero, sizeof(zero));
	if (r == 0 && tell)
		r = tracee_syscall(&d->t, &v, SYS_rt_sigtimedwait, at, 0, at + 16, sizeof(set), 0, 0);
	return r;
}

/* By its maker's shepherd, where the host knows how to; else by one of its own. */
static int bring_up(struct deputy *d, struct tracee *child, struct shepherd_child *c)
{
	int r = preexec_begin(d, child, c);

	if (r != 0)
		return r < 0 ? r : 0;
	r = fork_give_shepherd(d, child, c);
	return r < 0 ? r : say_forked(d, c);
}

/* A child that lives on needs a connection of its own, and would be lost without one. */
static bool host_takes_connections(struct shepherd *s)
{
	_cleanup_close_ int fd = -1;

	if (s->address[0] && s->address_in_doubt) {
		fd = sock_connect_tcp(s->address, s->port, clock_mono_ns() + KNOCK_NS, nullptr);
		s->address_in_doubt = fd < 0;
	}
	return s->address[0] && !s->address_in_doubt;
}

int fork_process(struct deputy *d)
{
	uint64_t flags = d->call.m.args[0];
	struct shepherd *s = d->s;
	struct shepherd_child *c;
	bool told = tracee_signal_waits(&d->t) && inspect_pending(d->t.pid, (int)(flags & CSIGNAL));
	struct tracee child;
	int64_t pid = 0;
	int pidfd = -1, idle, r;

	if (!handover_may_introduce(orders_connection(s)) || !host_takes_connections(s))
		return call_take_home(d, REASON_FORK);
	c = calloc(1, sizeof(*c));
	if (!c)
		return -ENOMEM;
	r = make_process(d, flags & FORK_FLAGS, &pid, &pidfd);
	if (r < 0 || pid < 0) {
		free(c);
		if (r == 0)
			r = deputy_idle(d);
		return r < 0 ? r : call_answer(d, pid);
	}
	*c = (struct shepherd_child){.told = told,
				     .next = s->children,
				     .pid = (pid_t)pid,
				     .maker = d->t.pid,
				     .fd = -1,
				     .pidfd = pidfd,
				     .signal = (int)(flags & CSIGNAL),
				     .shares = flags & CLONE_VFORK,
				     .stale = !(flags & CLONE_VFORK) && (s->postcopy->drop || s->precopy->kept),
				     .keeps = flags & CLONE_VFORK};
	s->children = c;
	s->lent += c->keeps;
	r = take_child(d, &child);
	if (r == 0)
		r = has_missed_signal(d, &child) || fault_point(FAULT_SHEP_FORK) < 0 ? -EAGAIN : bring_up(d, &child, c);
	if (fate_is_pending(s)) {
		tracee_release(&child);
		return -ECANCELED;
	}
	if (r < 0) { /* before the host has heard of it; it may be ours still */
		(void)kill(c->pid, SIGKILL);
		while (child.stop != TRACEE_ENDED && tracee_wait(&child, clock_mono_ns() + STEP_NS) == 0)
			;
		r = take_back(d, c);
		fork_forget(s, &s->children);
		tracee_release(&child);
		return r < 0 ? r : call_take_home(d, REASON_FORK);
	}
	tracee_release(&child);
	idle = deputy_idle(d);
	if (fate_is_pending(s))
		return -ECANCELED;
	r = call_answer(d, pid); /* also if the maker has just been killed: its child waits to be made on the host */
	return idle < 0 ? idle : r;
}

int fork_end(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct shepherd_child **p, *c;
	struct wire_fork_end m;
	struct deputy *d;
	int error, r = wire_fork_end_decode(&m, body, n);

	if (r < 0)
		return r;
	p = fork_child(s, m.pid);
	c = *p;
	if (!c && m.error) /* it was young, and has just been killed here */
		return 0;
	if (!c || (c->young ? !m.error : c->fd < 0) || m.error > 0 || m.error < -4095)
		return -EPROTO;
	error = (int)m.error;
	c->told = error && inspect_pending(c->maker, c->signal);
	if (error && c->grown)
		end_lost_child(c->pid);
	if (!c->young)
		(void)!send(c->fd, &error, sizeof(error), MSG_NOSIGNAL);
	if (!error) {
		(void)close(take_fd(&c->fd));
		if (!c->shares)
			fork_forget(s, p);
		return 0;
	}
	if (c->grown) {
		log_error("process %d was lost and is ended by SIGKILL: its host could not give it an agent: %s",
			  c->pid, strerror(-error));
		fork_forget(s, p);
		return 0;
	}
	if (s->state == SHEPHERD_ENDS) { /* there is no maker any more who might notice */
		if (c->young)
			preexec_kill(c);
		fork_forget(s, p);
		return 0;
	}
	d = threads_find(s, c->maker);
	r = d ? deputy_stop(d) : -EPROTO;
	if (fate_is_pending(s))
		return -ECANCELED;
	if (r == 0) /* the signal for its end must find all blocked */
		r = tracee_mask_all(&d->t);
	if (c->young)
		preexec_kill(c);
	if (r == 0)
		r = take_back(d, c);
	fork_forget(s, p);
	return r < 0 || shepherd_moves(s) ? r : deputy_idle(d);
}

int fork_released(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct shepherd_child **p;
	struct wire_fork_released m;
	int r = wire_fork_released_decode(&m, body, n);

	if (r < 0)
		return r;
	p = fork_child(s, m.pid);
	if (!*p || !(*p)->shares || (*p)->fd >= 0)
		return -EPROTO;
	fork_forget(s, p);
	return 0;
}
