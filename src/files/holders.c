/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See holders.h. The process that has taken a lock may be gone, as in `(flock 9; COMMAND) 9>FILE`. So an errand
 * searches all processes for the inodes, and learns which open file a descriptor is by an ioctl on a copy.
 */
#include "holders.h"

#include <dirent.h>
#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "../base/file.h"
#include "../base/log.h"
#include "../privilege/own_filter.h"
#include "caller.h"
#include "dir_lock.h"
#include "files.h"
#include "loss.h"
#include "tree.h"

constexpr unsigned SURVIVOR_SECONDS = 30;
constexpr int SERVER_ENDED = SIGUSR1;

/* The survivor shares this memory. Each open file with a lock has a slot with its inode number; a free slot has 0. */
static struct {
	pid_t server, survivor;
	size_t used;
	uint64_t slots[FILES_OPEN_MAX];
} *locked;

struct search {
	struct errand errand;
	void (*examine)(struct search *s, int fds, const char *number, mode_t mode); /* a descriptor of the suspect */
	struct buf inos; /* uint64_t each */
	struct buf copies; /* int each. A close() may wait for a holder's write, so all are closed at the end. */
	_Atomic pid_t suspect;
	_Atomic bool killed; /* the suspect */
};

static bool is_wanted(const struct search *s, uint64_t ino)
{
	const uint64_t *inos = (const uint64_t *)buf_head(&s->inos);

	for (size_t i = 0; ino && i < s->inos.len / sizeof(*inos); i++)
		if (inos[i] == ino)
			return true;
	return false;
}

/* Whoever waits for the lock of a directory would get it from the local kernel, and counts as a holder. */
static bool is_locked(int dir)
{
	_cleanup_close_ int fd = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0;
}

static void ask_server(struct search *s, int fds, const char *number, mode_t mode)
{
	_cleanup_close_ int copy = proc_copy_fd(s->suspect, (int)strtol(number, nullptr, 10));

	if (copy >= 0 && (!S_ISDIR(mode) || is_locked(copy)))
		(void)ioctl(copy, HOLDERS_IOCTL);
	if (copy >= 0 && buf_append(&s->copies, &copy, sizeof(copy)) == 0)
		(void)take_fd(&copy);
}

static void search_process(struct search *s, pid_t pid)
{
	_cleanup_closedir_ DIR *fds = nullptr;
	const struct dirent *entry;
	char path[40];
	struct statx x;

	(void)snprintf(path, sizeof(path), "/proc/%d/fd", pid);
	fds = opendir(path);
	s->suspect = pid;
	s->killed = false;
	while (fds && !s->killed && (entry = readdir(fds)))
		if (statx(dirfd(fds), entry->d_name, AT_STATX_DONT_SYNC, STATX_TYPE | STATX_INO, &x) == 0 &&
		    is_wanted(s, x.stx_ino))
			s->examine(s, dirfd(fds), entry->d_name, x.stx_mode);
}

/* The copies that a search makes show up in both processes, which hold no lock. */
static bool shares_our_descriptors(pid_t pid)
{
	return pid == locked->server || pid == locked->survivor;
}

/* A holder may fork before it is found, so the search is repeated once. */
static int search_all(struct errand *e)
{
	_cleanup_closedir_ DIR *all = opendir("/proc");
	const struct dirent *entry;
	struct search *s = e->arg;

	if (!all)
		return -errno;
	for (int round = 0; round < 2; round++, rewinddir(all)) {
		while ((entry = readdir(all))) {
			pid_t pid = (pid_t)strtol(entry->d_name, nullptr, 10);

			if (pid > 0 && !shares_our_descriptors(pid) && !caller_is_killed(pid))
				search_process(s, pid);
		}
	}
	for (size_t i = 0; i < s->copies.len / sizeof(int); i++)
		(void)close(((const int *)buf_head(&s->copies))[i]);
	return 0;
}

static void searched(struct errand *e, int result)
{
	struct search *s = e->arg;

	if (result < 0)
		log_warn("the holders of locks that have ended cannot be found: %s", strerror(-result));
	buf_release(&s->inos);
	buf_release(&s->copies);
	free(s);
}

void holders_found(fuse_req_t req, const struct file *f)
{
	const struct errand *e = errand_of(req);
	struct search *s = e && e->work == search_all ? e->arg : nullptr;

	if (s && f && f->lock_is_lost) {
		loss_tell_lock(e->tree, f, s->suspect);
		s->killed = kill(s->suspect, SIGKILL) == 0;
	}
	(void)fuse_reply_err(req, ENOTTY);
}

/* Returns true if a lock of the file ends that was not known to. */
static bool mark(struct file *f)
{
	if (!f || !f->inode || f->lock_is_lost)
		return false;
	if (!dir_lock_hangs_on(f))
		return f->lock_is_lost = f->flocked || f->owners;
	for (struct file *other = f->inode->files; other; other = other->next)
		other->lock_is_lost = other->may_lock_dir;
	return true;
}

static uint64_t number_of(const struct inode *i)
{
	return files_ino(i->node, i->dev, i->ino);
}

static void start_search(struct tree *tree, void *const *files, size_t count)
{
	struct search *s = calloc(1, sizeof(*s));
	int error = 0;

	if (!s) {
		log_warn("the holders of locks that have ended cannot be found: out of memory");
		return;
	}
	s->errand = (struct errand){.work = search_all, .done = searched, .arg = s};
	s->examine = ask_server;
	buf_init(&s->inos, 0);
	buf_init(&s->copies, 0);
	for (size_t n = 0; n < count && !error; n++) {
		struct file *f = files[n];

		if (mark(f)) {
			uint64_t ino = number_of(f->inode);

			error = buf_append(&s->inos, &ino, sizeof(ino));
		}
	}
	if (!error && s->inos.len)
		error = errand_start(tree, &s->errand);
	if (error || !s->inos.len)
		searched(&s->errand, error);
}

void holders_kill(void *tree, struct remote *r)
{
	start_search(tree, r->files, r->cap_files);
}

void holders_kill_of(struct tree *t, struct file *f)
{
	start_search(t, &(void *){f}, 1);
}

/* ---- the survivor ------------------------------------------------------------------------------------------------ */

void holders_note(struct file *f)
{
	bool has_lock = f->inode && (f->flocked || f->owners || f->may_lock_dir);
	size_t n = 0;

	if (!has_lock && f->slot)
		*take_ptr(f->slot) = 0;
	if (!has_lock || f->slot)
		return;
	while (n + 1 < ARRAY_SIZE(locked->slots) && locked->slots[n])
		n++;
	locked->used = MAX(locked->used, n + 1);
	f->slot = &locked->slots[n];
	*f->slot = number_of(f->inode);
}

void holders_dismiss_survivor()
{
	locked->used = 0;
}

/* Another node on this kernel has the same inode numbers, but its server answers. */
static void kill_if_cut_off(struct search *s, int fds, const char *number, mode_t mode)
{
	char path[PATH_MAX] = "";
	struct statx x;

	if (statx(fds, number, AT_STATX_FORCE_SYNC, STATX_SIZE, &x) == 0 || errno != ENOTCONN)
		return;
	(void)!readlinkat(fds, number, path, sizeof(path) - 1);
	loss_tell_open_file(s->errand.tree, path, s->suspect);
	s->killed = kill(s->suspect, SIGKILL) == 0;
}

/* This fails the calls that wait for the server. Their processes may hold locks that a search of /proc needs. */
static void close_fuse_devices()
{
	_cleanup_closedir_ DIR *fds = opendir("/proc/self/fd");
	const struct dirent *entry;

	while (fds && (entry = readdir(fds))) {
		int fd = (int)strtol(entry->d_name, nullptr, 10);

		if (fd > STDERR_FILENO && S_ISCHR(proc_fd_type(getpid(), fd)))
			(void)close(fd);
	}
}

static void await_end_of_server()
{
	siginfo_t info = {};
	sigset_t set;

	(void)sigfillset(&set);
	(void)sigdelset(&set, SIGALRM);
	(void)sigprocmask(SIG_SETMASK, &set, nullptr);
	(void)prctl(PR_SET_PDEATHSIG, SERVER_ENDED);
	while (getppid() == locked->server && !(info.si_signo == SERVER_ENDED && info.si_pid == locked->server))
		(void)sigwaitinfo(&set, &info);
}

[[noreturn]] static void survive(const char *run, const char *tree_dir)
{
	static struct tree tree;
	struct search s = {.errand = {.arg = &s, .tree = &tree}, .examine = kill_if_cut_off};
	struct err e = {};

	(void)prctl(PR_SET_NAME, "godwit-locks");
	if (own_filter_enter(OWN_FILES, &e) < 0) /* The server fails in the same way. */
		_exit(1);
	await_end_of_server();
	(void)alarm(SURVIVOR_SECONDS);
	close_fuse_devices();
	tree.run = run;
	tree.dir = tree_dir;
	buf_init(&s.inos, 0);
	if (!locked->used)
		_exit(0);
	if (loop_new(&tree.loop) < 0 || buf_append(&s.inos, locked->slots, locked->used * sizeof(*locked->slots)) < 0 ||
	    search_all(&s.errand) < 0)
		log_warn("the holders of locks that have ended cannot be found");
	loss_await_daemon(&tree);
	_exit(0);
}

int holders_start_survivor(const char *run, const char *tree_dir, struct err *e)
{
	long pid = -1;
	int pidfd = -1;

	locked = mmap(nullptr, sizeof(*locked), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1,
		      0);
	if (locked != MAP_FAILED) {
		locked->server = getpid();
		pid = syscall(SYS_clone, CLONE_FILES | CLONE_PIDFD | SIGCHLD, nullptr, &pidfd, nullptr, 0);
	}
	if (pid == 0)
		survive(run, tree_dir);
	if (pid > 0)
		locked->survivor = (pid_t)pid;
	return pid < 0 ? err_set(e, -errno, "no process can be started: %s", strerror(errno)) : pidfd;
}
