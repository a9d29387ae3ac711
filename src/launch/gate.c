/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit-gate: makes those openers of a leased file wait that the lease itself would refuse or miss (base/leases.h).
 * It has the node's one fanotify group for that, and listens at descriptor 0.
 * Promise: readers, and writers that the kernel will hold, pass without a word from any holder. The others wait until
 * the leases are gone, which we enforce after LEASES_LEAST_SECONDS. Nobody is refused. If we die, all pass.
 * Must not: open a file outside /proc once a mark is set, as we could wait for ourselves.
 *
 * do_dentry_open() counts a writer, then asks fanotify, and only then breaks leases. The mark cannot replace the lease,
 * because it misses truncate(2) and does not tell who has the file open already.
 *
 * We outlive the launcher for as long as holders are connected. The next launcher starts another gate for new ones.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/fanotify.h>
#include <sys/param.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/threads.h"
#include "base/file.h"
#include "base/leases.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/oom.h"
#include "base/sock.h"
#include "privilege/own_filter.h"

static constexpr uint64_t WAIT_NS = LEASES_LEAST_SECONDS * NSEC_PER_SEC;
static constexpr uint64_t RETRY_NS = 20 * NSEC_PER_USEC;
static constexpr uint64_t ASLEEP_NS = NSEC_PER_SEC; /* An opener has so long to fall asleep in its call. */
/* The kernel refuses an opener if we have no descriptor for its event, so this many stay free. */
static constexpr int SPARE_FDS = 64;

struct holder {
	int socket, pidfd;
	pid_t pid;
	struct loop_watch *messages, *end;
};

struct inode {
	dev_t dev;
	ino_t ino;
};

struct lease {
	struct lease *next;
	struct holder *holder;
	int number; /* of the holder's descriptor */
	int path; /* O_PATH, which keeps no lock and counts as no reader */
	struct inode inode;
	bool wanted;
	bool bars; /* GATE_BAR */
};

struct opener {
	struct opener *next;
	int event; /* the file, as fanotify has opened it for us */
	pid_t tid; /* 0: it is outside our pid namespace */
	struct inode inode;
	uint64_t since_ns;
	struct loop_watch *timer;
	bool waits; /* for the leases to end */
};

static struct {
	struct loop *loop;
	struct loop_watch *listener; /* nullptr: the launcher has ended */
	int group, fd_limit;
	unsigned holders;
	struct lease *leases;
	struct opener *openers;
} gate;

static bool is_same(struct inode a, struct inode b)
{
	return a.dev == b.dev && a.ino == b.ino;
}

/* Asks no file server. */
static struct inode inode_of(int fd)
{
	struct statx st = {};

	(void)statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_INO, &st);
	return (struct inode){(dev_t)st.stx_dev_major << 32 | st.stx_dev_minor, st.stx_ino};
}

/* Returns the first lease on the inode from `l` on. */
static struct lease *find_lease(struct lease *l, struct inode inode)
{
	while (l && !is_same(l->inode, inode))
		l = l->next;
	return l;
}

static struct opener *find_waiting(struct inode inode)
{
	struct opener *o = gate.openers;

	while (o && !(o->waits && is_same(o->inode, inode)))
		o = o->next;
	return o;
}

static void tell_holder(const struct holder *h, enum gate_type type, int value)
{
	(void)!sock_send_fd(h->socket, &(struct gate_message){type, value}, sizeof(struct gate_message), -1);
}

static void allow(int event)
{
	(void)!write(gate.group, &(struct fanotify_response){event, FAN_ALLOW}, sizeof(struct fanotify_response));
	(void)close(event);
}

static void admit(struct opener *o)
{
	struct opener **at = &gate.openers;

	while (*at != o)
		at = &(*at)->next;
	*at = o->next;
	allow(o->event);
	loop_remove(o->timer);
	free(o);
}

/* ---- leases ----------------------------------------------------------------------------------------------------- */

static int change_mark(unsigned how, int path)
{
	char link[40];

	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", path);
	return fanotify_mark(gate.group, how, FAN_OPEN_PERM, AT_FDCWD, link);
}

static int add_lease(struct holder *h, int number, bool bars)
{
	_cleanup_free_ struct lease *l = malloc(sizeof(*l));
	_cleanup_close_ int path = -1;

	path = open(proc_path(h->pid, "fd/%d", number), O_PATH | O_CLOEXEC);
	if (!l || path < 0 || path > gate.fd_limit / 2)
		return -ENOLCK;
	*l = (struct lease){.next = gate.leases, .holder = h, .number = number, .path = path, .inode = inode_of(path)};
	l->bars = bars;
	if (find_waiting(l->inode))
		return -EAGAIN;
	if (change_mark(FAN_MARK_ADD, path) < 0)
		return -ENOLCK;
	(void)take_fd(&path);
	gate.leases = take_ptr(l);
	return 0;
}

/* Removes the holder's lease with that number, or all of them for -1. */
static void remove_leases(const struct holder *h, int number)
{
	for (struct lease **at = &gate.leases, *l; (l = *at);) {
		if (l->holder != h || (number >= 0 && l->number != number)) {
			at = &l->next;
			continue;
		}
		*at = l->next;
		if (!find_lease(gate.leases, l->inode)) {
			(void)change_mark(FAN_MARK_REMOVE, l->path);
			for (struct opener *o; (o = find_waiting(l->inode));)
				admit(o);
		}
		(void)close(l->path);
		free(l);
	}
}

/* This is what the kernel does after fs.lease-break-time. */
static void end_leases_by_force(struct inode inode)
{
	for (struct lease *l; (l = find_lease(gate.leases, inode));) {
		_cleanup_close_ int same = pidfd_getfd(l->holder->pidfd, l->number, 0);

		if (same >= 0 && is_same(inode_of(same), inode) && fcntl(same, F_SETLEASE, F_UNLCK) == 0)
			log_warn("helper %d has kept a writer waiting for %d s, and loses its lease", l->holder->pid,
				 LEASES_LEAST_SECONDS);
		remove_leases(l->holder, l->number);
	}
}

/* ---- openers ---------------------------------------------------------------------------------------------------- */

enum verdict { PASSES, WAITS, NOT_ASLEEP, UNKNOWN };

/* Events have no flags, but the kernel shows the arguments of a sleeping thread's call. */
static enum verdict judge_by_flags(pid_t tid)
{
	int flags = thread_open_flags(tid);

	if (flags < 0)
		return flags == -EAGAIN ? NOT_ASLEEP : UNKNOWN;
	return flags & ((flags & O_ACCMODE) == O_RDONLY ? O_TRUNC : O_NONBLOCK) ? WAITS : PASSES;
}

/* The opener is counted already, so another lease is refused exactly if it writes. */
static enum verdict judge_by_lease(int event)
{
	if (fcntl(event, F_SETLEASE, F_RDLCK) < 0)
		return errno == EAGAIN ? WAITS : PASSES;
	(void)fcntl(event, F_SETLEASE, F_UNLCK);
	return PASSES;
}

/* Returns true if the opener is a holder itself, or the deputy of one. Such a one must not wait here, where nothing can
 * interrupt it. It meets the lease, and its holder repeats the call. */
static bool tell_holders(const struct opener *o)
{
	char process[24] = "", tracer[24] = "";
	bool own = false;

	if (o->tid && proc_read_status(o->tid, "Tgid", process, sizeof(process)) >= 0)
		(void)!proc_read_status(o->tid, "TracerPid", tracer, sizeof(tracer));
	for (struct lease *l = gate.leases; (l = find_lease(l, o->inode)); l = l->next) {
		own |= l->holder->pid == strtol(process, nullptr, 10) || l->holder->pid == strtol(tracer, nullptr, 10);
		if (l->wanted)
			continue;
		l->wanted = true;
		tell_holder(l->holder, GATE_WANTED, l->number);
		(void)pidfd_send_signal(l->holder->pidfd, SIGIO, nullptr, 0);
	}
	return own;
}

static void on_timeout(void *arg)
{
	struct opener *o = arg;

	o->timer = nullptr;
	end_leases_by_force(o->inode);
}

static void judge(void *arg)
{
	struct opener *o = arg;
	const struct lease *newest = find_lease(gate.leases, o->inode);
	enum verdict v = !newest ? PASSES : newest->bars ? WAITS : judge_by_flags(o->tid);
	uint64_t now = clock_mono_ns();

	o->timer = nullptr;
	if (v == UNKNOWN || (v == NOT_ASLEEP && now > o->since_ns + ASLEEP_NS))
		v = judge_by_lease(o->event);
	o->waits = v == WAITS && !tell_holders(o);
	if (o->waits)
		o->timer = loop_add_timer(gate.loop, now + WAIT_NS, on_timeout, o);
	else if (v == NOT_ASLEEP)
		o->timer = loop_add_timer(gate.loop, now + MAX(RETRY_NS, (now - o->since_ns) / 2), judge, o);
	if (!o->timer)
		admit(o);
}

static void on_opener(void *, int group, uint32_t)
{
	struct fanotify_event_metadata m;
	struct opener *o;

	if (read(group, &m, sizeof(m)) != sizeof(m) || m.fd < 0)
		return;
	o = m.fd < gate.fd_limit - SPARE_FDS ? malloc(sizeof(*o)) : nullptr;
	if (!o) {
		allow(m.fd);
		return;
	}
	*o = (struct opener){gate.openers, m.fd, m.pid, inode_of(m.fd), clock_mono_ns()};
	gate.openers = o;
	judge(o);
}

/* ---- holders ---------------------------------------------------------------------------------------------------- */

static void end_if_unused(void)
{
	if (!gate.listener && !gate.holders)
		loop_stop(gate.loop, 0);
}

static void remove_holder(void *arg, int, uint32_t)
{
	struct holder *h = arg;

	remove_leases(h, -1);
	loop_remove(h->messages);
	loop_remove(h->end);
	(void)close(h->socket);
	cleanup_closep(&h->pidfd);
	free(h);
	gate.holders--;
	end_if_unused();
}

static void add_holder(int socket);

static void on_message(void *arg, int socket, uint32_t events)
{
	struct holder *h = arg;
	struct gate_message m;
	_cleanup_close_ int passed = -1;
	ssize_t n = sock_recv_fd(socket, &m, sizeof(m), &passed);

	if (n == -EAGAIN)
		return;
	if (n != sizeof(m) || m.value < 0)
		remove_holder(h, socket, events);
	else if (m.type == GATE_HOLD || m.type == GATE_BAR)
		tell_holder(h, GATE_HELD, add_lease(h, m.value, m.type == GATE_BAR));
	else if (m.type == GATE_DROP)
		remove_leases(h, m.value);
	else if (m.type == GATE_FORKED)
		add_holder(take_fd(&passed));
}

/* Takes over the socket. A child of the holder may inherit that, so its end does not show that the holder has died. */
static void add_holder(int socket)
{
	struct holder *h = socket >= 0 && socket < gate.fd_limit / 2 ? calloc(1, sizeof(*h)) : nullptr;
	uid_t uid;
	gid_t gid;

	if (!h) {
		cleanup_closep(&socket);
		return;
	}
	gate.holders++;
	h->socket = socket;
	h->pidfd = sock_peer_cred(socket, &h->pid, &uid, &gid) < 0 ? -1 : pidfd_open(h->pid, 0);
	h->messages = loop_add_fd(gate.loop, socket, EPOLLIN, on_message, h);
	h->end = h->pidfd < 0 ? nullptr : loop_add_fd(gate.loop, h->pidfd, EPOLLIN, remove_holder, h);
	if (!h->messages || !h->end)
		remove_holder(h, socket, 0);
}

static void on_connection(void *, int listener, uint32_t)
{
	add_holder(accept4(listener, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
}

static void on_signal(void *, int signo)
{
	if (signo != SIGTERM || !gate.listener) /* SIGIO: truncate(2) has met the lease of judge_by_lease() */
		return;
	loop_remove(take_ptr(gate.listener));
	(void)close(STDIN_FILENO);
	end_if_unused();
}

static int set_up(struct err *e)
{
	struct rlimit files = {};
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGTERM);
	(void)sigaddset(&set, SIGIO);
	(void)signal(SIGPIPE, SIG_IGN);
	(void)!oom_protect();
	tzset(); /* The log would open /etc/localtime for its first line. */
	(void)getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max = MIN(files.rlim_max, 1 << 20);
	gate.fd_limit = (int)files.rlim_cur;
	if (setrlimit(RLIMIT_NOFILE, &files) < 0 || loop_new(&gate.loop) < 0 ||
	    loop_add_signals(gate.loop, &set, on_signal, nullptr) < 0 || prctl(PR_SET_PDEATHSIG, SIGTERM) < 0)
		return err_set(e, -ENOMEM, "the loop cannot be set up");
	gate.group = fanotify_init(FAN_CLASS_CONTENT | FAN_CLOEXEC | FAN_NONBLOCK | FAN_REPORT_TID |
				       FAN_UNLIMITED_QUEUE | FAN_UNLIMITED_MARKS,
				   O_RDONLY | O_LARGEFILE | O_CLOEXEC);
	if (gate.group < 0)
		return err_set(e, -errno, "fanotify is not available: %s", strerror(errno));
	gate.listener = loop_add_fd(gate.loop, STDIN_FILENO, EPOLLIN, on_connection, nullptr);
	if (!gate.listener || !loop_add_fd(gate.loop, gate.group, EPOLLIN, on_opener, nullptr))
		return err_set(e, -EINVAL, "descriptor 0 is no socket; only godwit-launcher starts this program");
	return own_filter_drop_and_enter(OWN_GATE, e);
}

int main(void)
{
	struct err e = {};

	log_open("godwit-gate", LOG_INFO_);
	if (set_up(&e) < 0) {
		log_info("this node takes no leases, so its files are slower to read elsewhere: %s", e.text);
		return 1;
	}
	return loop_run(gate.loop) < 0;
}
