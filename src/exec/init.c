/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See init.h. */
#include "init.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fanotify.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../base/capabilities.h"
#include "../base/file.h"
#include "../base/sock.h"
#include "../wire/reasons.h"
#include "exec.h"
#include "mounts.h"
#include "placeholders.h"

constexpr pid_t KEEPER_PID = INIT_FIRST_FREE - 1;
constexpr int STEPS_TRIED = 512;
constexpr double GOLDEN_SECTION = 0.6180339887498949;

struct request {
	enum { REQUEST_NEXT_PID, REQUEST_BEGIN, REQUEST_END, REQUEST_WATCH, REQUEST_CHECK_WATCH } what;
	int value;
};

struct services {
	int last_pid; /* kernel.ns_last_pid */
	int events; /* a fanotify group, or -1 until one is needed */
	bool was_read;
	int far; /* the caller's root in /mfs */
	int listener; /* of kills.h, or -1 */
	pid_t first_descendant;
	struct placeholders placeholders;
};

/* ---- init -------------------------------------------------------------------------------------------------------- */

static int set_next_pid(const struct services *s, pid_t pid)
{
	char text[16];
	int n = snprintf(text, sizeof(text), "%lld", pid - 1LL);

	return pwrite(s->last_pid, text, (size_t)n, 0) < 0 ? -errno : 0;
}

static pid_t read_last_pid(const struct services *s)
{
	char text[16] = "";

	(void)!pread(s->last_pid, text, sizeof(text) - 1, 0);
	return (pid_t)strtol(text, nullptr, 10);
}

static int begin_command(struct services *s, pid_t first_descendant, int listener)
{
	placeholders_follow(&s->placeholders, read_last_pid(s));
	cleanup_closep(&s->listener);
	s->listener = fcntl(listener, F_DUPFD_CLOEXEC, 3);
	s->first_descendant = first_descendant;
	return s->listener < 0 ? -errno : set_next_pid(s, first_descendant);
}

static void answer_kill(const struct services *s)
{
	if (!kills_answer(s->listener, (struct own_pids){s->first_descendant, read_last_pid(s)}, s->far))
		(void)kill(KEEPER_PID, INIT_CUT_OFF_SIGNAL);
}

/* Permission events could refuse the open. But the user may stop init, and could then block any file for everybody. */
static int watch(struct services *s, int file)
{
	char path[40];
	struct stat st;

	if (fstat(file, &st) < 0 || !S_ISREG(st.st_mode))
		return -EINVAL;
	if (s->events < 0)
		s->events = fanotify_init(FAN_CLASS_NOTIF | FAN_CLOEXEC | FAN_NONBLOCK, O_RDONLY | O_NONBLOCK);
	s->was_read = false;
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", file);
	/* Of a reader that maps the file, only the close shows. */
	if (s->events < 0 || fanotify_mark(s->events, FAN_MARK_ADD, FAN_ACCESS | FAN_CLOSE_NOWRITE, AT_FDCWD, path) < 0)
		return -errno;
	return 0;
}

/* The kernel reports processes outside the namespace as pid 0. */
static void kill_readers(struct services *s)
{
	struct fanotify_event_metadata event;

	while (read(s->events, &event, sizeof(event)) == sizeof(event)) {
		if (event.pid > KEEPER_PID) {
			s->was_read = true;
			(void)kill(event.pid, SIGKILL);
		}
		if (event.fd >= 0)
			(void)close(event.fd);
	}
}

static int answer(struct services *s, const struct request *r, int file)
{
	switch (r->what) {
	case REQUEST_NEXT_PID:
		return set_next_pid(s, r->value);
	case REQUEST_BEGIN:
		return begin_command(s, r->value, file);
	case REQUEST_END:
		if (!r->value)
			placeholders_follow(&s->placeholders, 0);
		placeholders_update(&s->placeholders, read_last_pid(s));
		return 0;
	case REQUEST_WATCH:
		return watch(s, file);
	case REQUEST_CHECK_WATCH:
		if (!r->value)
			(void)fanotify_mark(s->events, FAN_MARK_FLUSH, 0, AT_FDCWD, nullptr);
		kill_readers(s);
		return s->was_read;
	}
	return -EINVAL;
}

static void close_all_but(int a, int b, int c)
{
	int highest = MAX(a, MAX(b, c));

	for (int fd = 3; fd < highest; fd++)
		if (fd != a && fd != b && fd != c)
			(void)close(fd);
	(void)close_range((unsigned)highest + 1, ~0U, 0);
}

/* An exit alone would close the listener first, and a waiting kill() would return before its process is killed. */
[[noreturn]] static void end_namespace()
{
	assert(getpid() == 1);
	(void)kill(-1, SIGKILL);
	_exit(0);
}

[[noreturn]] static void serve(int socket, int last_pid, int far)
{
	struct services s = {.last_pid = last_pid, .events = -1, .far = far, .listener = -1};

	close_all_but(socket, last_pid, far);
	if (placeholders_open(&s.placeholders, far) < 0)
		end_namespace();
	for (;;) {
		struct pollfd p[] = {{.fd = socket, .events = POLLIN},
				     {.fd = s.events, .events = POLLIN},
				     {.fd = s.listener, .events = POLLIN},
				     {.fd = s.placeholders.events, .events = POLLIN}};
		_cleanup_close_ int file = -1;
		struct request r;
		int result;

		(void)poll(p, ARRAY_SIZE(p), placeholders_timeout_ms(&s.placeholders));
		if (p[1].revents)
			kill_readers(&s);
		if (p[2].revents & POLLIN)
			answer_kill(&s);
		else if (p[2].revents)
			(void)close(take_fd(&s.listener));
		if (!p[0].revents) {
			placeholders_update(&s.placeholders, read_last_pid(&s));
			continue;
		}
		if (sock_recv_fd(socket, &r, sizeof(r), &file) != sizeof(r))
			end_namespace();
		result = answer(&s, &r, file);
		(void)!send(socket, &result, sizeof(result), MSG_NOSIGNAL | MSG_DONTWAIT);
	}
}

/* ---- the start --------------------------------------------------------------------------------------------------- */

/* The executor knows the keeper by this process. */
[[noreturn]] static void stand_in(pid_t init)
{
	(void)close_range(3, ~0U, 0);
	(void)capabilities_drop();
	(void)prctl(PR_SET_NAME, INIT_NAME);
	(void)waitpid(init, nullptr, 0);
	_exit(0);
}

/* A container hides or replaces parts of its /proc by mounts, and the new one must show the same. */
static int copy_submounts(const struct mounts *all, int old_proc)
{
	for (const struct mounts_entry *m = all->list; m < all->list + all->n; m++) {
		_cleanup_close_ int tree = -1;

		if (strncmp(m->point, "/proc/", strlen("/proc/")) != 0)
			continue;
		tree = open_tree(old_proc, m->point + strlen("/proc/"),
				 OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE | AT_NO_AUTOMOUNT);
		if ((tree < 0 || move_mount(tree, "", AT_FDCWD, m->point, MOVE_MOUNT_F_EMPTY_PATH) < 0) &&
		    errno != ENOENT && errno != EACCES)
			return -errno;
	}
	return 0;
}

/* Returns kernel.ns_last_pid, or -errno. */
static int mount_proc(struct init *i, const struct mounts *all)
{
	_cleanup_close_ int last_pid = -1;
	char text[16];
	int r;

	if (mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, nullptr) < 0 ||
	    (last_pid = open("/proc/sys/kernel/ns_last_pid", O_RDWR | O_CLOEXEC)) < 0)
		return -errno;
	if (file_read_small("/proc/sys/kernel/pid_max", text, sizeof(text)) <= 0)
		return -EIO;
	i->pid_max = (pid_t)strtol(text, nullptr, 10);
	i->step = init_find_step(i->pid_max);
	r = copy_submounts(all, i->node_proc);
	return r < 0 ? r : take_fd(&last_pid);
}

static int start(struct init *i, int far)
{
	_cleanup_(mounts_release) struct mounts all = {};
	_cleanup_close_ int last_pid = -1;
	int pair[2], r = mounts_read(&all, "/proc/self/mountinfo");
	pid_t child;

	if (r < 0)
		return r;
	i->node_proc = open("/proc", O_PATH | O_CLOEXEC);
	if (i->node_proc < 0 || unshare(CLONE_NEWPID) < 0 || (child = fork()) < 0)
		return -errno;
	if (child)
		stand_in(child);
	last_pid = mount_proc(i, &all);
	if (last_pid < 0)
		return last_pid;
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0 || (child = fork()) < 0)
		return -errno;
	if (child) {
		(void)prctl(PR_SET_NAME, INIT_NAME);
		serve(pair[0], last_pid, far);
	}
	assert(getpid() == KEEPER_PID);
	(void)close(pair[0]);
	i->socket = pair[1];
	return 0;
}

int init_start(struct init *ret, int far, struct err *e)
{
	int r = start(ret, far);

	return r < 0
		   ? err_reason(e, REASON_DIRECTORY, r,
				"it cannot give a command a pid namespace: %s; run `godwit doctor` there", strerror(-r))
		   : 0;
}

/* ---- the keeper's side ------------------------------------------------------------------------------------------- */

static int ask(const struct init *i, struct request request, int file)
{
	int result = (int)sock_send_fd(i->socket, &request, sizeof(request), file);

	if (result >= 0)
		result = sock_wait(i->socket, POLLIN, clock_mono_ns() + EXEC_START_NS);
	if (result >= 0)
		return recv(i->socket, &result, sizeof(result), MSG_DONTWAIT) == sizeof(result) ? result : -EPIPE;
	/* A late answer must not pass for that to the next request. */
	(void)shutdown(i->socket, SHUT_RD);
	return result;
}

pid_t init_pid_on_node(const struct init *i)
{
	char text[16] = "";

	if (i->socket < 0)
		return getpid();
	return readlinkat(i->node_proc, "self", text, sizeof(text) - 1) < 0 ? -errno : (pid_t)strtol(text, nullptr, 10);
}

int init_set_next_pid(const struct init *i, pid_t pid)
{
	return pid <= KEEPER_PID || pid >= i->pid_max ? -ERANGE : ask(i, (struct request){REQUEST_NEXT_PID, pid}, -1);
}

int init_begin_command(const struct init *i, const struct used_pids *callers)
{
	pid_t first = MAX(init_first_descendant(i, getpid()), INIT_FIRST_FREE);
	_cleanup_close_ int listener = kills_filter(callers, first, i->pid_max);

	return listener < 0 ? listener : ask(i, (struct request){REQUEST_BEGIN, first}, listener);
}

void init_end_command(const struct init *i, bool has_descendants)
{
	if (i->socket >= 0)
		(void)ask(i, (struct request){REQUEST_END, has_descendants}, -1);
}

/* Returns 0 if the numbers have a common divisor, else the largest quotient in the continued fraction of a / b. */
static int64_t largest_quotient(int64_t a, int64_t b)
{
	int64_t largest = 0;

	while (b) {
		int64_t rest = a % b;

		largest = a / b > largest ? a / b : largest;
		a = b;
		b = rest;
	}
	return a == 1 ? largest : 0;
}

/* Multiples of a step spread evenly around a circle if step / circle has only small quotients, as near the golden
 * section: Knuth, The Art of Computer Programming, section 6.4. */
pid_t init_find_step(pid_t pid_max)
{
	int64_t circle = pid_max / 2, first = (int64_t)((double)circle * GOLDEN_SECTION), best = 1, least = circle;

	for (int64_t step = first; step < first + STEPS_TRIED; step++) {
		int64_t quotient = largest_quotient(step, circle);

		if (quotient && quotient < least) {
			best = step;
			least = quotient;
		}
	}
	return (pid_t)best;
}

/* The hash is a place on a circle of half the range. Of its two pids, exactly one lies in the half opposite to pid. */
pid_t init_first_descendant(const struct init *i, pid_t pid)
{
	int64_t half = i->pid_max / 2, hash = (int64_t)pid * i->step % half, opposite = pid + half / 2;

	return (pid_t)((opposite + (hash + half - opposite % half) % half) % (2 * half));
}

int init_watch(const struct init *i, int file)
{
	return ask(i, (struct request){REQUEST_WATCH}, file);
}

int init_check_watch(const struct init *i, bool stays)
{
	return ask(i, (struct request){REQUEST_CHECK_WATCH, stays}, -1);
}
