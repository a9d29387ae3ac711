/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit-watcher: keeps one user's `godwit run --retry` from repeating appends (base/unfinished.h, written.h). The
 * launcher passes it their connections at descriptor 0, and it ends with the last of them.
 * Promise: it delays opens only of files that the user may write or that lie in the user's directories, and names only
 * files that the job has opened. It says so if it may have missed a file. If it dies, all openers pass.
 * Must not: wait for a file system while it holds the lock, or open a regular file outside /proc by name.
 *
 * Only an opener that waits for fanotify shows its flags, and that wait is too dear for a whole file system. So at
 * first only the opens in a job's working directory wait. Elsewhere we hear afterwards that a written file was closed,
 * and from then on its opens wait, too. The first open remains unseen, and may have been an append. If it was, the next
 * try makes it again, and is ended then. The same holds if the writer has ended, so that its job is not known.
 *
 * fanotify opens most files for us. We have the user's ids, as NFS and FUSE may refuse root. Such an open may wait for
 * a lease or a server, which is why users do not share a watcher. FUSE and overlayfs may open a local file in turn, so
 * the opens of local files have a group and a thread of their own.
 */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <libgen.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/fanotify.h>
#include <sys/prctl.h>
#include <sys/resource.h>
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
#include "privilege/rights.h"
#include "watched_mounts.h"
#include "written.h"

static constexpr uint64_t ASLEEP_NS = NSEC_PER_SEC; /* An opener has so long to fall asleep in its call. */
static constexpr uint64_t CLOSER_NS = 10 * NSEC_PER_MSEC; /* No pid is used again so soon. */
static constexpr long RETRY_NS = 5 * NSEC_PER_USEC;
static constexpr int SPARE_FDS = 32; /* The kernel refuses an opener if we have no descriptor for its event. */
static constexpr size_t FILES_MOST = 1 << 21; /* All jobs together may have so many entries, of about 100 bytes. */
static constexpr size_t FILES_TO_RETIRE = 1 << 16; /* Marks last as long as we do, so then we take no further job. */
static constexpr int CLOSES_PER_TURN = 64;
static constexpr int CLOSES_PER_TRY = 1 << 16;
static constexpr int WALKS_MOST = 4;

#define TOO_BUSY "files were written faster than they could be watched"

struct job {
	struct job *next;
	struct loop_watch *watch, *mounts_watch;
	int socket;
	int mounts_alarm, mounts; /* Both tell once that mounts have changed: one the loop, and one follow_mounts(). */
	pid_t supervisor;
	struct file_identity directory; /* We have seen all of the job's opens in it. */
	struct watched_mount *watched;
	struct written written;
	struct err unseen; /* This says why we may have missed a file. */
};

/* An open for writing that we have seen, and whose close thus tells nothing new. */
struct seen_open {
	struct file_identity id;
	pid_t tid;
};

/* A process that has closed a written file. */
struct closer {
	pid_t pid;
	uint64_t expires_ns;
	struct job *job; /* This is its innermost job. If it has none and is no bystander, it may be of any. */
	bool is_bystander;
};

static struct {
	struct loop *loop;
	struct loop_watch *launcher; /* nullptr: no further job can come. */
	struct close_groups closes;
	int local_opens, other_opens; /* These are fanotify groups. */
	int fd_limit;
	uid_t user;
	size_t files_marked;
	struct closer last_closer;
	pthread_mutex_t lock; /* It guards what follows. Only the main thread changes the list of jobs. */
	struct job *jobs;
	struct seen_open seen[256];
	size_t seen_count;
} watcher = {.lock = PTHREAD_MUTEX_INITIALIZER};

static void lock(void)
{
	(void)pthread_mutex_lock(&watcher.lock);
}

static void unlock(void)
{
	(void)pthread_mutex_unlock(&watcher.lock);
}

/* ---- what all events need --------------------------------------------------------------------------------------- */

/* The caller holds the lock. */
static void note_unseen(struct job *j, const char *why)
{
	if (!j->unseen.code)
		(void)err_set(&j->unseen, -ENODATA, "%s", why);
}

static void note_unseen_in_running_jobs(const char *why)
{
	lock();
	for (struct job *j = watcher.jobs; j; j = j->next)
		if (j->written.try)
			note_unseen(j, why);
	unlock();
}

static bool tell_supervisor(const struct job *j, const struct unfinished_file *file)
{
	return sock_send_fd(j->socket, file, offsetof(struct unfinished_file, path) + strlen(file->path) + 1, -1) >= 0;
}

/* Goes up from st->ppid to the next process that a supervisor has as its child, and returns that one's job or nullptr.
 * If an ancestor ends meanwhile, it starts over. If the process itself has ended, st->ppid is left as it was. */
static struct job *find_job_above(struct proc_stat *st)
{
	pid_t start = st->ppid;

	for (int walks = 0; st->ppid > 0 && walks < WALKS_MOST;) {
		if (proc_read_stat(st->ppid, st) < 0 || !st->num_threads) {
			st->ppid = start;
			walks++;
			continue;
		}
		for (struct job *j = watcher.jobs; j; j = j->next)
			if (j->supervisor == st->ppid)
				return j;
	}
	return nullptr;
}

/* A local file system reuses an inode at once, but then gives it another handle. */
static struct file_identity identify(int fd, const struct stat *st, bool is_local)
{
	alignas(struct file_handle) unsigned char room[sizeof(struct file_handle) + MAX_HANDLE_SZ];
	struct file_handle *handle = (void *)room;
	struct file_identity id = {st->st_dev, st->st_ino};

	handle->handle_bytes = MAX_HANDLE_SZ;
	if (is_local && name_to_handle_at(fd, "", handle, &(int){}, AT_EMPTY_PATH) == 0)
		for (unsigned i = 0; i < handle->handle_bytes; i++)
			id.generation = id.generation * 257 + handle->f_handle[i];
	return id;
}

static bool read_path(int fd, char ret[static PATH_MAX])
{
	ssize_t n = readlink(proc_path(getpid(), "fd/%d", fd), ret, PATH_MAX - 1);

	ret[n < 0 ? 0 : n] = '\0';
	return n > 0;
}

/* Returns the directory's identity, or zeros if its opens do not wait. */
static struct file_identity mark_directory(const char *path)
{
	constexpr uint64_t events = FAN_OPEN_PERM | FAN_EVENT_ON_CHILD;
	_cleanup_close_ int directory = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	struct stat st;

	if (!lease_is_local(directory) || fstat(directory, &st) < 0 || st.st_uid != watcher.user ||
	    fanotify_mark(watcher.local_opens, FAN_MARK_ADD, events, directory, ".") < 0)
		return (struct file_identity){};
	return identify(directory, &st, true);
}

static bool is_same(const struct file_identity *a, const struct file_identity *b)
{
	return a->device && !memcmp(a, b, sizeof(*a));
}

/* ---- opens, each group in its own thread ------------------------------------------------------------------------ */

/* Returns the flags of the thread's open. If they cannot be seen, as with io_uring, it may write without emptying. */
static int await_flags(pid_t tid)
{
	uint64_t deadline = clock_mono_ns() + ASLEEP_NS;
	int flags;

	while ((flags = thread_open_flags(tid)) == -EAGAIN && clock_mono_ns() < deadline)
		(void)nanosleep(&(struct timespec){.tv_nsec = RETRY_NS}, nullptr);
	return flags < 0 ? O_RDWR : flags;
}

/* Returns false if the open must be refused. The caller holds the lock. */
static bool note_open(struct job *j, struct unfinished_file *file, const struct file_identity *id, int flags)
{
	enum written_verdict verdict = written_note_open(&j->written, id, file->size_before, flags);

	file->is_refused = verdict == WRITTEN_REPEATS;
	if (verdict == WRITTEN_NO_MEMORY)
		note_unseen(j, "there is no memory");
	else if (verdict != WRITTEN_PASSES && !tell_supervisor(j, file))
		note_unseen(j, "it has appended to too many files");
	return !file->is_refused;
}

static bool may_open(pid_t tid, int fd, bool is_local)
{
	int flags = tid ? await_flags(tid) : O_RDONLY;
	struct unfinished_file file = {.is_appended = true};
	struct proc_stat top = {.ppid = tid};
	struct file_identity id;
	bool is_allowed = true;
	struct stat st;

	if ((flags & O_ACCMODE) == O_RDONLY || fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
		return true;
	id = identify(fd, &st, is_local);
	file.size_before = st.st_size;
	(void)read_path(fd, file.path);
	lock();
	watcher.seen[watcher.seen_count++ % ARRAY_SIZE(watcher.seen)] = (struct seen_open){id, tid};
	for (struct job *j; is_allowed && (j = find_job_above(&top));)
		is_allowed = note_open(j, &file, &id, flags);
	unlock();
	if (!is_allowed)
		(void)kill(top.pid, SIGKILL);
	return is_allowed;
}

/* The answer names the file by its number alone. We close it first, or the opener could be refused a write lease. */
[[noreturn]] static void *answer_opens(void *arg)
{
	const int *group = arg;

	for (;;) {
		struct fanotify_event_metadata m;
		struct fanotify_response answer;

		if (read(*group, &m, sizeof(m)) != sizeof(m) || m.fd < 0)
			continue;
		answer.fd = m.fd;
		answer.response = may_open(m.pid, m.fd, group == &watcher.local_opens) ? FAN_ALLOW : FAN_DENY;
		(void)close(m.fd);
		(void)!write(*group, &answer, sizeof(answer));
	}
}

/* ---- closes ----------------------------------------------------------------------------------------------------- */

static bool forget_seen_open(const struct file_identity *id, pid_t pid)
{
	for (struct seen_open *s = watcher.seen; s < watcher.seen + ARRAY_SIZE(watcher.seen); s++)
		if (s->tid == pid && is_same(&s->id, id)) {
			s->tid = 0;
			return true;
		}
	return false;
}

/* A shepherd closes files for its deputy. The answer is kept for a moment, as one process may close many files. */
static const struct closer *find_closer(pid_t pid)
{
	struct closer *c = &watcher.last_closer;
	struct proc_stat st = {.ppid = pid};
	uint64_t now = clock_mono_ns();

	if (c->pid == pid && now < c->expires_ns)
		return c;
	*c = (struct closer){pid, now + CLOSER_NS, find_job_above(&st)};
	c->is_bystander = !c->job && !st.ppid && proc_read_stat(pid, &st) == 0 &&
			  strcmp(st.comm, "godwit-shepherd") != 0;
	return c;
}

static bool user_may_write(int fd, const struct stat *st)
{
	return watcher.user == 0 || st->st_uid == watcher.user || faccessat(fd, "", W_OK, AT_EMPTY_PATH) == 0;
}

/* Notes the file in the job and in those that enclose it, or in all if `only` is nullptr. */
static void note_written(struct job *only, const struct file_identity *id, const struct file_identity *directory,
			 off_t size)
{
	struct proc_stat above = {.ppid = only ? only->supervisor : 0};
	size_t files = 0;

	lock();
	for (const struct job *j = watcher.jobs; j; j = j->next)
		files += j->written.count;
	for (struct job *j = only ?: watcher.jobs; j; j = only ? find_job_above(&above) : j->next) {
		if (!j->written.try || is_same(directory, &j->directory))
			continue;
		if (files >= FILES_MOST || written_note_unseen(&j->written, id, size) != WRITTEN_PASSES)
			note_unseen(j, "too many files were written");
	}
	unlock();
}

static void mark_file(int fd, int group)
{
	if (fanotify_mark(group, FAN_MARK_ADD, FAN_OPEN_PERM, AT_FDCWD, proc_path(getpid(), "fd/%d", fd)) < 0)
		note_unseen_in_running_jobs(errno == ENOSPC ? "more files were written than fs.fanotify.max_user_marks"
							    : "a written file cannot be watched");
	if (++watcher.files_marked == FILES_TO_RETIRE)
		(void)shutdown(STDIN_FILENO, SHUT_RD);
}

/* The opens of a file that is new to us wait from now on. So do those of its directory, for further files there. */
static void note_close(const struct closer *c, int fd)
{
	struct file_identity id, directory = {};
	bool is_local, may_write, is_news;
	char path[PATH_MAX];
	struct stat st;

	if (c->is_bystander || fstat(fd, &st) < 0 || !S_ISREG(st.st_mode) || !st.st_nlink)
		return;
	may_write = user_may_write(fd, &st);
	is_local = lease_is_local(fd);
	id = identify(fd, &st, is_local);
	lock();
	is_news = !forget_seen_open(&id, c->pid);
	if (is_news && c->job && !may_write)
		note_unseen(c->job, "it has written to a file with another user's rights");
	unlock();
	if (!is_news || !may_write)
		return;
	if (is_local && read_path(fd, path))
		directory = mark_directory(dirname(path));
	note_written(c->job, &id, &directory, st.st_size);
	mark_file(fd, is_local ? watcher.local_opens : watcher.other_opens);
}

/* Returns true if no event is left. One is read at a time, or the kernel would not tell that it has dropped one whose
 * file it cannot open. That is no loss if the file is gone, or is another user's on a server. */
static bool read_descriptors(int most)
{
	for (int i = 0; i < most; i++) {
		struct fanotify_event_metadata m;

		if (read(watcher.closes.by_descriptor, &m, sizeof(m)) < 0) {
			if (errno == EAGAIN)
				return true;
			if (errno != ENOENT && errno != ESTALE && errno != EACCES)
				note_unseen_in_running_jobs("a written file cannot be examined");
		} else if (m.mask & FAN_Q_OVERFLOW) {
			note_unseen_in_running_jobs(TOO_BUSY);
		} else {
			if (m.pid) /* Otherwise it is outside our pid namespace. */
				note_close(find_closer(m.pid), m.fd);
			(void)close(m.fd);
		}
	}
	return false;
}

static void note_close_by_handle(const struct closer *c, struct fanotify_event_info_fid *file)
{
	_cleanup_close_ int fd = -ENODEV;

	if (c->is_bystander)
		return;
	for (const struct job *j = watcher.jobs; j && fd == -ENODEV; j = j->next)
		fd = watched_mounts_open(j->watched, file);
	/* Marks outlast their jobs, so a writer whose job is not known may have used a file system that none can reach.
	 */
	if (fd >= 0)
		note_close(c, fd);
	else if (fd != -ESTALE && (c->job || fd != -ENODEV))
		note_unseen_in_running_jobs("a written file cannot be examined");
}

/* Returns true if no event is left. */
static bool read_handles(int most)
{
	alignas(struct fanotify_event_metadata) char events[1024];

	for (int i = 0; i < most;) {
		ssize_t n = read(watcher.closes.by_handle, events, sizeof(events));

		if (n <= 0)
			return errno == EAGAIN;
		/* Events are aligned to four bytes only. */
		for (char *at = events; at < events + n; i++) {
			struct fanotify_event_metadata m;

			memcpy(&m, at, sizeof(m));
			if (m.mask & FAN_Q_OVERFLOW)
				note_unseen_in_running_jobs(TOO_BUSY);
			else if (m.pid && m.event_len > sizeof(m))
				note_close_by_handle(find_closer(m.pid), (void *)(at + sizeof(m)));
			at += m.event_len;
		}
	}
	return false;
}

/* Returns true if no event is left. */
static bool read_closes(int most)
{
	bool has_all_handles = read_handles(most);

	return read_descriptors(most) && has_all_handles;
}

static void on_closes(void *, int, uint32_t)
{
	(void)read_closes(CLOSES_PER_TURN);
}

/* ---- jobs ------------------------------------------------------------------------------------------------------- */

/* A job may have written to a new file system before we have marked it. */
static void follow_mounts(struct job *j)
{
	bool have_changed = poll(&(struct pollfd){j->mounts, POLLPRI}, 1, 0) != 0;
	struct err e = {};
	int r = have_changed || !j->written.try ? watched_mounts_update(&j->watched, &watcher.closes, j->supervisor, &e)
						: 0;

	if (r != 0)
		note_unseen_in_running_jobs(e.text);
	lock();
	if (r < 0)
		note_unseen(j, e.text);
	unlock();
}

static void on_mounts(void *j, int, uint32_t)
{
	follow_mounts(j);
}

/* A supervisor that has missed the answer finds its connection closed. */
static void start_next_try(struct job *j)
{
	struct unfinished_file answer = {.is_last = true};
	bool has_read_all;

	follow_mounts(j);
	has_read_all = read_closes(CLOSES_PER_TRY);
	lock();
	if (!has_read_all && j->written.try)
		note_unseen(j, TOO_BUSY);
	j->written.try++;
	(void)snprintf(answer.path, sizeof(answer.path), "%s", j->unseen.text);
	unlock();
	if (!tell_supervisor(j, &answer))
		(void)shutdown(j->socket, SHUT_RDWR);
}

static void job_free(struct job *j)
{
	watcher.last_closer = (struct closer){};
	loop_remove(j->watch);
	loop_remove(j->mounts_watch);
	written_release(&j->written);
	watched_mounts_release(&j->watched);
	cleanup_closep(&j->mounts_alarm);
	cleanup_closep(&j->mounts);
	(void)close(j->socket);
	free(j);
}

/* After the shutdown, the launcher starts another watcher. Jobs that it has sent before still arrive. */
static void end_if_unused(void)
{
	if (!watcher.jobs && watcher.launcher)
		(void)shutdown(STDIN_FILENO, SHUT_RD);
	else if (!watcher.jobs)
		loop_stop(watcher.loop, 0);
}

/* A supervisor sends a byte before each try, and waits for a last record. */
static void on_supervisor(void *arg, int socket, uint32_t)
{
	struct job *j = arg, **at = &watcher.jobs;

	if (recv(socket, &(char){}, 1, MSG_DONTWAIT) == 1) {
		start_next_try(j);
		return;
	}
	while (*at != j)
		at = &(*at)->next;
	lock();
	*at = j->next;
	unlock();
	job_free(j);
	end_if_unused();
}

static void add_job(int connection)
{
	struct job *j = malloc(sizeof(*j));

	if (!j) {
		(void)close(connection);
		return;
	}
	*j = (struct job){.next = watcher.jobs, .socket = connection};
	(void)!sock_peer_cred(connection, &j->supervisor, &(uid_t){}, &(gid_t){});
	j->mounts_alarm = proc_open(j->supervisor, "mounts");
	j->mounts = proc_open(j->supervisor, "mounts");
	j->mounts_watch = loop_add_fd(watcher.loop, j->mounts_alarm, EPOLLPRI, on_mounts, j);
	j->watch = loop_add_fd(watcher.loop, connection, EPOLLIN, on_supervisor, j);
	if (!j->watch || !j->mounts_watch || j->mounts < 0 || j->mounts > watcher.fd_limit - SPARE_FDS) {
		job_free(j);
		return;
	}
	j->directory = mark_directory(proc_path(j->supervisor, "cwd"));
	lock();
	watcher.jobs = j;
	unlock();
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

/* ---- starting --------------------------------------------------------------------------------------------------- */

static int take_ids_of_peer(int connection)
{
	static gid_t groups[NGROUPS_MAX];
	socklen_t size = sizeof(groups);
	gid_t group;

	if (sock_peer_cred(connection, &(pid_t){}, &watcher.user, &group) < 0 ||
	    getsockopt(connection, SOL_SOCKET, SO_PEERGROUPS, groups, &size) < 0 || prctl(PR_SET_KEEPCAPS, 1) < 0 ||
	    setgroups(size / sizeof(*groups), groups) < 0 || setresgid(group, group, group) < 0 ||
	    setresuid(watcher.user, watcher.user, watcher.user) < 0 || prctl(PR_SET_DUMPABLE, 0) < 0)
		return -errno;
	return rights_keep(OWN_WATCHER);
}

/* A waiting opener keeps all its groups from being destroyed: fsnotify_prepare_user_wait() in fs/notify/mark.c. So the
 * one that lets it go must end first, and a process that dies releases its highest descriptor first. */
static int create_groups(void)
{
	constexpr unsigned waits = FAN_CLOEXEC | FAN_CLASS_CONTENT | FAN_REPORT_TID | FAN_UNLIMITED_QUEUE;
	constexpr unsigned reads = O_RDONLY | O_LARGEFILE | O_CLOEXEC;

	watcher.closes.by_handle = fanotify_init(FAN_CLOEXEC | FAN_NONBLOCK | FAN_REPORT_FID, reads);
	watcher.closes.by_descriptor = fanotify_init(FAN_CLOEXEC | FAN_NONBLOCK, reads);
	if (watcher.closes.by_handle < 0 || watcher.closes.by_descriptor < 0)
		return -errno;
	watcher.other_opens = fanotify_init(waits, reads);
	watcher.local_opens = fanotify_init(waits, reads);
	return watcher.other_opens < 0 || watcher.local_opens < 0 ? -errno : 0;
}

static int set_up(int first_connection, struct err *e)
{
	struct rlimit files = {};
	pthread_t thread;
	int r;

	(void)getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max;
	watcher.fd_limit = (int)files.rlim_cur;
	r = take_ids_of_peer(first_connection);
	if (r < 0)
		return err_set(e, r, "the user's ids cannot be taken: %s", strerror(-r));
	r = create_groups();
	if (r < 0)
		return err_set(e, r, "fanotify is not available: %s", strerror(-r));
	if (setrlimit(RLIMIT_NOFILE, &files) < 0 || loop_new(&watcher.loop) < 0 ||
	    !loop_add_fd(watcher.loop, watcher.closes.by_handle, EPOLLIN, on_closes, nullptr) ||
	    !loop_add_fd(watcher.loop, watcher.closes.by_descriptor, EPOLLIN, on_closes, nullptr) ||
	    !(watcher.launcher = loop_add_fd(watcher.loop, STDIN_FILENO, EPOLLIN, on_launcher, nullptr)))
		return err_set(e, -EINVAL, "the loop cannot be set up");
	r = pthread_create(&thread, nullptr, answer_opens, &watcher.local_opens)
		?: pthread_create(&thread, nullptr, answer_opens, &watcher.other_opens);
	if (r)
		return err_set(e, -r, "a thread cannot be started: %s", strerror(r));
	return own_filter_enter(OWN_WATCHER, e);
}

int main(void)
{
	struct err e = {};
	int connection = -1;

	log_open("godwit-watcher", LOG_INFO_);
	if (sock_recv_fd(STDIN_FILENO, &(char){}, 1, &connection) <= 0 || connection < 0) {
		log_info("only godwit-launcher starts this program");
		return 1;
	}
	if (set_up(connection, &e) < 0) {
		log_info("--retry needs --repeat-output, as it cannot watch files: %s", e.text);
		return 1;
	}
	add_job(connection);
	end_if_unused();
	return loop_run(watcher.loop) < 0;
}
