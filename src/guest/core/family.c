/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state that the agents of a family share; see family.h.
 * Promise: a call reaches the agent whose guest made it, or is dropped if that agent has just ended. No agent waits for
 * another that is stuck. Must not: know what a call does.
 */
#include "family.h"
#include "threads.h"
#include "young.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"

#define LOCK_NS NSEC_PER_SEC
#define BACKLOG_MAX (2U * IMAGE_THREADS_MAX) /* Young children use the same route. */
#define SHARED_SIZE (FAMILY_MAX * sizeof(struct family_member) + sizeof(unsigned))

/* The backlog holds the calls that do not fit into a route, which takes about 270. An agent reads no calls while it
 * waits for a page from home, so two agents that blocked on full routes would deadlock. */
struct family_backlog {
	atomic_uint first, end; /* Both are sequentially consistent, as they are also read without the lock. */
	struct seccomp_notif v[BACKLOG_MAX];
};

enum lock { LOCK_RECEIVE, LOCK_MEMBERS, LOCK_CLONE };

static bool try_lock(struct agent *a, enum lock what)
{
	struct flock l = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = what, .l_len = 1};

	return fcntl(a->family->lock, F_SETLK, &l) == 0;
}

static void drop_lock(struct agent *a, enum lock what)
{
	struct flock l = {.l_type = F_UNLCK, .l_whence = SEEK_SET, .l_start = what, .l_len = 1};

	(void)fcntl(a->family->lock, F_SETLK, &l);
}

static int take_lock(struct agent *a, enum lock what)
{
	uint64_t deadline = clock_mono_ns() + LOCK_NS;

	while (!try_lock(a, what)) {
		if (clock_mono_ns() > deadline)
			return -EBUSY;
		(void)poll(nullptr, 0, 1);
	}
	return 0;
}

/* An agent that is alone takes the lock too, as other agents may start and end while a thread is being created. */
int family_lock_clone(struct agent *a)
{
	return take_lock(a, LOCK_CLONE);
}

void family_unlock_clone(struct agent *a)
{
	drop_lock(a, LOCK_CLONE);
}

int family_prepare(struct agent *a)
{
	struct agent_family *f = a->family;

	f->lifeline = f->forked_uffd = -1;
	if (getrandom(&f->word, sizeof(f->word), 0) != sizeof(f->word))
		return -EIO;
	f->lock = memfd_create("godwit-family", MFD_CLOEXEC);
	if (f->lock < 0)
		return -errno;
	f->members = mmap(nullptr, SHARED_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (f->members == MAP_FAILED)
		return -errno;
	f->members[0] = (struct family_member){.agent = getpid(), .guest = main_tracee(a)->pid};
	f->agents = (atomic_uint *)(f->members + FAMILY_MAX);
	*f->agents = 1;
	return 0;
}

/* An agent that fails to start, or is killed, stays counted. That only costs time. */
void family_grow(struct agent *a)
{
	a->family->several = true;
	(void)atomic_fetch_add_explicit(a->family->agents, 1, memory_order_seq_cst);
}

static pid_t load_pid(const _Atomic pid_t *p)
{
	return atomic_load_explicit(p, memory_order_acquire);
}

/* The slot changes only while this agent still has it. The new agent may already have taken it, and even have left it
 * to another. */
void family_hand_on(struct agent *a, int slot, pid_t agent)
{
	pid_t us = getpid();

	(void)atomic_compare_exchange_strong_explicit(&a->family->members[slot].agent, &us, agent, memory_order_release,
						      memory_order_relaxed);
}

void family_leave(struct agent *a)
{
	if (!a->family->agents)
		return;
	family_give_back(a, (int)a->family->slot);
	(void)atomic_fetch_sub_explicit(a->family->agents, 1, memory_order_seq_cst);
}

static pid_t process_of(pid_t tid)
{
	char text[40];
	int pid = 0;

	return proc_read_status(tid, "Tgid", text, sizeof(text)) == 0 && sscanf(text, "%d", &pid) == 1 ? pid : 0;
}

static bool send_call(const struct agent *a, unsigned route, const struct seccomp_notif *req)
{
	return send(a->family->routes[route][1], req, sizeof(*req), MSG_DONTWAIT | MSG_NOSIGNAL) == sizeof(*req);
}

/* Appends `req` unless it is null, and moves to the route what fits. If anything is left, the route is full, so its
 * reader will call this again. */
static int move_backlog(struct agent *a, unsigned route, const struct seccomp_notif *req)
{
	struct family_backlog *b = &a->family->backlogs[route];
	int r = take_lock(a, LOCK_MEMBERS);

	if (r < 0)
		return r;
	if (req && b->end - b->first == BACKLOG_MAX) {
		r = -ENOBUFS;
	} else if (req) {
		b->v[b->end % BACKLOG_MAX] = *req;
		b->end++;
	}
	while (b->first != b->end && send_call(a, route, &b->v[b->first % BACKLOG_MAX]))
		b->first++;
	drop_lock(a, LOCK_MEMBERS);
	return r;
}

static int hand_on(struct agent *a, unsigned route, const struct seccomp_notif *req)
{
	if (send_call(a, route, req))
		return 0;
	return errno == EAGAIN ? move_backlog(a, route, req) : -errno;
}

/* Passes the call to its guest's agent. If that agent has just ended, so has its guest. If the agent takes no more
 * calls, the guest would wait forever, and is killed. */
static void route_call(struct agent *a, const struct seccomp_notif *req)
{
	pid_t guest = process_of((pid_t)req->pid);

	for (unsigned i = 0; guest && i < FAMILY_MAX; i++) {
		const struct family_member *m = &a->family->members[i];
		int r;

		if (!load_pid(&m->agent) || load_pid(&m->guest) != guest)
			continue;
		r = hand_on(a, m->route % FAMILY_MAX, req);
		if (r < 0) {
			log_warn("agent %d takes no call of its guest, which is ended: %s", load_pid(&m->agent),
				 strerror(-r));
			(void)kill(guest, SIGKILL);
		}
	}
}

static bool is_ours(struct agent *a, pid_t pid)
{
	return thread_find(a, pid) || young_find(a, pid);
}

int family_receive(struct agent *a, int fd, struct seccomp_notif *req)
{
	struct pollfd p = {.fd = fd, .events = POLLIN};
	bool several = a->family->several; /* Another agent may already have taken the call that woke this one. */
	int r = 0;

	/* SECCOMP_IOCTL_NOTIF_RECV blocks if there is no call. */
	if (several && (!try_lock(a, LOCK_RECEIVE) || poll(&p, 1, 0) != 1 || !(p.revents & POLLIN))) {
		drop_lock(a, LOCK_RECEIVE);
		return 0;
	}
	memset(req, 0, sizeof(*req));
	if (ioctl(fd, SECCOMP_IOCTL_NOTIF_RECV, req) < 0)
		r = errno == ENOENT || errno == EINTR ? 0 : -errno;
	else
		r = 1;
	if (several)
		drop_lock(a, LOCK_RECEIVE);
	/* The kernel truncates the signal number, and both nodes index tables by it. */
	if (call_is(req) == SYSC_IS_SIGACTION)
		req->data.args[0] = (uint32_t)req->data.args[0];
	/* Once this agent is the last, only it can create another. */
	a->family->several = atomic_load_explicit(a->family->agents, memory_order_seq_cst) > 1;
	if (r <= 0 || is_ours(a, (pid_t)req->pid))
		return r;
	if (!a->family->routed)
		return -ESRCH;
	route_call(a, req); /* The call is dropped if its agent has just ended, as its guest is about to. */
	return 0;
}

int family_route(const struct agent *a)
{
	return a->family->routed ? a->family->routes[a->family->slot][0] : -1;
}

bool family_receive_routed(struct agent *a, struct seccomp_notif *req)
{
	const struct family_backlog *b;

	if (recv(family_route(a), req, sizeof(*req), MSG_DONTWAIT) != sizeof(*req))
		return false;
	b = &a->family->backlogs[a->family->slot];
	if (b->first != b->end)
		(void)move_backlog(a, a->family->slot, nullptr); /* If the lock is busy, the next call tries again. */
	return is_ours(a, (pid_t)req->pid);
}

int family_make_routes(struct agent *a)
{
	struct agent_family *f = a->family;

	if (f->routed)
		return 0;
	if (!f->backlogs) {
		void *all = mmap(nullptr, FAMILY_MAX * sizeof(*f->backlogs), PROT_READ | PROT_WRITE,
				 MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

		if (all == MAP_FAILED)
			return -errno;
		f->backlogs = all;
	}
	for (unsigned i = 0; i < FAMILY_MAX; i++) {
		if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, f->routes[i]) == 0)
			continue;
		while (i-- > 0) {
			(void)close(f->routes[i][0]);
			(void)close(f->routes[i][1]);
		}
		return -errno;
	}
	f->routed = true;
	return 0;
}

int family_claim(struct agent *a)
{
	struct agent_family *f = a->family;
	uint8_t old[sizeof(struct seccomp_notif)];
	int slot = -EAGAIN, r = take_lock(a, LOCK_MEMBERS);

	for (int i = 0; r == 0 && slot < 0 && i < FAMILY_MAX; i++) {
		pid_t agent = load_pid(&f->members[i].agent);

		/* An agent that was killed could not free its slot. */
		if (agent && (i == (int)f->slot || kill(agent, 0) == 0 || errno != ESRCH))
			continue;
		slot = i;
		atomic_store_explicit(&f->members[i].guest, 0, memory_order_relaxed);
		atomic_store_explicit(&f->members[i].agent, getpid(), memory_order_release);
		f->backlogs[i].first = f->backlogs[i].end;
		while (recv(f->routes[i][0], old, sizeof(old), MSG_DONTWAIT) > 0)
			;
	}
	if (r == 0)
		drop_lock(a, LOCK_MEMBERS);
	return r < 0 ? r : slot;
}

void family_adopt(struct agent *a, int slot, pid_t guest)
{
	assert(slot >= 0 && slot < FAMILY_MAX);
	a->family->members[slot].route = a->family->slot;
	atomic_store_explicit(&a->family->members[slot].guest, guest, memory_order_release);
}

void family_give_back(struct agent *a, int slot)
{
	family_hand_on(a, slot, 0);
}

bool family_has_memory_alone(const struct guest_process *proc)
{
	for (size_t i = 0; i < proc->threads_n; i++) {
		if (proc->threads[i]->fork.active) /* Home is creating the child. */
			return false;
	}
	return !proc->young && !proc->a->family->held && !proc->a->family->shares;
}
