/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Has another process got a file that the guest has open, and so its position? The kernel does not tell, so we look at
 * each descriptor of the node, for some 6 us. The guest's call waits meanwhile.
 * Promise: in doubt it has. The first search is short. The next waits until the last is paid for: by trips that have
 * cost as much, or by fifty times its time. Must not: stop any process for it.
 *
 * The search misses a descriptor in a message whose sender has closed its socket, and processes outside the node's
 * container.
 */
#include "sharers.h"
#include "direct.h"
#include "home/core/deputy.h"
#include "home/shm/in_flight.h"
#include "lent.h"
#include "loans.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/kcmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/threads.h"

#define FIRST_LOOK 5000 /* descriptors; the `.` and `..` of each process count, too */
#define WHOLE_LOOK 200000
#define LOOK_NS (2 * NSEC_PER_SEC) /* on a busy node; the link is taken for broken after six */
#define KTHREADD 2 /* the pid of the maker of kernel threads, but not in a container */
#define LOOK_SHARE 50
#define TRIP_NS (100 * NSEC_PER_USEC)

/* Before it left, the process may have sent descriptors of which we know nothing. */
static bool may_be_on_their_way(const struct shepherd *s)
{
	return s->loans->sharers.passed || in_flight_has_unread(s);
}

static DIR *open_table(pid_t pid, const char *name)
{
	return opendir(proc_path(pid, "%s", name));
}

static bool is_the_copy(const struct sharers_question *q, int other)
{
	if (q->copy && *q->copy < 0)
		*q->copy = other;
	return q->copy && *q->copy == other;
}

/* True also where nobody may look, except for init. */
static bool is_same(const struct shepherd *s, const struct sharers_question *q, pid_t pid, pid_t tid, long other)
{
	long r = syscall(SYS_kcmp, s->pid, tid, KCMP_FILE, (unsigned long)q->fd, other);

	if (r != 0)
		return r < 0 && pid != 1 && errno != EBADF && errno != ESRCH;
	return pid != s->pid || (other != q->fd && !is_the_copy(q, (int)other));
}

struct search {
	const struct shepherd *s;
	struct sharers_question q;
	struct sharers_end *ends; /* not nullptr: these are looked for, in the place of q.fd */
	size_t ends_n;
	int64_t left; /* descriptors; below 0 it has given up */
	uint64_t deadline_ns;
	bool machine; /* not a container */
};

static bool goes_on(struct search *x, int64_t descriptors)
{
	x->left -= descriptors;
	return x->left >= 0 && clock_mono_ns() < x->deadline_ns;
}

/* Has only the inode's number, which all sets share. If a file has that of a pipe, the pipe is merely slow. */
static int read_info(int infos, const char *number, struct descriptor *ret)
{
	_cleanup_close_ int info = openat(infos, number, O_RDONLY | O_CLOEXEC);
	char text[128] = "";
	unsigned flags;
	uint64_t ino;

	if (info < 0 || read(info, text, sizeof(text) - 1) < 0)
		return -errno;
	if (sscanf(text, "pos: %*d flags: %o mnt_id: %*d ino: %" SCNu64, &flags, &ino) != 2)
		return -EPROTO;
	flags &= O_ACCMODE;
	*ret = (struct descriptor){(int)strtol(number, nullptr, 10), DESCRIPTOR_SET, ino,
				   (flags != O_WRONLY ? S_IRUSR : 0) | (flags != O_RDONLY ? S_IWUSR : 0)};
	return 0;
}

/* True: it cannot be looked at. */
static bool note_ends(struct search *x, pid_t pid, pid_t tid, int dir, const char *number, bool link)
{
	struct descriptor other = {0};
	int r = link ? descriptor_at(dir, number, &other) : read_info(dir, number, &other);

	for (struct sharers_end *e = x->ends; r == 0 && e < x->ends + x->ends_n; e++) {
		if (e->of.kind != DESCRIPTOR_SET)
			e->seen |= e->of.ino == other.ino && (e->of.access & other.access);
		else if (other.kind == DESCRIPTOR_SET)
			e->seen |= is_same(x->s, &(struct sharers_question){e->of.fd}, pid, tid, other.fd);
	}
	return r < 0 && r != -ENOENT && r != -ESRCH && pid != 1;
}

/* Only its own user may list the `fd` of a process; for `fdinfo` CAP_SYS_PTRACE is enough (Linux 5.14). init may be
 * closed even to us. True also if the search gives up. */
static bool thread_has_it(struct search *x, pid_t pid, pid_t tid)
{
	_cleanup_closedir_ DIR *links = x->ends ? open_table(tid, "fd") : nullptr;
	_cleanup_closedir_ DIR *numbers = links || (pid == 1 && x->machine) ? nullptr : open_table(tid, "fdinfo");
	DIR *dir = links ? links : numbers;
	struct dirent *e;

	if (!dir)
		return pid != 1 && errno != ENOENT && errno != ESRCH;
	while ((e = readdir(dir))) {
		if (!goes_on(x, 1))
			return true;
		if (e->d_name[0] == '.')
			continue;
		if (x->ends ? note_ends(x, pid, tid, dirfd(dir), e->d_name, links)
			    : is_same(x->s, &x->q, pid, tid, strtol(e->d_name, nullptr, 10)))
			return true;
	}
	return false;
}

/* The kernel's own threads, of which a large machine has a thousand, share one empty table: kernel/kthread.c. */
static bool is_kernel_thread(pid_t pid)
{
	return syscall(SYS_kcmp, KTHREADD, pid, KCMP_FILES, 0UL, 0UL) == 0;
}

/* A machine's init has many descriptors and no file of a program, but a container's may be a script. */
static bool process_has_it(struct search *x, pid_t pid)
{
	_cleanup_thread_walk_ struct thread_walk w = {.pid = pid};

	if (x->machine && (pid == 1 ? !x->ends : is_kernel_thread(pid)))
		return false;
	for (pid_t tid; (tid = thread_walk_next_table(&w));) {
		if (thread_has_it(x, pid, tid))
			return true;
	}
	return false;
}

/* True: others have them all. */
static bool mark_ends(struct search *x, pid_t pid, bool all_seen)
{
	bool all_shared = true;

	for (struct sharers_end *e = x->ends; e < x->ends + x->ends_n; e++) {
		if ((e->seen || all_seen) && e->is != END_SHARED)
			e->is = e->of.kind != DESCRIPTOR_SET && idle_ancestors_excuse(x->q.but, pid) ? END_OF_WAITERS
												     : END_SHARED;
		e->seen = false;
		all_shared &= e->is == END_SHARED;
	}
	return all_shared;
}

static bool is_sharer(struct search *x, pid_t pid)
{
	bool has;

	if (pid <= 0 || pid == getpid() || pid == x->q.excused || (x->q.duplicates && pid == x->s->pid))
		return false;
	has = process_has_it(x, pid);
	if (has && !goes_on(x, 0))
		return true;
	return x->ends ? mark_ends(x, pid, has) : has && !idle_ancestors_excuse(x->q.but, pid);
}

/* Where it has ended: at a sharer, or as it has given up; 0: at the end. The likeliest ones come first. */
static pid_t search_all(struct search *x, pid_t last)
{
	_cleanup_closedir_ DIR *proc = opendir("/proc");
	struct proc_stat st;
	struct dirent *e;

	if (!proc || proc_read_stat(x->s->pid, &st) < 0)
		return x->s->pid;
	if (is_sharer(x, last))
		return last;
	if (is_sharer(x, st.ppid))
		return st.ppid;
	while ((e = readdir(proc))) {
		pid_t pid = (pid_t)strtol(e->d_name, nullptr, 10);

		if (is_sharer(x, pid))
			return pid;
	}
	return 0;
}

bool sharers_may_look(const struct shepherd *s)
{
	return clock_mono_ns() >= s->loans->sharers.look_ns;
}

void sharers_note_trip(struct deputy *d)
{
	struct sharers *all = &d->s->loans->sharers;

	all->look_ns -= MIN(all->look_ns, TRIP_NS * LOOK_SHARE);
	all->passed |= in_flight_call_sends(d);
}

static enum sharers_answer give_up(struct shepherd *s, bool whole)
{
	s->loans->sharers.crowd = whole ? CROWD_TOO_LARGE : CROWD_LARGE;
	if (!whole)
		return SHARERS_LATER;
	log_info(
	    "process %d: more than %d descriptors are open on this node, so its channels and old files cost a trip "
	    "for each call",
	    s->pid, WHOLE_LOOK);
	return SHARERS_SOME;
}

static enum sharers_answer put_off(const struct shepherd *s)
{
	log_info(
	    "process %d: this node is too busy to search its descriptors, so its channels and old files cost a trip "
	    "for each call until the next try",
	    s->pid);
	return SHARERS_LATER;
}

static enum sharers_answer search_node(struct shepherd *s, struct search x)
{
	struct sharers *all = &s->loans->sharers;
	bool whole = x.q.urgent || all->crowd == CROWD_LARGE;
	uint64_t used = clock_cpu_ns();
	pid_t found = -1;

	if (!x.q.urgent && !sharers_may_look(s))
		return SHARERS_LATER;
	/* A socket that is in use nearly always has something unread. */
	if (all->crowd == CROWD_TOO_LARGE || (!x.ends && may_be_on_their_way(s)))
		return SHARERS_SOME;
	x.machine = proc_shows_machine();
	x.left = whole ? WHOLE_LOOK : FIRST_LOOK;
	x.deadline_ns = clock_mono_ns() + LOOK_NS;
	if (!x.ends || !may_be_on_their_way(s) || !in_flight_any_on_node())
		found = search_all(&x, all->last);
	all->look_ns = clock_mono_ns() + (clock_cpu_ns() - used) * LOOK_SHARE;
	if (found <= 0)
		return found ? SHARERS_LATER : SHARERS_NONE;
	if (!goes_on(&x, 0))
		return x.left < 0 ? give_up(s, whole) : put_off(s);
	all->last = found;
	return SHARERS_SOME;
}

enum sharers_answer sharers_find(struct shepherd *s, struct sharers_question q)
{
	return search_node(s, (struct search){s, q});
}

enum sharers_answer sharers_mark(struct shepherd *s, struct sharers_end *v, size_t n, struct waiters *but)
{
	return search_node(s, (struct search){s, {.duplicates = true, .but = but}, v, n});
}

/* `godwit run --retry` keeps the files of its command, and touches them only when that has ended. */
static pid_t attending_parent(pid_t pid)
{
	struct proc_stat st;

	return proc_read_stat(pid, &st) == 0 && proc_read_stat(st.ppid, &st) == 0 && !strcmp(st.comm, "godwit") ? st.pid
														: 0;
}

void loans_forget_sharers(struct shepherd *s)
{
	s->loans->sharers.waiters = idle_ancestors_find(attending_parent(s->pid) ?: s->pid);
}

bool loans_position_is_own(struct shepherd *s, int fd, bool may_search)
{
	struct sharers_question q = {fd, .duplicates = true, .but = &s->loans->sharers.waiters, .urgent = true};

	if (direct_is_own(s, fd))
		return true;
	q.excused = may_search ? attending_parent(s->pid) : 0;
	return may_search && sharers_find(s, q) == SHARERS_NONE;
}

bool loans_sharers_sleep(struct shepherd *s)
{
	return idle_ancestors_sleep(&s->loans->sharers.waiters);
}
