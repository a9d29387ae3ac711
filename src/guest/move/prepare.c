/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Preparing for a guest: its pid namespace, and the fenced child that it will be built in.
 * Promise: the agent has the capabilities and the filter of src/privilege when this returns. Must not: read anything
 * that came from a peer.
 */
#include "prepare.h"
#include "guest/time/clock.h"
#include "guest/core/threads.h"
#include "guest/task/clone.h"
#include "guest/time/futex_timeout.h"
#include "guest/task/abilities.h"
#include "guest/core/family.h"
#include "fence.h"
#include "guest/memory/postcopy.h"
#include "guest/spill/spill.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sched.h>
#include <linux/userfaultfd.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>

#include "image/capture.h"
#include "image/force.h"
#include "image/pages.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/overcommit.h"
#include "privilege/own_filter.h"
#include "privilege/rights.h"
#include "wire/reasons.h"

#define PREPARE_NS (5 * NSEC_PER_SEC)
#define LAST_PID "/proc/sys/kernel/ns_last_pid"

/* Pid 1 of the namespace: when it ends, the kernel kills all that is left in there. */
[[noreturn]] static void init_main(int agent);
static void init_main(int agent)
{
	int last_pid = open(LAST_PID, O_WRONLY | O_CLOEXEC);
	struct next_id next;

	(void)prctl(PR_SET_NAME, "godwit-init");
	(void)signal(SIGCHLD, SIG_IGN); /* orphans come to us */
	/* The socket ends with the last agent of the family: all of them have it, and no guest. */
	if (dup2(agent, 0) < 0 || (last_pid >= 0 && dup2(last_pid, 1) < 0))
		_exit(1);
	(void)syscall(SYS_close_range, last_pid < 0 ? 1 : 2, ~0U, 0);
	if (own_filter_drop_and_enter(OWN_INIT, nullptr) < 0)
		_exit(1);
	while (recv(0, &next, sizeof(next), 0) == sizeof(next)) {
		char text[16];
		int n = snprintf(text, sizeof(text), "%d", next.tid - 1);

		next.result = pwrite(1, text, (size_t)n, 0) == n ? 0 : -errno;
		if (send(0, &next, sizeof(next), MSG_NOSIGNAL) != sizeof(next))
			break;
	}
	_exit(0);
}

static pid_t clone_with_pid(pid_t wanted)
{
	struct clone_args args = {.exit_signal = SIGCHLD, .set_tid = (uintptr_t)&wanted, .set_tid_size = 1};

	return (pid_t)syscall(SYS_clone3, &args, sizeof(args));
}

static int make_child(struct agent *a, struct err *e)
{
	_cleanup_close_ int mine = -1;
	int *const uffds[] = {&a->guest.uffd, &a->postcopy->uffd, &a->spill->uffd};
	uint64_t deadline = clock_mono_ns() + PREPARE_NS;
	uid_t uid = fence_choose_uid();
	int pair[2];
	pid_t pid;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
		return err_set(e, -errno, "a socket pair cannot be made: %s", strerror(errno));
	mine = pair[0];
	pid = clone_with_pid(a->guest.home_pid);
	if (pid == 0)
		fence_child(a->memfd, pair[1], uid);
	(void)close(pair[1]);
	if (pid > 0 && !thread_add(&a->guest, a->guest.home_pid, pid))
		return err_set(e, -ENOMEM, "out of memory");
	if (pid < 0 && errno == EINVAL) /* before Linux 6.14 */
		return err_reason(e, REASON_NODE_NO_KERNEL, -EINVAL,
				  "pid %d cannot be had on this node: kernel.pid_max is lower there",
				  a->guest.home_pid);
	if (pid < 0)
		return err_set(e, -errno, "pid %d cannot be had on this node: %s", a->guest.home_pid, strerror(errno));
	return fence_await(mine, uffds, deadline, e);
}

static int seize_child(struct agent *a, struct err *e)
{
	uint64_t deadline = clock_mono_ns() + PREPARE_NS;
	struct tracee *t = main_tracee(a);
	int r = tracee_seize(t, e);

	if (r == 0)
		r = tracee_interrupt(t);
	if (r == 0)
		r = tracee_wait(t, deadline);
	if (r == 0 && t->stop == TRACEE_ENDED)
		r = -ESRCH;
	if (r == 0)
		r = tracee_exitkill(t, true);
	if (r == 0)
		r = tracee_mask_all(t);
	if (r == -EPERM)
		return err_set(e, r,
			       "the host forbids tracing, as by kernel.yama.ptrace_scope = 3; run godwit doctor there");
	return r < 0 ? err_set(e, r, "the prepared guest cannot be stopped: %s", strerror(-r)) : 0;
}

/* Before Linux 6.7 nothing tells which fetched pages were written: see send_file() in image/capture.c. */
static int uffd_api(struct agent *a, struct err *e)
{
	const uint64_t family = UFFD_FEATURE_EVENT_FORK | UFFD_FEATURE_THREAD_ID;
	/* The last for root of a container, whom forks are not told of. */
	const uint64_t features[] = {AGENT_TRACK | family, family, 0};
	size_t i = fault_point(FAULT_GUEST_TRACK) < 0;
	int r = -1;

	for (; r < 0 && i < ARRAY_SIZE(features); i++) {
		struct uffdio_api api = {.api = UFFD_API, .features = features[i]};

		r = ioctl(a->guest.uffd, UFFDIO_API, &api);
		a->track = r == 0 && (features[i] & AGENT_TRACK);
		a->family->forks &= r < 0 || features[i];
	}
	return r < 0 ? err_set(e, -errno, "page faults cannot be served: %s", strerror(errno)) : 0;
}

/* An empty file that stays so: all the room of its file system is given to the pages of the clocks beforehand. The
 * processes of a family have it in common, and when the agent of one of them ends, its guest may go on for a moment
 * without anybody that answers its faults: what it touches then must not become a page of zeros, for all of them, but a
 * SIGBUS of its own. */
static int make_full_file(void)
{
	_cleanup_close_ int fs = fsopen("tmpfs", FSOPEN_CLOEXEC), mount = -1, file = -1;
	char size[24];

	(void)snprintf(size, sizeof(size), "%u", (unsigned)(VDSO_STUB_SIZE + FAMILY_MAX * IMAGE_PAGE));
	if (fs < 0 || fsconfig(fs, FSCONFIG_SET_STRING, "size", size, 0) < 0 ||
	    fsconfig(fs, FSCONFIG_CMD_CREATE, nullptr, nullptr, 0) < 0)
		return -errno;
	mount = fsmount(fs, FSMOUNT_CLOEXEC, MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV);
	file = mount < 0 ? -1 : openat(mount, "memory", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (file < 0 || fallocate(file, 0, 0, VDSO_STUB_SIZE) < 0 ||
	    fallocate(file, 0, FAMILY_CLOCKS, FAMILY_MAX * (off_t)IMAGE_PAGE) < 0)
		return -errno;
	return take_fd(&file);
}

static int make_memfd(struct agent *a, struct err *e)
{
	struct stat st;

	a->memfd = make_full_file();
	a->family->forks = a->memfd >= 0; /* 5.2 */
	if (a->memfd < 0)
		a->memfd = memfd_create("godwit", MFD_CLOEXEC);
	if (a->memfd < 0 || ftruncate(a->memfd, INT64_MAX & ~4095LL) < 0 || fstat(a->memfd, &st) < 0)
		return err_set(e, -errno, "an empty memory file cannot be made: %s", strerror(errno));
	a->memfd_dev = ((uint64_t)major(st.st_dev) << 32) | minor(st.st_dev);
	a->memfd_ino = st.st_ino;
	return 0;
}

/* The guest and init are in their namespaces; what we fork from now on is an agent, and belongs to ours. */
static int leave_namespaces(const struct agent *a)
{
	_cleanup_close_ int pid = open("/proc/self/ns/pid", O_RDONLY | O_CLOEXEC);

	return pid < 0 || setns(pid, CLONE_NEWPID) < 0 ? -errno : futex_timeout_leave(a);
}

/* Why a guest cannot be given threads and children with home's ids; nullptr: it can. */
static const char *lacks_for_ids(void)
{
	if (access(LAST_PID, W_OK) < 0)
		return LAST_PID " cannot be written"; /* or the kernel has no CONFIG_CHECKPOINT_RESTORE */
	return rights_have(CAP_CHECKPOINT_RESTORE) ? nullptr : "godwit-launcher lacks CAP_CHECKPOINT_RESTORE";
}

static void note_drawback(const struct agent *a, const char *for_ids, struct err *ret)
{
	if (for_ids)
		(void)err_set(ret, -EPERM, "guests cannot have threads here, and go home for each new child, as %s",
			      for_ids);
	else if (!a->family->forks)
		(void)err_set(ret, -EPERM, "a guest goes home for each new child, as this node is in a user namespace");
}

int agent_prepare(struct agent *a, struct err *ret_drawback, struct err *e)
{
	const char *for_ids = lacks_for_ids();
	int alive[2]; /* the agent holds its end for life */
	int r = make_memfd(a, e);

	if (r < 0)
		return r;
	if (!memory_is_overcommitted())
		return err_reason(e, REASON_NODE_NO_KERNEL, -ENOTSUP,
				  "the host has vm.overcommit_memory=2, and might refuse memory that home would grant");
	r = abilities_probe(e);
	if (r < 0)
		return r;
	agent_clock_init(a);
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, alive) < 0)
		return err_set(e, -errno, "a socket pair cannot be made: %s", strerror(errno));
	if (unshare(CLONE_NEWPID) < 0)
		return err_set(e, -errno, "a pid namespace cannot be made: %s", fence_namespace_error(errno));
	r = futex_timeout_prepare(a);
	if (r < 0)
		log_info("each wait of guest %d until a point in time costs three stops: %s", a->guest.home_pid,
			 strerror(-r));
	pid_t init = fork();

	if (init == 0)
		init_main(alive[0]);
	(void)close(alive[0]);
	if (init < 0)
		return err_set(e, -errno, "fork: %s", strerror(errno));
	a->last_pid = for_ids ? -1 : alive[1];
	void *closed = mmap(nullptr, IMAGE_PAGE, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	r = make_child(a, e);
	if (r == 0)
		r = uffd_api(a, e);
	if (r == 0)
		r = seize_child(a, e);
	/* What a guest keeps in such pages could not leave again. */
	if (r == 0 && closed != MAP_FAILED && force_is_denied(main_tracee(a), (uintptr_t)closed))
		r = err_reason(e, REASON_NODE_NO_KERNEL, -EPERM,
			       "the host's kernel hides protected memory; " FORCE_REMEDY);
	(void)munmap(closed, IMAGE_PAGE);
	if (r < 0)
		return r;
	a->guest.pagemap = pages_open(main_tracee(a)->pid);
	if (a->guest.pagemap < 0)
		return err_set(e, a->guest.pagemap, "the guest's pagemap: %s", strerror(-a->guest.pagemap));
	r = leave_namespaces(a);
	if (r == 0)
		r = family_prepare(a);
	if (r < 0)
		return err_set(e, r, "the agent cannot be made ready for children of its guest: %s", strerror(-r));
	/* A call that writes where memory cannot be had fails, instead of waiting for some. */
	a->batch = mmap(nullptr, CAPTURE_BATCH, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (a->batch == MAP_FAILED || madvise(a->batch, CAPTURE_BATCH, MADV_POPULATE_WRITE) < 0)
		return err_set(e, -errno, "no memory for sending it on: %s", strerror(errno));
	if (rights_keep(OWN_AGENT) < 0)
		return err_set(e, -EPERM, "the agent cannot drop its privilege");
	if (builder_init_fresh(&a->b, main_tracee(a), FENCE_MEMFD, a->guest.uffd, a->track) < 0)
		return err_set(e, -ENOTSUP, "the prepared guest cannot be driven");
	note_drawback(a, for_ids, ret_drawback);
	return own_filter_enter(OWN_AGENT, e) < 0 ? e->code : 0;
}
