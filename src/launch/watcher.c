/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit-watcher: tells one user's `godwit run --retry` which files their jobs append to (base/unfinished.h). The
 * launcher passes it their connections at descriptor 0, and it ends with the last of them.
 * Promise: it marks only directories that the user owns, and tells only of the user's own opens. If it dies, all
 * openers pass. Must not: open a file outside /proc once a mark is set, as it could wait for itself.
 *
 * Only an opener that waits for fanotify shows its flags, and that wait is too dear for a whole file system. So we mark
 * a job's working directory, and each other directory of that file system once the job has written a file there.
 * fanotify opens each file for us and may wait for a lease as it does, which is why users do not share a watcher.
 */
#include <errno.h>
#include <fcntl.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/fanotify.h>
#include <sys/resource.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/leases.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/sock.h"
#include "base/threads.h"
#include "base/unfinished.h"
#include "privilege/own_filter.h"

static constexpr uint64_t ASLEEP_NS = NSEC_PER_SEC; /* An opener has so long to fall asleep in its call. */
static constexpr long RETRY_NS = 5 * NSEC_PER_USEC;
static constexpr int SPARE_FDS = 16; /* The kernel refuses an opener if we have no descriptor for its event. */
static constexpr size_t FILES_MOST = 65536; /* Any further file counts as appended to, even if it was emptied first. */

/* A file that a job has emptied or appended to. */
struct written {
	char *path;
	unsigned try; /* This is the last try that has done so. */
	bool was_emptied; /* That try has emptied or created it first. */
	bool was_appended;
};

struct job {
	struct job *next;
	struct loop_watch *watch;
	int socket, directory;
	pid_t supervisor;
	unsigned try;
	void *files; /* This is a tree of struct written. */
};

static struct {
	struct loop *loop;
	struct loop_watch *launcher; /* nullptr: no further job can come. */
	int opens, closes; /* These are fanotify groups. */
	int fd_limit;
	uid_t user;
	struct job *jobs;
	size_t files;
} watcher;

/* ---- jobs ------------------------------------------------------------------------------------------------------- */

static int compare_paths(const void *a, const void *b)
{
	return strcmp(((const struct written *)a)->path, ((const struct written *)b)->path);
}

static void written_free(void *file)
{
	free(((struct written *)file)->path);
	free(file);
	watcher.files--;
}

/* Returns the job's entry for that path, which may be a new one, or nullptr if there is no room. */
static struct written *find_written(struct job *j, char *path)
{
	struct written **known = tfind(&(struct written){path}, &j->files, compare_paths);
	struct written *w = known || watcher.files >= FILES_MOST ? nullptr : calloc(1, sizeof(*w));

	if (!w)
		return known ? *known : nullptr;
	watcher.files++;
	w->path = strdup(path);
	if (w->path && tsearch(w, &j->files, compare_paths))
		return w;
	written_free(w);
	return nullptr;
}

/* A supervisor that has missed a message finds its connection closed. */
static void tell_supervisor(const struct job *j, const struct unfinished_file *file)
{
	if (sock_send_fd(j->socket, file, offsetof(struct unfinished_file, path) + strlen(file->path) + 1, -1) < 0)
		(void)shutdown(j->socket, SHUT_RDWR);
}

/* Goes up from *st to the next process that a supervisor has as its child, and returns that one's job or nullptr. */
static struct job *find_job_above(struct proc_stat *st)
{
	while (st->ppid > 0 && proc_read_stat(st->ppid, st) == 0)
		for (struct job *j = watcher.jobs; j; j = j->next)
			if (j->supervisor == st->ppid)
				return j;
	return nullptr;
}

static void mark_directory(int directory)
{
	struct stat st;

	if (fstat(directory, &st) == 0 && st.st_uid == watcher.user)
		(void)fanotify_mark(watcher.opens, FAN_MARK_ADD, FAN_OPEN_PERM | FAN_EVENT_ON_CHILD, directory, ".");
}

/* After the shutdown, the launcher starts another watcher. Jobs that it has sent before still arrive. */
static void end_if_unused(void)
{
	if (!watcher.jobs && watcher.launcher)
		(void)shutdown(STDIN_FILENO, SHUT_RD);
	else if (!watcher.jobs)
		loop_stop(watcher.loop, 0);
}

/* A supervisor sends a byte before each try, and waits for an empty record. */
static void on_supervisor(void *arg, int socket, uint32_t)
{
	struct job *j = arg, **at = &watcher.jobs;

	if (recv(socket, &(char){}, 1, MSG_DONTWAIT) == 1) {
		j->try++;
		tell_supervisor(j, &(struct unfinished_file){});
		return;
	}
	while (*at != j)
		at = &(*at)->next;
	*at = j->next;
	loop_remove(j->watch);
	tdestroy(j->files, written_free);
	cleanup_closep(&j->directory);
	(void)close(socket);
	free(j);
	end_if_unused();
}

static void add_job(int connection)
{
	_cleanup_close_ int socket = connection;
	_cleanup_free_ struct job *j = calloc(1, sizeof(*j));
	char path[40];

	if (!j || socket > watcher.fd_limit - SPARE_FDS ||
	    sock_peer_cred(socket, &j->supervisor, &watcher.user, &(gid_t){}) < 0 ||
	    !(j->watch = loop_add_fd(watcher.loop, socket, EPOLLIN, on_supervisor, j)))
		return;
	(void)snprintf(path, sizeof(path), "/proc/%d/cwd", j->supervisor);
	j->directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (lease_is_local(j->directory)) {
		mark_directory(j->directory);
		(void)fanotify_mark(watcher.closes, FAN_MARK_ADD | FAN_MARK_FILESYSTEM, FAN_CLOSE_WRITE, j->directory,
				    nullptr);
	} else {
		cleanup_closep(&j->directory);
	}
	j->socket = take_fd(&socket);
	j->next = watcher.jobs;
	watcher.jobs = take_ptr(j);
}

static void on_launcher(void *, int socket, uint32_t)
{
	int connection = -1;

	if (sock_recv_fd(socket, &(char){}, 1, &connection) <= 0)
		loop_remove(take_ptr(watcher.launcher));
	else if (connection >= 0)
		add_job(connection);
	end_if_unused();
}

/* ---- events ----------------------------------------------------------------------------------------------------- */

/* Returns the flags of the thread's open(2), or 0 if it opens the file in another way. */
static int await_flags(pid_t tid)
{
	uint64_t deadline = clock_mono_ns() + ASLEEP_NS;
	int flags;

	while ((flags = thread_open_flags(tid)) == -EAGAIN && clock_mono_ns() < deadline)
		(void)nanosleep(&(struct timespec){.tv_nsec = RETRY_NS}, nullptr);
	return flags < 0 ? 0 : flags;
}

static bool is_of_user(pid_t tid)
{
	uid_t uids[4];
	gid_t groups[4];

	return proc_read_uids(tid, uids, groups) == 0 && uids[3] == watcher.user;
}

/* A file that a try empties before it appends is no obstacle, as the next try should empty it too. Returns false if
 * this is the next try, and it has not. */
static bool note_open(struct job *j, struct unfinished_file *file, bool empties)
{
	struct written *w = find_written(j, file->path);
	bool is_first = !w || w->try != j->try;

	file->is_refused = w && is_first && !empties && w->was_emptied && w->was_appended && file->size_before > 0;
	if (is_first && !empties)
		tell_supervisor(j, file);
	if (w && is_first && !file->is_refused)
		*w = (struct written){w->path, j->try, .was_emptied = empties};
	if (w)
		w->was_appended |= !empties;
	return !file->is_refused;
}

static bool may_open(pid_t tid, int fd)
{
	int flags = tid ? await_flags(tid) : 0;
	bool empties = flags & (O_TRUNC | O_EXCL), appends = (flags & O_APPEND) && (flags & O_ACCMODE) != O_RDONLY;
	struct unfinished_file file = {.is_appended = true};
	struct proc_stat top = {.ppid = tid};
	char link[40];
	struct stat st;

	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	if (!(empties || appends) || !is_of_user(tid) || fstat(fd, &st) < 0 || !S_ISREG(st.st_mode) ||
	    readlink(link, file.path, sizeof(file.path) - 1) < 0)
		return true;
	file.size_before = st.st_size;
	for (struct job *j; (j = find_job_above(&top));) {
		if (note_open(j, &file, empties))
			continue;
		if (is_of_user(top.pid))
			(void)kill(top.pid, SIGKILL);
		return false;
	}
	return true;
}

/* The answer names the file by its number alone. We close it first, or the opener could be refused a write lease. */
static void on_open(void *, int group, uint32_t)
{
	struct fanotify_event_metadata m;
	struct fanotify_response answer;

	if (read(group, &m, sizeof(m)) != sizeof(m) || m.fd < 0)
		return;
	answer = (struct fanotify_response){m.fd, may_open(m.pid, m.fd) ? FAN_ALLOW : FAN_DENY};
	(void)close(m.fd);
	(void)!write(group, &answer, sizeof(answer));
}

/* A writer that has ended already may have been a job's. */
static bool may_be_of_job(pid_t pid)
{
	return pid && (find_job_above(&(struct proc_stat){.ppid = pid}) || kill(pid, 0) < 0);
}

static int open_directory(struct fanotify_event_info_fid *id)
{
	struct statfs fs;

	for (const struct job *j = watcher.jobs; j; j = j->next)
		if (fstatfs(j->directory, &fs) == 0 && !memcmp(&fs.f_fsid, &id->fsid, sizeof(id->fsid)))
			return open_by_handle_at(j->directory, (struct file_handle *)id->handle, O_PATH | O_CLOEXEC);
	return -1;
}

/* Events have only the alignment of an int, so each header is copied. */
static void on_close(void *, int group, uint32_t)
{
	alignas(int) char events[4096];
	ssize_t n = read(group, events, sizeof(events));
	struct fanotify_event_metadata m;

	for (ssize_t at = 0; at < n; at += m.event_len) {
		_cleanup_close_ int directory = -1;

		memcpy(&m, events + at, sizeof(m));
		if (m.event_len > m.metadata_len && may_be_of_job(m.pid))
			directory = open_directory((void *)(events + at + m.metadata_len));
		mark_directory(directory);
	}
}

static int set_up(struct err *e)
{
	constexpr unsigned flags = FAN_CLOEXEC | FAN_NONBLOCK;
	struct rlimit files = {};

	(void)getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max;
	watcher.fd_limit = (int)files.rlim_cur;
	/* A waiting opener keeps both groups from being destroyed: fsnotify_prepare_user_wait() in fs/notify/mark.c. So
	 * the one that lets it go must end first, and a process that dies releases its highest descriptor first. */
	watcher.closes = fanotify_init(flags | FAN_REPORT_DIR_FID, O_RDONLY);
	watcher.opens = fanotify_init(flags | FAN_CLASS_CONTENT | FAN_REPORT_TID | FAN_UNLIMITED_QUEUE,
				      O_RDONLY | O_LARGEFILE | O_CLOEXEC);
	if (watcher.opens < 0 || watcher.closes < 0)
		return err_set(e, -errno, "fanotify is not available: %s", strerror(errno));
	if (setrlimit(RLIMIT_NOFILE, &files) < 0 || loop_new(&watcher.loop) < 0 ||
	    !loop_add_fd(watcher.loop, watcher.opens, EPOLLIN, on_open, nullptr) ||
	    !loop_add_fd(watcher.loop, watcher.closes, EPOLLIN, on_close, nullptr) ||
	    !(watcher.launcher = loop_add_fd(watcher.loop, STDIN_FILENO, EPOLLIN, on_launcher, nullptr)))
		return err_set(e, -EINVAL, "the loop cannot be set up; only godwit-launcher starts this program");
	return own_filter_drop_and_enter(OWN_WATCHER, e);
}

int main(void)
{
	struct err e = {};

	log_open("godwit-watcher", LOG_INFO_);
	if (set_up(&e) < 0) {
		log_info("--retry cannot see appends to files that a job closes: %s", e.text);
		return 1;
	}
	return loop_run(watcher.loop) < 0;
}
