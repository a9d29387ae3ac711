/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Facts of a process from /proc; see inspect.h. proc(5) describes the files. */
#include "inspect.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/capability.h>
#include <linux/futex.h>
#include <linux/kcmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/personality.h>
#include <sys/stat.h>
#include <unistd.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include "base/file.h"
#include "../base/file.h"
#include "../base/freezer.h"
#include "../base/overcommit.h"
#include "../base/rlimits.h"
#include "../base/threads.h"
#include "../privilege/own_filter.h"
#include "../wire/reasons.h"
#include "alone.h"
#include "at_home.h"
#include "io_uring.h"
#include "pages.h"
#include "procfs_live.h"
#include "shared_vm.h"
#include "sparse.h"
#include "uprobes.h"
#include "watchers.h"

static bool has_reason(const struct inspect *x, enum reason reason)
{
	for (size_t i = 0; i < x->n; i++) {
		if (x->reasons[i].reason == reason)
			return true;
	}
	return false;
}

static void add(struct inspect *x, enum reason reason, const char *fmt, ...) _printf_(3, 4);
static void add(struct inspect *x, enum reason reason, const char *fmt, ...)
{
	struct inspect_reason *r = &x->reasons[x->n];
	va_list ap;

	if (has_reason(x, reason) || x->n == INSPECT_REASONS_MAX)
		return;
	r->reason = reason;
	va_start(ap, fmt);
	(void)vsnprintf(r->sentence, sizeof(r->sentence), fmt, ap);
	va_end(ap);
	x->n++;
}

/* The text behind "Name:" in a file of such lines, or nullptr. */
static const char *field(const char *text, const char *name)
{
	size_t n = strlen(name);

	for (const char *p = text; p; p = strchr(p, '\n')) {
		if (*p == '\n')
			p++;
		if (strncmp(p, name, n) == 0 && p[n] == ':')
			return p + n + 1 + strspn(p + n + 1, " \t");
	}
	return nullptr;
}

static uint64_t number(const char *text, const char *name, int base)
{
	const char *p = field(text, name);

	return p ? strtoull(p, nullptr, base) : 0;
}

/* For the thread or its process, blocked or not. */
static uint64_t waiting(const char *text)
{
	return number(text, "SigPnd", 16) | number(text, "ShdPnd", 16);
}

static void take_signals(struct inspect *x, const char *text)
{
	const char *state = field(text, "State");

	x->state = state ? *state : '?';
	x->sig_blocked = number(text, "SigBlk", 16);
	x->sig_waiting = waiting(text);
	x->sig_ignored = number(text, "SigIgn", 16);
	x->sig_caught = number(text, "SigCgt", 16);
}

int inspect_signals(pid_t pid, struct inspect *ret)
{
	_cleanup_free_ char *text = nullptr;
	int r = proc_read_status_text(pid, &text);

	if (r == 0)
		take_signals(ret, text);
	return r;
}

/* UINT64_MAX: not known. */
static uint64_t number_of(pid_t pid, const char *name)
{
	char text[24];

	return proc_read_status(pid, name, text, sizeof(text)) < 0 ? UINT64_MAX : strtoull(text, nullptr, 10);
}

/* Such as spilled-pages, which a shepherd starts. */
static bool runs_our_program(pid_t pid)
{
	struct stat ours, theirs;

	return stat("/proc/self/exe", &ours) == 0 && stat(proc_path(pid, "exe"), &theirs) == 0 &&
	       ours.st_dev == theirs.st_dev && ours.st_ino == theirs.st_ino;
}

/* As it began. The first process of a container may be godwitd, which adds one. */
static uint64_t filters_of_init(void)
{
	struct proc_stat st;

	return number_of(1, "Seccomp_filters") - (proc_read_stat(1, &st) == 0 && !strcmp(st.comm, "godwitd"));
}

/* All processes of a container, or of WSL, have the same seccomp filters. Those do not confine, as the deputy makes the
 * forwarded calls under them. /proc shows only a count, so it has to equal init's and the one that we began with. A
 * process that entered by nsenter(1) may reach that count with a filter of its own; without privilege, it has then set
 * no_new_privs. */
static bool has_own_filter(pid_t pid, const char *status)
{
	uint64_t filters = number(status, "Seccomp_filters", 10), ours;

	if (!number(status, "Seccomp", 10))
		return false;
	ours = number_of(getpid(), "Seccomp_filters");
	if (filters == ours && runs_our_program(pid))
		return false;
	return !filters || filters != filters_of_init() || filters != ours - own_filter_is_on() ||
	       number(status, "NoNewPrivs", 10) > own_filter_found_no_new_privs();
}

/* A shepherd traces a process at home only until a call has ended: src/home/move/linger.c. */
static void check_tracer(struct inspect *x, pid_t tracer)
{
	struct proc_stat st = {0};

	if (tracer == getpid())
		x->is_our_tracee = true;
	else if (tracer && proc_read_stat(tracer, &st) == 0 && strcmp(st.comm, SHEPHERD_REST_COMM) == 0)
		add(x, REASON_BUSY, "a call that its last move has interrupted has yet to end");
	else if (tracer && strcmp(st.comm, SHEPHERD_COMM) == 0)
		add(x, REASON_BUSY, "it has just been made by a process that is away");
	else if (tracer)
		add(x, REASON_TRACED, "process %d traces it", tracer);
}

/* As after `unshare -r`: there is no other id to change to. */
static bool maps_one_id(pid_t pid, const char *name)
{
	char text[128];
	unsigned n, more;

	return file_read_small(proc_path(pid, "%s", name), text, sizeof(text)) > 0 &&
	       sscanf(text, "%*u %*u %u %u", &n, &more) == 1 && n == 1;
}

static bool ids_differ(const char *line)
{
	unsigned v[4];

	return line && sscanf(line, "%u %u %u %u", &v[0], &v[1], &v[2], &v[3]) == 4 &&
	       (v[1] != v[0] || v[2] != v[0] || v[3] != v[0]);
}

/* A change of its ids gives its /proc to root: commit_creds() in kernel/cred.c. Its shepherd has its real user, and
 * could then never bring it home. */
static bool may_hide(const char *text, pid_t pid)
{
	const uint64_t rights = 1ULL << CAP_SETUID | 1ULL << CAP_SETGID;

	return (ids_differ(field(text, "Uid")) || ids_differ(field(text, "Gid")) ||
		number(text, "CapPrm", 16) & rights) &&
	       number(text, "Uid", 10) && !(maps_one_id(pid, "uid_map") && maps_one_id(pid, "gid_map"));
}

static void note_wait(struct inspect *x, pid_t tid)
{
	if (x->waiter || has_reason(x, REASON_FROZEN))
		return;
	x->waiter = tid;
	add(x, REASON_UNINTERRUPTIBLE, "it waits in the kernel and cannot be stopped now");
}

static void check_status(struct inspect *x, const char *text, pid_t pid)
{
	const char *ns = field(text, "NSpid");
	unsigned levels = 0;
	char *end;

	take_signals(x, text);
	x->inner_pid = pid;
	check_tracer(x, (pid_t)number(text, "TracerPid", 10));
	if (has_own_filter(pid, text))
		add(x, REASON_SECCOMP, "it has a system-call filter of its own");
	if (may_hide(text, pid))
		add(x, REASON_NOT_DUMPABLE, "it can change its user or group ids, and then nobody could look at it");
	x->threads = number(text, "Threads", 10);
	if (x->state == 'Z' && x->threads > 1)
		add(x, REASON_THREADS, "its main thread has ended, but others go on");
	else if (x->state == 'Z' || x->state == 'X')
		add(x, REASON_ZOMBIE, "it has already ended and waits for its parent");
	if ((x->state == 'D' || x->state == 'S' || x->state == 'T') && freezer_holds(pid))
		add(x, REASON_FROZEN, FREEZER_WORDS);
	else if (x->state == 'D')
		note_wait(x, pid);
	for (; ns && *ns && *ns != '\n'; ns = end) {
		x->inner_pid = (pid_t)strtol(ns, &end, 10);
		if (end == ns)
			break;
		levels++;
	}
	/* NSpid of a file in our own /proc begins at our own namespace. */
	if (levels > 1)
		add(x, REASON_NESTED_PIDNS, "it lives in a pid namespace of its own, where it is process %d",
		    x->inner_pid);
}

/* Containers get a time namespace with the same clocks, too. A kernel without such namespaces has no such files. */
static void check_clocks(struct inspect *x, pid_t pid)
{
	char its[128], ours[128];
	struct stat a, b;

	if (stat(proc_path(pid, "ns/time"), &a) < 0 || stat("/proc/self/ns/time", &b) < 0 || a.st_ino == b.st_ino)
		return;
	if (file_read_small(proc_path(pid, "timens_offsets"), its, sizeof(its)) > 0 &&
	    file_read_small("/proc/self/timens_offsets", ours, sizeof(ours)) > 0 && strcmp(its, ours) != 0)
		add(x, REASON_TIME_NAMESPACE, "it lives in a time namespace with other clocks");
}

/* 0: there is none. */
static ino_t namespace_of(pid_t tid, const char *name)
{
	struct stat st;

	return stat(proc_path(tid, "ns/%s", name), &st) < 0 ? 0 : st.st_ino;
}

/* Then it has given back what it shared. The figures of the whole process would be a sum over all its threads. */
static bool is_ending(pid_t tid, struct proc_stat *st)
{
	return proc_read_thread_stat(tid, tid, st) < 0 || (st->flags & PROC_EXITING);
}

/* unshare(2) and setns(2) have these two take effect at the next fork(). A pid namespace that has no process yet has no
 * name. */
static void check_for_children(struct inspect *x, pid_t tid)
{
	struct proc_stat st;

	if (namespace_of(tid, "pid_for_children") != x->pid_namespace && !is_ending(tid, &st))
		add(x, REASON_NESTED_PIDNS, "its children get another pid namespace");
	if (namespace_of(tid, "time_for_children") != x->time_namespace && !is_ending(tid, &st))
		add(x, REASON_TIME_NAMESPACE, "its children get another time namespace");
}

static void check_namespaces(struct inspect *x, pid_t pid)
{
	x->pid_namespace = namespace_of(pid, "pid");
	x->time_namespace = namespace_of(pid, "time");
	check_clocks(x, pid);
	check_for_children(x, pid);
}

static void check_policy(struct inspect *x, const struct proc_stat *st)
{
	if (st->policy != 0 && st->policy != 3 && st->policy != 5) /* other, batch, idle */
		add(x, REASON_REALTIME, "it has real-time scheduling policy %u", st->policy);
}

static void check_stat(struct inspect *x, const struct proc_stat *st)
{
	(void)snprintf(x->comm, sizeof(x->comm), "%s", st->comm);
	if (st->flags & PROC_KTHREAD)
		add(x, REASON_KERNEL_THREAD, "it is a kernel thread");
	if (st->pid == 1)
		add(x, REASON_INIT, "it is the init process");
	check_policy(x, st);
	x->mm = inspect_memory_fields(st);
}

struct image_mm inspect_memory_fields(const struct proc_stat *st)
{
	return (struct image_mm){
	    .start_code = st->start_code,
	    .end_code = st->end_code,
	    .start_data = st->start_data,
	    .end_data = st->end_data,
	    .start_brk = st->start_brk,
	    .brk = st->start_brk,
	    .start_stack = st->start_stack,
	    .arg_start = st->arg_start,
	    .arg_end = st->arg_end,
	    .env_start = st->env_start,
	    .env_end = st->env_end,
	};
}

/* As the kernel has made it: a host makes its own in that way. */
static bool has_vdso(const struct image_maps *m)
{
	unsigned n = 0;

	for (size_t i = 0; i < m->n; i++) {
		const struct image_vma *v = &m->v[i];

		if (v->flags & VMA_VDSO)
			n += v->prot == (PROT_READ | PROT_EXEC) ? 1 : 2;
	}
	return n == 1;
}

static void add_shared(struct inspect *x, pid_t pid, const struct image_vma *v)
{
	char link[MAPS_LINK_SIZE], name[120] = "";

	maps_link(link, pid, v);
	if (v->file && !(v->flags & VMA_NAMELESS) && !has_reason(x, REASON_SHARED_MEMORY))
		(void)maps_link_name(link, name, sizeof(name));
	add(x, REASON_SHARED_MEMORY, "it maps %" PRIu64 " KiB of shared %s at %#" PRIx64 "%s%s",
	    (v->end - v->start) >> 10, v->prot & PROT_WRITE ? "writable memory" : "memory that it may make writable",
	    v->start, *name ? ": " : "", name);
}

static void check_maps(struct inspect *x, pid_t pid, const struct image_maps *m, bool alone)
{
	static const struct {
		uint32_t flag;
		enum reason reason;
		const char *what;
	} bad[] = {
	    {VMA_HUGETLB, REASON_HUGETLB, "it maps huge pages explicitly"},
	    {VMA_DEVICE, REASON_DEVICE, "it maps a device"},
	    {VMA_LOCKED, REASON_LOCKED, "it has more than 64 KiB of locked memory, some of it"},
	    {VMA_SEALED, REASON_SEALED, "it has sealed mappings"},
	    {VMA_KEYED, REASON_PROTECTION_KEY, "it guards memory with a protection key"},
	    {VMA_UFFD, REASON_UFFD, "it handles its own page faults"},
	    {VMA_SHADOW_STACK, REASON_SHADOW_STACK, "it uses a shadow stack"},
	};
	uint64_t locked = 0;

	for (size_t i = 0; i < m->n; i++)
		locked += m->v[i].flags & VMA_LOCKED ? m->v[i].end - m->v[i].start : 0;
	for (size_t i = 0; i < m->n; i++) {
		const struct image_vma *v = &m->v[i];

		if (v->flags & (VMA_VDSO | VMA_VVAR))
			continue;
		if ((alone && (v->flags & VMA_NAMELESS)) || (v->flags & (VMA_AT_HOME | VMA_DONTFORK)) == VMA_AT_HOME)
			; /* it is shared with nobody, or stays at home */
		else if ((v->flags & VMA_SHARED) && (v->flags & VMA_MAYWRITE))
			add_shared(x, pid, v);
		else if ((v->flags & VMA_SHARED) && !v->file)
			add(x, REASON_SHARED_MEMORY, "it maps shared memory without a file at %#" PRIx64, v->start);
		for (size_t k = 0; k < ARRAY_SIZE(bad); k++) {
			if ((v->flags & bad[k].flag) && (bad[k].flag != VMA_LOCKED || locked > IMAGE_LOCKED_MAX))
				add(x, bad[k].reason, "%s at %#" PRIx64, bad[k].what, v->start);
		}
		if (v->start <= x->mm.start_brk && x->mm.start_brk <= v->end && !v->file)
			x->mm.brk = v->end;
	}
	if (locked > x->limit_locked)
		add(x, REASON_LOCKED,
		    "it has locked more memory than its RLIMIT_MEMLOCK allows, and could not come back");
	if (!has_vdso(m))
		add(x, REASON_NO_VDSO, "it has no vdso, or has changed it");
}

/* Comes before check_maps(), which would only call them shared memory or a device. */
static void check_rings(struct inspect *x, pid_t pid, const struct image_maps *m)
{
	static const struct {
		enum reason reason;
		const char *what;
	} bad[] = {
	    [URING_BUSY] = {REASON_BUSY, "its io_uring has a request in flight"},
	    [URING_POLLED] = {REASON_DESCRIPTOR,
			      "a thread of the kernel polls its io_uring; Julia and other programs with "
			      "libuv do without that if they start with UV_USE_IO_URING=0"},
	    [URING_CLOSED] = {REASON_DESCRIPTOR,
			      "it has an io_uring, and this node needs Linux 6.10 or newer to move that"},
	    [URING_OTHER] = {REASON_DESCRIPTOR, "it uses io_uring, which only works at home"},
	};
	enum uring_state state = uring_state_of(pid, m);

	x->rings = state != URING_NONE;
	if (bad[state].what)
		add(x, bad[state].reason, "%s", bad[state].what);
}

/* The deputy's threads run calls for the guest's: what one thread has of its own must not make a difference. */
static void check_thread(struct inspect *x, pid_t pid, pid_t tid, const char *main_status)
{
	static const char *const same[] = {"Uid", "Gid", "CapEff", "CapPrm", "NoNewPrivs"};
	static const struct {
		int type;
		const char *what;
	} shared[] = {{KCMP_FILES, "descriptors"}, {KCMP_FS, "working directory"}};
	_cleanup_free_ char *text = nullptr;
	struct proc_stat st, now;

	if (proc_read_status_text(tid, &text) < 0 || is_ending(tid, &st))
		return;
	check_tracer(x, (pid_t)number(text, "TracerPid", 10));
	if (st.flags & PROC_IO_WORKER)
		add(x, REASON_THREADS, "its thread %d is one that the kernel has made for io_uring", tid);
	if (has_own_filter(tid, text))
		add(x, REASON_SECCOMP, "it has a system-call filter of its own");
	for (size_t i = 0; i < ARRAY_SIZE(same); i++) {
		const char *a = field(main_status, same[i]), *b = field(text, same[i]);

		if (a && b && (strcspn(a, "\n") != strcspn(b, "\n") || strncmp(a, b, strcspn(a, "\n")) != 0))
			add(x, REASON_THREADS, "its thread %d has credentials of its own", tid);
	}
	for (size_t i = 0; i < ARRAY_SIZE(shared); i++) {
		if (syscall(SYS_kcmp, pid, tid, shared[i].type, 0UL, 0UL) > 0 && !is_ending(tid, &now) &&
		    !is_ending(pid, &now))
			add(x, REASON_THREADS, "its thread %d has its own %s", tid, shared[i].what);
	}
	check_policy(x, &st);
	check_for_children(x, tid);
	if (st.state == 'D')
		note_wait(x, tid);
}

static void check_threads(struct inspect *x, pid_t pid)
{
	_cleanup_free_ pid_t *v = nullptr;
	_cleanup_free_ char *text = nullptr;
	ssize_t n;

	if (x->threads < 2 || x->state == 'Z')
		return;
	if (x->threads > IMAGE_THREADS_MAX) {
		add(x, REASON_THREADS, "it has %zu threads; up to %d move", x->threads, IMAGE_THREADS_MAX);
		return;
	}
	n = thread_list(pid, &v);
	if (n < 0 || !v || proc_read_status_text(pid, &text) < 0)
		return;
	for (ssize_t i = 1; i < n; i++)
		check_thread(x, pid, v[i], text);
}

bool inspect_may_be_futex(uint64_t nr, const uint64_t args[static 4])
{
	uint64_t op = args[1] & ~(uint64_t)(FUTEX_PRIVATE_FLAG | FUTEX_CLOCK_REALTIME);

	return nr == SYS_restart_syscall && args[0] >= IMAGE_PAGE && !(args[0] & 3) && args[3] &&
	       (op == FUTEX_WAIT || op == FUTEX_WAIT_BITSET);
}

/* To find that out in a freeze would interrupt the waits of the other threads, and so keep it at home the next time. */
static void check_timed_waits(struct inspect *x, pid_t pid)
{
	_cleanup_free_ pid_t *v = nullptr;
	ssize_t n = x->threads < 2 || x->threads > IMAGE_THREADS_MAX ? 0 : thread_list(pid, &v);
	char text[200];
	uint64_t nr, args[4];

	for (ssize_t i = 0; v && i < n; i++) {
		if (file_read_small(proc_path(pid, "task/%d/syscall", v[i]), text, sizeof(text)) > 0 &&
		    sscanf(text, "%" SCNu64 " %" SCNx64 " %" SCNx64 " %" SCNx64 " %" SCNx64, &nr, args, args + 1,
			   args + 2, args + 3) == 5 &&
		    inspect_may_be_futex(nr, args)) {
			add(x, REASON_BUSY, INSPECT_TIMED_WAIT, v[i]);
			return;
		}
	}
}

/* How far it is read, the kernel does not say by a line but by a position, which means nothing elsewhere. */
static bool reads_view(pid_t pid, int fd, const struct view *v)
{
	struct proc_fd info;
	struct buf text;
	bool unread;

	if (v->kind < VIEW_MAPS || v->kind > VIEW_STATUS || proc_read_fd(pid, fd, &info) < 0 || !info.position)
		return false;
	buf_init(&text, 0);
	unread = view_read(v, false, &text) == 0 && info.position < text.len;
	buf_release(&text);
	return unread;
}

/* Descriptors whose working is tied to the memory or the CPU of the process. A server of FUSE would wait for its
 * shepherd, which may be waiting for that file system. */
static int check_descriptors(struct inspect *x, pid_t pid)
{
	static const char *const bad[] = {URING_NAME,
					  "anon_inode:[userfaultfd]",
					  "anon_inode:[perf_event]",
					  "anon_inode:bpf-prog",
					  "anon_inode:kvm-vm",
					  "anon_inode:seccomp notify",
					  "/dev/fuse"};
	_cleanup_closedir_ DIR *dir = nullptr;
	char path[300], target[PATH_MAX];
	struct view v;
	struct dirent *d;

	(void)snprintf(path, sizeof(path), "/proc/%d/fd", pid);
	dir = opendir(path);
	if (!dir)
		return -errno;
	while ((d = readdir(dir))) {
		ssize_t n = readlinkat(dirfd(dir), d->d_name, target, sizeof(target) - 1);
		const char *name;

		if (n <= 0)
			continue;
		target[n] = '\0';
		v = view_seen_by(target, pid);
		x->views |= v.kind != VIEW_RIGHT;
		/* It was opened while the process was here; from afar it would be the deputy's. A guest comes home to
		 * read or write `mem`, which has no other use and no state but its position: Julia keeps it open for
		 * its compiler. */
		if (v.kind == VIEW_HOME && strcmp(strrchr(target, '/'), "/mem") != 0)
			add(x, REASON_DESCRIPTOR, "its descriptor %s is %s, which shows its memory", d->d_name, target);
		if (reads_view(pid, (int)strtol(d->d_name, nullptr, 10), &v))
			add(x, REASON_DESCRIPTOR, "it is just reading %s, its descriptor %s", target, d->d_name);
		if (x->rings && strcmp(target, URING_NAME) == 0) /* check_rings() has judged it */
			continue;
		name = strstr(target, "/dev/") ? proc_path_inside(pid, target) : target;
		for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
			if (strcmp(name, bad[i]) == 0)
				add(x, REASON_DESCRIPTOR, "its descriptor %s is %s, which only works at home",
				    d->d_name, target);
		}
	}
	return 0;
}

static void check_timers(struct inspect *x, pid_t pid)
{
	_cleanup_free_ char *text = nullptr;

	if (file_read_all(proc_path(pid, "timers"), 1 << 20, &text, nullptr) < 0)
		return; /* kernels without CHECKPOINT_RESTORE have no such file; then no timer is seen */
	for (const char *p = strstr(text, "ClockID:"); p; p = strstr(p + 1, "ClockID:")) {
		long id = strtol(p + 8, nullptr, 10);

		if (id < 0 || id == 2 || id == 3)
			add(x, REASON_CPU_TIMER, "it has a timer on its own CPU time");
	}
}

static void check_limit(struct inspect *x, const char *name, uint64_t limit, uint64_t used_kib)
{
	if ((used_kib << 10) + IMAGE_LIMIT_RESERVE > limit)
		add(x, REASON_LIMIT, "it has reached its %s of %" PRIu64 " KiB, and could not come back", name,
		    limit >> 10);
}

static void take_limits(struct inspect *x, pid_t pid, const char *status)
{
	struct rlimit limits[RLIM_NLIMITS];

	(void)!rlimits_read(pid, limits);
	x->limit_as = limits[RLIMIT_AS].rlim_cur;
	x->limit_data = limits[RLIMIT_DATA].rlim_cur;
	x->limit_stack = limits[RLIMIT_STACK].rlim_cur;
	x->limit_locked = limits[RLIMIT_MEMLOCK].rlim_cur;
	check_limit(x, "RLIMIT_AS", x->limit_as, number(status, "VmSize", 10));
	check_limit(x, "RLIMIT_DATA", x->limit_data, number(status, "VmData", 10));
}

void inspect_probes(pid_t pid, struct inspect *x, const struct image_maps *m)
{
	_cleanup_close_ int fd = pages_open(pid);
	const struct image_vma *v = fd < 0 ? nullptr : uprobes_find(pid, fd, m);
	char link[MAPS_LINK_SIZE], name[120];

	if (!v)
		return;
	maps_link(link, pid, v);
	add(x, REASON_TRACED, "it has a breakpoint or uprobe in %s", maps_link_name(link, name, sizeof(name)));
}

static void check_pages(struct inspect *x, pid_t pid, struct image_maps *m)
{
	_cleanup_close_ int fd = pages_open(pid);
	struct err too_vast = {0};

	inspect_probes(pid, x, m);
	if (fd >= 0 && sparse_check(fd, m, &too_vast) < 0)
		add(x, REASON_ADDRESS_SPACE, "%s", too_vast.text);
	else
		sparse_mark(m, pid, fd);
	x->dirty_bytes = m->own_bytes;
}

static void check_vm_shared(struct inspect *x, pid_t pid, pid_t ppid)
{
	/* The child of vfork() lives in its parent's memory. */
	pid_t other = ppid > 1 && shared_vm_with(pid, ppid) ? ppid : shared_vm_child(pid);

	if (other)
		add(x, REASON_VFORK, "it shares its memory with process %d", other);
}

static void check_watchers(struct inspect *x, pid_t pid, pid_t ppid)
{
	pid_t profiler;

	if (has_reason(x, REASON_TRACED))
		return;
	profiler = watchers_profiler(pid);
	if (profiler)
		add(x, REASON_WATCHED, "process %d profiles it, and would miss what it does on a host", profiler);
	else if (watchers_old_glib(pid, ppid))
		add(x, REASON_WATCHED,
		    "its parent %d uses GLib 2.74 or 2.76, which may take a failure during a move for success", ppid);
}

/* 1: it has memory and descriptors to be looked at. */
static int check_task(struct inspect *x, pid_t pid, pid_t *ret_ppid, struct err *e)
{
	_cleanup_free_ char *text = nullptr;
	struct proc_stat st;
	int r = proc_read_stat(pid, &st);

	if (r == 0)
		r = proc_read_status_text(pid, &text);
	if (r < 0)
		return err_reason(e, REASON_NO_SUCH_PROCESS, -ESRCH, "there is no process %d on this node", pid);
	check_stat(x, &st);
	check_status(x, text, pid);
	check_namespaces(x, pid);
	take_limits(x, pid, text);
	*ret_ppid = st.ppid;
	return x->state != 'Z' && x->state != 'X' && !(st.flags & PROC_KTHREAD);
}

/* Not "dumpable", prctl(2): its /proc belongs to root. */
static bool access_denied(pid_t pid)
{
	_cleanup_close_ int fd = pages_open(pid);

	return fd == -EACCES || fd == -EPERM;
}

/* Everything that is not seen in the list of mappings. */
static int check_beside_maps(struct inspect *x, pid_t pid, pid_t ppid, bool descriptors, struct err *e)
{
	char text[64];
	int r = descriptors ? check_descriptors(x, pid) : 0;

	if (access_denied(pid))
		add(x, REASON_NOT_DUMPABLE,
		    "it has other user or group ids than it began with, so nobody may look at it until its execve()");
	else if (r < 0)
		return err_set(e, r, "the descriptors of process %d cannot be read: %s", pid, strerror(-r));
	check_threads(x, pid);
	check_timers(x, pid);
	check_vm_shared(x, pid, ppid);
	if (file_read_small(proc_path(pid, "personality"), text, sizeof(text)) > 0)
		x->personality = strtoull(text, nullptr, 16);
	/* A host would not know which files may not be executed. 32-bit programs have it too, and another reason. */
	if ((x->personality & READ_IMPLIES_EXEC) && x->mm.start_stack > UINT32_MAX)
		add(x, REASON_SETTING, "all its readable memory is executable (READ_IMPLIES_EXEC)");
	/* A host would grant memory that it could not bring back. */
	if (!memory_is_overcommitted())
		add(x, REASON_SETTING, "its home has vm.overcommit_memory=2");
	return 0;
}

/* In the midst of execve(2) the old memory is gone and the new one is not complete, and its stack not where it may be.
 * The last that is set are the places of the code: fs/binfmt_elf.c, load_elf_binary(). What was read before that must
 * not be believed; and a list of mappings breaks off where the memory went that it is of. So there are two looks before
 * something is said to be missing. */
static int read_maps(const struct inspect *x, struct image_maps *maps, pid_t pid, struct err *e)
{
	struct proc_stat st = {.start_code = x->mm.start_code};
	int r = maps_read(maps, pid, true, nullptr);

	if (st.start_code && (r < 0 || !maps->vdso_start)) {
		r = maps_read(maps, pid, true, e);
		if (proc_read_stat(pid, &st) < 0 || st.start_stack != x->mm.start_stack)
			st.start_code = 0;
	}
	if (st.start_code)
		return r;
	return inspect_refuse_exec(pid, e);
}

static int look(pid_t pid, struct inspect *ret, struct image_maps *maps, bool descriptors, struct err *e)
{
	bool alone;
	pid_t ppid;
	int r;

	memset(ret, 0, sizeof(*ret));
	r = check_task(ret, pid, &ppid, e);
	if (r <= 0)
		return r;
	at_home_forget(maps);
	r = read_maps(ret, maps, pid, e);
	if (r < 0)
		return r;
	check_timed_waits(ret, pid);
	/* The search takes milliseconds, so it is not repeated for a process that is frozen for its move. */
	if (!ret->is_our_tracee || !descriptors)
		check_watchers(ret, pid, ppid);
	check_rings(ret, pid, maps);
	alone = alone_with_memory(pid, maps, &ret->shares_with);
	at_home_choose(pid, maps, alone);
	check_maps(ret, pid, maps, alone || alone_with_memory(pid, maps, &ret->shares_with));
	r = check_beside_maps(ret, pid, ppid, descriptors, e);
	if (r == 0)
		check_pages(ret, pid, maps);
	return r;
}

int inspect_process(pid_t pid, struct inspect *ret, struct image_maps *maps, struct err *e)
{
	return look(pid, ret, maps, true, e);
}

int inspect_running(pid_t pid, struct inspect *ret, struct image_maps *maps, struct err *e)
{
	return look(pid, ret, maps, false, e);
}

int inspect_again(pid_t pid, struct inspect *x, const struct image_maps *maps, struct err *e)
{
	struct inspect old = *x;
	pid_t ppid;
	int r;

	memset(x, 0, sizeof(*x));
	r = check_task(x, pid, &ppid, e);
	if (r > 0) {
		check_rings(x, pid, maps);
		r = check_beside_maps(x, pid, ppid, true, e);
	}
	x->mm.brk = old.mm.brk;
	x->dirty_bytes = old.dirty_bytes;
	return r;
}

bool inspect_pending(pid_t pid, int sig)
{
	_cleanup_free_ char *text = nullptr;
	uint64_t pending;

	if (proc_read_status_text(pid, &text) < 0)
		return false;
	pending = waiting(text);
	if (sig)
		return (pending >> (sig - 1)) & 1;
	return (pending & ~number(text, "SigBlk", 16)) != 0;
}

int inspect_refuse_exec(pid_t pid, struct err *e)
{
	return err_reason(e, REASON_EXEC, -EAGAIN, "process %d is about to execute another program or to end", pid);
}
