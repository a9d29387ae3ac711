/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The fence of namespaces around a guest; see fence.h.
 * Promise: the child has no capability, no file system, no network, no descriptor but the memfd, and waits. Where a
 * container or the kernel forbids a step, the sentence says what to allow. Must not: go on with a part of the fence.
 */
#include "fence.h"
#include "guest/task/barriers.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "base/log.h"
#include "base/oom.h"
#include "base/sock.h"

#define CHILD_SOCKET 3
/* No user of this machine: directories of users give ids up to 2^31 - 1 (winbind, sssd). */
#define GUEST_UID_BASE 0x80000000U
#define PID_BITS 22 /* of the kernel's highest pid */
#define USERFAULTFD_IOC_NEW_ _IO(0xAA, 0x00)

/* A userfaultfd of the calling process's own memory that also sees faults from inside the kernel. */
static int make_uffd(void)
{
	_cleanup_close_ int dev = open("/dev/userfaultfd", O_RDWR | O_CLOEXEC);
	int fd;

	if (dev >= 0)
		fd = ioctl(dev, USERFAULTFD_IOC_NEW_, O_CLOEXEC | O_NONBLOCK);
	else
		fd = (int)syscall(SYS_userfaultfd, O_CLOEXEC | O_NONBLOCK);
	return fd >= 0 ? fd : -errno;
}

/* An empty, read-only root without /proc, /dev or anything else. */
static int empty_root(void)
{
	if (mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) < 0 ||
	    mount("none", "/proc", "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "size=4k,nr_inodes=2,mode=0555") < 0 ||
	    chdir("/proc") < 0 || mkdir("old", 0700) < 0 || syscall(SYS_pivot_root, ".", "old") < 0 || chdir("/") < 0 ||
	    umount2("/old", MNT_DETACH) < 0 || rmdir("/old") < 0 ||
	    mount(nullptr, "/", nullptr, MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC, nullptr) <
		0)
		return -errno;
	return 0;
}

static int set_rlimit(int what, rlim_t value)
{
	struct rlimit l = {value, value};

	return setrlimit(what, &l) < 0 ? -errno : 0;
}

/* No other guest has it, whatever its home: it is the agent's pid here. Children of a guest may keep it for longer than
 * that agent lives; the other bits are for them. */
uid_t fence_choose_uid(void)
{
	uint8_t luck = 0;

	(void)!getrandom(&luck, sizeof(luck), GRND_NONBLOCK);
	return GUEST_UID_BASE | (uid_t)(luck & 63) << PID_BITS | (uid_t)getpid();
}

static int enter_namespaces(void)
{
	/* When memory runs out all the same, the kernel is to take guests before anything of the machine's own. */
	if (oom_set(OOM_FIRST) < 0)
		log_debug("the guest's oom_score_adj cannot be set");
	return unshare(CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWIPC | CLONE_NEWUTS) < 0 ? -errno : 0;
}

static int become_guest(uid_t uid)
{
	struct rlimit unlimited = {RLIM_INFINITY, RLIM_INFINITY};
	int r = set_rlimit(RLIMIT_CORE, 0);

	if (r < 0)
		return r;
	(void)setrlimit(RLIMIT_STACK, &unlimited);
	(void)setrlimit(RLIMIT_DATA, &unlimited);
	(void)setrlimit(RLIMIT_AS, &unlimited);
	(void)setrlimit(RLIMIT_FSIZE, &unlimited);
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 || setgroups(0, nullptr) < 0 || setresgid(uid, uid, uid) < 0 ||
	    setresuid(uid, uid, uid) < 0)
		return -errno;
	/* Only now, as a change of ids resets both. A collector of cores would ignore RLIMIT_CORE. */
	if (prctl(PR_SET_DUMPABLE, 0) < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) < 0)
		return -errno;
	return 0;
}

enum fence_step { STEP_DESCRIPTORS, STEP_UFFD, STEP_NAMESPACES, STEP_ROOT, STEP_USER, STEP_DONE };

/* The child sends one with each userfaultfd, and one for the step at which it has ended. */
struct report {
	int step, error;
};

static const struct {
	const char *failure;
	int forbidden; /* the error that `remedy` is for */
	const char *remedy;
} steps[STEP_DONE] = {
    [STEP_DESCRIPTORS] = {"the guest's descriptors cannot be set up"},
    [STEP_UFFD] = {"the guest gets no userfaultfd", EPERM, "a container needs the device /dev/userfaultfd"},
    [STEP_NAMESPACES] = {"the guest's namespaces cannot be made"},
    [STEP_ROOT] = {"the guest cannot be given an empty root", EPERM,
		   "a container's seccomp and AppArmor profiles have to allow mount and pivot_root"},
    [STEP_USER] = {"the guest cannot be given a user id of its own", EINVAL,
		   "a container has to map the user and group ids from 2147483648 to 2415919103"},
};

/* Returns the step that has failed with *r, or STEP_DONE. */
static enum fence_step shut_in(uid_t uid, int *r)
{
	for (int i = 0; i < FENCE_UFFDS; i++) {
		const struct report made = {STEP_UFFD, 0};
		_cleanup_close_ int uffd = make_uffd();

		*r = uffd < 0 ? uffd : (int)sock_send_fd(CHILD_SOCKET, &made, sizeof(made), uffd);
		if (*r < 0)
			return STEP_UFFD;
	}
	barriers_register();
	(void)signal(SIGCHLD, SIG_IGN); /* home's parents wait for home's children; here nobody does */
	(void)setsid(); /* not of the agent's session, which is scheduled promptly */
	if ((*r = enter_namespaces()) < 0)
		return STEP_NAMESPACES;
	if ((*r = empty_root()) < 0)
		return STEP_ROOT;
	return (*r = become_guest(uid)) < 0 ? STEP_USER : STEP_DONE;
}

static int keep_descriptors(int memfd, int sock)
{
	if (set_rlimit(RLIMIT_NOFILE, FENCE_MEMFD + 2) < 0 || dup2(memfd, FENCE_MEMFD) < 0 ||
	    fcntl(FENCE_MEMFD, F_SETFD, 0) < 0 || dup2(sock, CHILD_SOCKET) < 0)
		return -errno;
	if (close_range(CHILD_SOCKET + 1, FENCE_MEMFD - 1, 0) < 0 || close_range(FENCE_MEMFD + 1, ~0U, 0) < 0)
		return -errno;
	return 0;
}

void fence_child(int memfd, int sock, uid_t uid)
{
	struct report last = {STEP_DESCRIPTORS, keep_descriptors(memfd, sock)};

	if (last.error == 0) {
		sock = CHILD_SOCKET;
		last.step = (int)shut_in(uid, &last.error);
	}
	(void)!write(sock, &last, sizeof(last));
	if (last.step != STEP_DONE)
		_exit(1);
	for (int fd = 0; fd <= CHILD_SOCKET; fd++)
		(void)close(fd);
	for (;;)
		(void)pause();
}

const char *fence_namespace_error(int error)
{
	return error == ENOSPC ? "a limit user.max_*_namespaces of the host is reached" : strerror(error);
}

static int say_failure(const struct report *m, struct err *e)
{
	int error = m->error == -EACCES ? EPERM : -m->error; /* AppArmor's word for it */
	const char *remedy = error == steps[m->step].forbidden ? steps[m->step].remedy : nullptr;

	return err_set(e, m->error, "%s: %s%s%s", steps[m->step].failure,
		       m->step == STEP_NAMESPACES ? fence_namespace_error(-m->error) : strerror(-m->error),
		       remedy ? "; " : "", remedy ? remedy : "");
}

int fence_await(int sock, int *const ret_uffds[static FENCE_UFFDS], uint64_t deadline_ns, struct err *e)
{
	struct report m;

	for (int i = 0; i <= FENCE_UFFDS; i++) {
		_cleanup_close_ int fd = -1;

		if (sock_wait(sock, POLLIN, deadline_ns) <= 0 || sock_recv_fd(sock, &m, sizeof(m), &fd) != sizeof(m))
			return err_set(e, -EIO, "the guest's fence was not built in time");
		if (m.error < 0)
			return say_failure(&m, e);
		if (i < FENCE_UFFDS && (*ret_uffds[i] = take_fd(&fd)) < 0)
			return err_set(e, -EMFILE, "the agent has no descriptor free for the guest's page faults");
	}
	/* It closes the socket last. Whatever it kept, the guest could read or write as a direct file. */
	if (sock_wait(sock, POLLIN, deadline_ns) <= 0 || read(sock, &m, sizeof(m)) != 0)
		return err_set(e, -EIO, "the guest has not closed its descriptors in time");
	return 0;
}
