/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See keeper.h. What it is to begin stands in memory that it shares with the executor. */
#include "keeper.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>
#include "../base/capabilities.h"
#include "../base/clock.h"
#include "../base/file.h"
#include "../base/readers.h"
#include "../base/settle.h"
#include "../base/sock.h"
#include "../wire/reasons.h"
#include "../wire/wire.h"
#include "anywhere.h"
#include "broker.h"
#include "descriptors.h"
#include "exec.h"
#include "fresh.h"
#include "init.h"
#include "watches.h"

#define KILL_NS (5 * NSEC_PER_SEC) /* for what cannot be killed at once, or not at all */
constexpr int EXIT_GODWIT = 125; /* godwit exec has this exit code for failures of its own. */

struct life {
	int orders; /* the executor's end is its life */
	int signals;
	pid_t main; /* 0 once it has ended */
	pid_t group;
	pid_t self_on_node, main_on_node; /* Outside of the pid namespace of a view, processes have other pids. */
	struct init init;
	bool watches_output; /* DESCRIPTOR_WATCHED */
	bool relay, sync, tty, abrupt; /* see keeper_start */
	bool delivered; /* see keeper_order */
	bool interrupted; /* the caller has passed on a signal that asks for the end */
	bool served; /* it has had a command */
	struct view view; /* of all its commands */
	int far; /* in a view, the caller's root in /mfs; else -1 */
	char run[108]; /* a path to the daemon's directory, also from a view */
	uint64_t begun_ns; /* of settle_now_ns() */
	pid_t syncing; /* the command has ended; what it has written is being brought to the server */
	struct keeper_note ended; /* told then */
	struct held {
		int number, fd; /* as the command has it, and our copy */
		int64_t place; /* where it began, if it is a file, else -1 */
		bool at_end; /* It is an output that began at the end of its file, and does not append. */
		bool in_turns; /* DESCRIPTOR_TURNS */
	} given[DESCRIPTORS_MAX]; /* besides its streams; standard input, if there, first */
	size_t n_given;
	struct rlimit own[RLIM_NLIMITS];
};

/* As the process that has made it, while it has no command: who looks for commands does not find it. */
#define IDLE_NAME "godwit-executor"
#define BUSY_NAME "godwit-keeper"

/* ---- ending what there is --------------------------------------------------------------------------------------- */

/* Signals each child of this process that is not in the list, nor a broker. True: there is one. */
static bool signal_children(int signo, const pid_t *but, size_t n_but)
{
	_cleanup_fclose_ FILE *children = proc_open_children(getpid(), getpid());
	pid_t pid;
	bool some = false;
	size_t i;

	while ((pid = proc_next_child(children))) {
		for (i = 0; i < n_but && but[i] != pid; i++)
			;
		if (i < n_but || exec_is_broker(pid))
			continue;
		some = true;
		(void)kill(pid, signo);
	}
	return some;
}

void keeper_kill_strays(const pid_t *keepers, size_t n)
{
	(void)signal_children(SIGKILL, keepers, n);
}

/* Waits for children until none is left or time is up. */
static bool children_gone(int signals, uint64_t deadline)
{
	struct signalfd_siginfo info;
	pid_t pid;

	for (;;) {
		while ((pid = waitpid(-1, nullptr, WNOHANG)) > 0)
			;
		if (pid < 0 || !signal_children(0, nullptr, 0))
			return true;
		if (sock_wait(signals, POLLIN, deadline) < 0)
			return false;
		(void)!read(signals, &info, sizeof(info));
	}
}

/* Children of what is killed become ours, and have their turn in the next round. */
static void end_all(const struct life *k)
{
	uint64_t deadline = clock_mono_ns() + KILL_NS;

	if (children_gone(k->signals, 0))
		return;
	if (!k->abrupt) {
		if (k->group > 0) {
			(void)kill(-k->group, SIGHUP);
			(void)kill(-k->group, SIGCONT);
		}
		(void)signal_children(SIGHUP, nullptr, 0);
		if (children_gone(k->signals, clock_mono_ns() + EXEC_GRACE_NS))
			return;
	}
	do {
		if (k->group > 0)
			(void)kill(-k->group, SIGKILL);
		(void)signal_children(SIGKILL, nullptr, 0);
	} while (!children_gone(k->signals, clock_mono_ns() + 20 * NSEC_PER_MSEC) && clock_mono_ns() < deadline);
}

/* The command has ended by itself, and its descendants live on. As their parent in their session, the keeper keeps the
 * kernel from ending stopped jobs that have lost their shell, so it does that itself. */
static void outlive_descendants(const struct life *k)
{
	FILE *children = proc_open_children(getpid(), getpid());
	struct proc_stat child;
	sigset_t cut_off;
	pid_t pid;

	(void)close(k->orders);
	(void)!chdir("/");
	/* If the job was cut short, the rest of it gets a hangup, which nohup and setsid escape. */
	if (!k->delivered || (k->interrupted && WIFSIGNALED(k->ended.value)))
		(void)kill(-k->group, SIGHUP);
	while ((pid = proc_next_child(children))) {
		if (proc_read_stat(pid, &child) == 0 && child.state == 'T' && child.session == getpid()) {
			(void)kill(-child.pgrp, SIGHUP);
			(void)kill(-child.pgrp, SIGCONT);
		}
	}
	if (children)
		(void)fclose(children);
	(void)sigemptyset(&cut_off);
	(void)sigaddset(&cut_off, INIT_CUT_OFF_SIGNAL);
	if (k->init.socket >= 0) /* Nobody is left to be told, so the signal may simply kill us. */
		(void)sigprocmask(SIG_UNBLOCK, &cut_off, nullptr);
	while (wait(nullptr) > 0)
		;
}

/* ---- the command ------------------------------------------------------------------------------------------------ */

static bool note(const struct life *k, enum keeper_note_kind kind, int value, const struct err *e)
{
	struct keeper_note n = {.kind = kind, .value = value, .keeper = k->self_on_node};

	if (e)
		n.err = *e;
	return send(k->orders, &n, sizeof(n), MSG_NOSIGNAL) == sizeof(n);
}

[[noreturn]] static void fail(const struct life *k, enum exec_error kind, const struct err *e)
{
	note(k, NOTE_ERROR, (int)kind, e);
	end_all(k);
	_exit(1);
}

/* As high as the caller's, or as this node allows. */
static void set_limits(const struct rlimit *want, const struct rlimit *have)
{
	bool root = geteuid() == 0;
	struct rlimit now;
	int i;

	for (i = 0; i < RLIM_NLIMITS; i++) {
		now = want[i];
		if (now.rlim_max > have[i].rlim_max && !root)
			now.rlim_max = have[i].rlim_max;
		if (now.rlim_cur > now.rlim_max)
			now.rlim_cur = now.rlim_max;
		if (now.rlim_cur != have[i].rlim_cur || now.rlim_max != have[i].rlim_max)
			(void)setrlimit((__rlimit_resource_t)i, &now);
	}
}

/* The keeper itself ignores none. */
static void set_signals(uint64_t ignored, uint64_t blocked)
{
	sigset_t mask;
	int i;

	(void)sigemptyset(&mask);
	for (i = 1; i < NSIG; i++) {
		if (ignored >> (i - 1) & 1)
			(void)signal(i, SIG_IGN);
		if (blocked >> (i - 1) & 1)
			(void)sigaddset(&mask, i);
	}
	(void)sigprocmask(SIG_SETMASK, &mask, nullptr);
}

/* The three descriptors, and those that were given besides; what else there is closes itself. They may lie in each
 * other's places. */
static int place_descriptors(const struct life *k, const struct keeper_start *s, int tty)
{
	int high[3], given[DESCRIPTORS_MAX], above = 3, i;
	size_t g;

	for (g = 0; g < k->n_given; g++)
		above = k->given[g].number >= above ? k->given[g].number + 1 : above;
	for (i = 0; i < 3; i++) {
		high[i] = s->fd[i] == KEEPER_TTY ? tty : s->fd[i];
		high[i] = high[i] < 0 ? -1 : fcntl(high[i], F_DUPFD_CLOEXEC, above);
		if (high[i] < 0 && s->fd[i] != -1)
			return -errno;
	}
	for (g = 0; g < k->n_given; g++) {
		given[g] = fcntl(k->given[g].fd, F_DUPFD_CLOEXEC, above);
		if (given[g] < 0)
			return -errno;
	}
	for (i = 0; i < 3; i++)
		if (high[i] < 0)
			(void)close(i);
		else if (dup2(high[i], i) < 0)
			return -errno;
	for (g = 0; g < k->n_given; g++)
		if (dup2(given[g], k->given[g].number) < 0)
			return -errno;
	return 0;
}

/* In the child. Returns only with an errno. */
static int become_command(struct life *k, const struct keeper_start *s, int tty)
{
	int r = 0;

	k->main_on_node = init_pid_on_node(&k->init);
	if (k->init.socket >= 0)
		r = init_begin_command(&k->init, &s->callers_pids);
	if (r < 0)
		return -r;
	(void)setpgid(0, 0);
	if (tty >= 0)
		(void)tcsetpgrp(tty, getpid()); /* SIGTTOU is blocked */
	r = place_descriptors(k, s, tty);
	if (r < 0)
		return -r;
	(void)setpriority(PRIO_PROCESS, 0, s->nice);
	set_limits(s->limits, k->own);
	set_signals(s->ignored, s->blocked);
	environ = s->env; /* also where PATH is looked up */
	(void)execvp(s->argv[0], s->argv);
	return errno;
}

/* pid of the command, or -errno with *ret_exec: execve(2) said so. The child borrows our memory until it has become the
 * command, so that nothing is copied, and it leaves us its errno. */
static pid_t start_command(struct life *k, const struct keeper_start *s, int tty, bool *ret_exec)
{
	volatile int error = 0;
	pid_t pid = vfork(); /* NOLINT(clang-analyzer-security.insecureAPI.vfork): for its speed */

	if (pid == 0) {
		/* It makes system calls, and writes only its pid, and what nobody here reads: errno and environ. */
		error = become_command(k, s, tty); /* NOLINT(clang-analyzer-unix.Vfork) */
		_exit(127);
	}
	*ret_exec = error != 0;
	if (pid < 0)
		return -errno;
	k->group = pid;
	if (error)
		(void)waitpid(pid, nullptr, 0);
	return error ? -error : pid;
}

/* ---- what it has open besides ------------------------------------------------------------------------------------ */

/* The command has begun: only where it gets to in files is of interest. Of what else we held open the end could not be
 * seen. */
static void keep_files(struct life *k)
{
	size_t i, n = 0;

	for (i = 0; i < k->n_given; i++)
		if (k->given[i].place < 0)
			(void)close(k->given[i].fd);
		else
			k->given[n++] = k->given[i];
	k->n_given = n;
	for (i = 0; i < n; i++)
		if (k->given[i].at_end)
			note(k, NOTE_WRITES, k->given[i].number, nullptr);
}

/* Says where the command has left its files; of standard input in its last note. */
static void forget_given(struct life *k, bool has_descendants)
{
	struct keeper_note n = {.kind = NOTE_PLACE};

	while (k->n_given) {
		const struct held *g = &k->given[--k->n_given];
		off_t now = g->place < 0 ? -1 : lseek(g->fd, 0, SEEK_CUR);
		/* Descendants and the caller's shell would write over each other, so both append from now on. */
		bool stays_shared = g->in_turns && has_descendants;

		if (stays_shared)
			(void)fcntl(g->fd, F_SETFL, fcntl(g->fd, F_GETFL) | O_APPEND);
		(void)close(g->fd);
		if (g->number == 0) {
			k->ended.placed = now >= 0;
			k->ended.place = (uint64_t)(now - g->place);
		} else if (now >= 0 && (now != g->place || g->at_end) && !stays_shared) {
			n.value = g->number;
			n.place = (uint64_t)(now - g->place);
			(void)!send(k->orders, &n, sizeof(n), MSG_NOSIGNAL);
		}
	}
}

/* Its standard input is a file that only its caller has: all that is left of it, in a file of our own. -errno */
static int take_content(const struct life *k, int from)
{
	_cleanup_close_ int fd = memfd_create("stdin", MFD_CLOEXEC);
	struct pollfd caller = {.fd = k->orders};
	char path[40];
	ssize_t n = 1;

	if (fd < 0)
		return -errno;
	note(k, NOTE_CONTENT, 0, nullptr);
	while (n > 0 || (n < 0 && errno == EINTR))
		n = splice(from, nullptr, fd, nullptr, DESCRIPTORS_CONTENT, 0);
	/* The end of the caller is the end of this pipe, too. */
	if (poll(&caller, 1, 0) == 1 && caller.revents & (POLLHUP | POLLERR))
		_exit(0);
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	return n < 0 ? -errno : open(path, O_RDONLY | O_CLOEXEC);
}

/* A copy of what the command has as 0, 1 or 2. -errno */
static int copy_of(const struct life *k, const struct keeper_start *s, int number, int tty)
{
	int fd = s->fd[number] == KEEPER_TTY ? tty : s->fd[number];

	for (size_t i = 0; i < k->n_given; i++)
		if (k->given[i].number == number)
			fd = k->given[i].fd;
	fd = fd < 0 ? -1 : fcntl(fd, F_DUPFD_CLOEXEC, 3);
	return fd < 0 ? -EBADF : fd;
}

static int open_given(const struct life *k, const struct keeper_start *s, const struct descriptor *d, int tty,
		      struct err *e)
{
	int fd;

	if (d->kind == DESCRIPTOR_SAME)
		return copy_of(k, s, d->same, tty);
	for (size_t i = 0; d->same && i < k->n_given; i++)
		if (k->given[i].number == d->same && (fd = fcntl(k->given[i].fd, F_DUPFD_CLOEXEC, 3)) >= 0)
			return fd;
	fd = descriptor_open(d, k->far >= 0 ? k->view.node : nullptr, e);
	if (fd < 0 && d->number == 0 && (d->flags & O_ACCMODE) == O_RDONLY && s->fd[0] >= 0 &&
	    d->size <= d->offset + DESCRIPTORS_CONTENT)
		fd = take_content(k, s->fd[0]);
	else if (fd < 0 && d->number == 0 && (d->flags & O_ACCMODE) == O_RDONLY && S_ISREG(d->mode))
		fd = descriptor_open_far(d, k->view.node);
	return fd;
}

/* Behind a pipe, the command cannot tell that this file is its own output. It could copy it to itself for ever. */
static int watch_output(struct life *k, const struct descriptor *d, struct err *e)
{
	_cleanup_close_ int file = open(d->path, O_PATH | O_CLOEXEC);
	int r = file < 0 ? -EACCES : init_watch(&k->init, file);

	k->watches_output = r == 0;
	if (r == 0 || r == -EACCES) /* Then the command cannot read the file either. */
		return 0;
	return err_set(e, r, "it cannot keep the command from reading its output file: %s; append to that file with >>",
		       strerror(-r));
}

static void check_output(struct life *k, bool has_descendants)
{
	int r = k->watches_output ? init_check_watch(&k->init, has_descendants) : 0;

	k->watches_output = false;
	if (r == 0)
		return;
	k->ended.value = W_EXITCODE(EXIT_GODWIT, 0);
	(void)err_set(&k->ended.err, -EBUSY,
		      "the command %s read its own output file, which it cannot recognise on another node; put that "
		      "file elsewhere, or open it with >>",
		      r > 0 ? "has" : "may have");
}

/* -errno with e: the command needs what is not here. */
static int take_given(struct life *k, struct keeper_start *s, int tty, struct err *e)
{
	static struct descriptor d; /* too big for comfort on a stack */
	size_t i;
	int fd;

	for (i = 0; s->given && s->given[i]; i++) {
		if (i == DESCRIPTORS_MAX || descriptor_scan(&d, s->given[i]) < 0 || (i && !d.number))
			return err_reason(e, REASON_PROTOCOL, -EPROTO, "its descriptors cannot be read");
		if (d.kind == DESCRIPTOR_PIPE)
			continue;
		fd = d.kind == DESCRIPTOR_WATCHED ? -EBUSY : open_given(k, s, &d, tty, e);
		if (fd < 0 && d.number == 1 && watch_output(k, &d, e) < 0)
			return e->code;
		if (fd < 0 && d.needed)
			return fd;
		if (fd < 0)
			continue;
		k->given[k->n_given++] = (struct held){.number = d.number,
						       .fd = fd,
						       .place = S_ISREG(d.mode) ? lseek(fd, 0, SEEK_CUR) : -1,
						       .at_end = (d.number == 1 || d.number == 2) &&
								 !(d.flags & O_APPEND) && d.offset == d.size,
						       .in_turns = d.kind == DESCRIPTOR_TURNS};
		if (d.number == 0) /* its caller need send nothing more */
			(void)close(take_fd(&s->fd[0]));
	}
	return 0;
}

static int open_tty(const char *path)
{
	int fd = path ? open(path, O_RDWR | O_CLOEXEC) : -1;

	/* Opened by a session leader without a terminal it is the controlling one already; asking again does no harm.
	 */
	if (fd >= 0)
		(void)ioctl(fd, TIOCSCTTY, 0);
	return fd;
}

static void obey(struct life *k, const struct keeper_order *o)
{
	k->delivered |= o->delivered;
	k->interrupted |= exec_asks_for_end(o->signo);
	if (o->signo <= 0 || o->signo >= NSIG)
		return;
	if (k->relay && o->group && k->main)
		(void)sigqueue(k->main, o->signo, (union sigval){.sival_int = EXEC_SIGNAL_GROUP});
	else if (o->group || !k->main)
		(void)kill(-k->group, o->signo);
	else
		(void)kill(k->main, o->signo);
}

/* By a child, as a server may be slow, and orders must be obeyed. */
static bool bring_to_server(struct life *k)
{
	k->syncing = fork();
	if (k->syncing == 0) {
		set_signals(0, 0);
		if (k->sync)
			place_written();
		if (k->far >= 0) /* This call always asks the caller's node, which answers it after the closes. */
			(void)fstatfs(k->far, &(struct statfs){});
		settle_closes(k->run);
		_exit(0);
	}
	return k->syncing > 0;
}

/* What has become of the children. */
static void look(struct life *k)
{
	struct rusage used;
	bool ended = false, has_exited = false;
	pid_t pid;
	int status;

	while ((pid = wait4(-1, &status, WNOHANG | WUNTRACED, &used)) > 0) {
		if (pid == k->syncing && !WIFSTOPPED(status)) {
			k->syncing = 0;
			ended = true;
		}
		if (pid != k->main)
			continue;
		if (WIFSTOPPED(status)) {
			note(k, NOTE_STOPPED, WSTOPSIG(status), nullptr);
			continue;
		}
		k->main = 0;
		k->ended = (struct keeper_note){.kind = NOTE_ENDED, .value = status, .usage = exec_usage_of(&used)};
		has_exited = true;
	}
	if (has_exited) {
		forget_given(k, pid == 0);
		check_output(k, pid == 0);
		init_end_command(&k->init, pid == 0);
		ended = !(k->sync || k->far >= 0 || settle_is_due(k->run)) || !bring_to_server(k);
	}
	if (!ended)
		return;
	if (settle_find_loss(k->run, k->self_on_node, SETTLE_BELOW, k->begun_ns, &k->ended.err) < 0 && !k->ended.value)
		k->ended.value = W_EXITCODE(EX_IOERR, 0);
	/* Without a child there is no descendant, either. A terminal or a new /tmp would pass to the next one. */
	k->ended.alone = pid < 0 && !k->tty && !*k->view.top;
	if (k->ended.alone) {
		(void)!chdir("/");
		(void)prctl(PR_SET_NAME, IDLE_NAME);
	}
	(void)!send(k->orders, &k->ended, sizeof(k->ended), MSG_NOSIGNAL);
}

/* Waits for the command, which may never come, and takes its descriptors. -errno */
static int await_command(int orders, struct keeper_start *s)
{
	struct keeper_order late; /* signals for the command before, which had ended */
	int i, fd, r = 0;
	ssize_t n;

	do
		n = recv(orders, &late, sizeof(late), 0);
	while (n == sizeof(late));
	if (n <= 0)
		_exit(0); /* the executor has ended, or has no use for us */
	for (i = 0; i < 3; i++) {
		if (s->fd[i] == KEEPER_NULL) {
			s->fd[i] = open("/dev/null", O_RDWR | O_CLOEXEC);
			r = s->fd[i] < 0 ? -errno : r;
		} else if (s->fd[i] >= 0) {
			if (sock_recv_fd(orders, &late, sizeof(late), &fd) <= 0)
				_exit(0);
			s->fd[i] = fd;
			r = fd < 0 ? -EMFILE : r;
		}
	}
	return r;
}

static void lead_session(struct life *k)
{
	(void)setsid();
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1);
	k->self_on_node = init_pid_on_node(&k->init);
}

/* All that can be done before there is a command. */
static int prepare(struct life *k)
{
	sigset_t set;
	int i;

	(void)sigfillset(&set);
	(void)sigprocmask(SIG_SETMASK, &set, nullptr);
	for (i = 1; i < NSIG; i++)
		(void)signal(i, SIG_DFL);
	for (i = 0; i < RLIM_NLIMITS; i++)
		(void)getrlimit((__rlimit_resource_t)i, &k->own[i]);
	/* Nothing of the executor may be held open here. */
	if (k->orders > 3)
		(void)close_range(3, (unsigned)k->orders - 1, 0);
	(void)close_range((unsigned)k->orders + 1, ~0U, 0);
	lead_session(k);
	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGCHLD);
	(void)sigaddset(&set, INIT_CUT_OFF_SIGNAL);
	k->signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	return k->signals < 0 ? -errno : 0;
}

/* Works on a copy, as the executor can write to the request at any time. Returns 0, or -errno with e. */
static int enter_view(struct life *k, const struct view *request, struct err *e)
{
	struct view *v = &k->view;
	int run;

	*v = *request;
	v->node[sizeof(v->node) - 1] = v->run[sizeof(v->run) - 1] = '\0';
	v->top[sizeof(v->top) - 1] = '\0';
	(void)strcpy(k->run, v->run);
	if (!view_is_wanted(v))
		return 0;
	run = open(v->run, O_PATH | O_CLOEXEC);
	if (run >= 0)
		(void)snprintf(k->run, sizeof(k->run), "/proc/self/fd/%d", run);
	k->far = view_enter(v, e);
	if (k->far < 0 || !v->digest)
		return k->far < 0 ? k->far : 0;
	if (init_start(&k->init, k->far, e) < 0)
		return e->code;
	lead_session(k);
	return watches_refuse(e);
}

/* Reserves the caller's pid for the next child. Returns 0, or -errno with e. */
static int reserve_pid(const struct life *k, pid_t pid, struct err *e)
{
	int r = k->init.socket < 0 ? 0 : init_set_next_pid(&k->init, pid);

	if (r == 0)
		return 0;
	return err_set(e, r, "it cannot give the command the pid %d: %s", pid,
		       r == -ERANGE ? "set kernel.pid_max to the same value on all nodes" : strerror(-r));
}

static void forget_loss()
{
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, LOSS_SIGNAL);
	(void)sigtimedwait(&set, nullptr, &(struct timespec){});
}

static void drop_capabilities(void)
{
	if (geteuid() != 0 && capabilities_drop() < 0)
		_exit(1);
}

static void begin(struct life *k, struct keeper_start *s, int error)
{
	int tty = -1, i;
	bool exec_failed;
	struct err e = {0};

	if (!k->served) {
		int r = enter_view(k, &s->view, &e);

		drop_capabilities();
		if (r < 0)
			fail(k, EXEC_ERROR_PLACE, &e);
	} else if (k->far >= 0 && view_renew(&k->view, k->far, &e) < 0) {
		fail(k, EXEC_ERROR_PLACE, &e);
	}
	forget_loss();
	k->served = true;
	k->relay = s->relay;
	k->tty = s->tty != nullptr;
	k->abrupt = s->abrupt;
	k->delivered = k->interrupted = false;
	k->begun_ns = settle_now_ns();
	k->ended.alone = false;
	if (error == 0 && s->tty && (tty = open_tty(s->tty)) < 0)
		error = -errno;
	if (error < 0) {
		(void)err_set(&e, error, "nothing can be started: %s", strerror(-error));
		fail(k, EXEC_ERROR_NODE, &e);
	}
	if (k->far >= 0 ? view_change_directory(&s->place, k->view.node, &e) < 0
			: place_enter(&s->place, &e) < 0 && (!anywhere_fits(s->argv) || anywhere_enter() < 0))
		fail(k, EXEC_ERROR_PLACE, &e);
	if (take_given(k, s, tty, &e) < 0 || reserve_pid(k, s->pid, &e) < 0)
		fail(k, EXEC_ERROR_PLACE, &e);
	e = (struct err){0};
	k->sync = s->sync || (k->far < 0 && place_is_served_by(&s->place));
	if (k->sync)
		fresh_command(s->argv);
	(void)umask(s->mask);
	if (!note(k, NOTE_STARTS, 0, nullptr)) { /* we were given up, and the caller may run it elsewhere */
		(void)err_set(&e, -EPIPE, "the command is not started, as its executor no longer waits for it");
		fail(k, EXEC_ERROR_NODE, &e);
	}
	k->main = start_command(k, s, tty, &exec_failed);
	if (k->main < 0) {
		(void)err_set(&e, k->main, "%s", strerror(-k->main));
		fail(k, exec_failed ? EXEC_ERROR_COMMAND : EXEC_ERROR_NODE, &e);
	}
	keep_files(k);
	/* Were they open here, their ends could not be seen. */
	for (i = 0; i < 3; i++)
		if (s->fd[i] >= 0)
			(void)close(s->fd[i]);
	if (tty >= 0)
		(void)close(tty);
	note(k, NOTE_STARTED, k->main_on_node, nullptr);
}

/* When the keeper exits, init kills the whole namespace at once, so that no script acts on the death of a child. */
static void take_signal(const struct life *k)
{
	struct signalfd_siginfo info = {};
	struct err e = {};
	bool is_from_init;

	(void)!read(k->signals, &info, sizeof(info));
	is_from_init = k->init.socket >= 0 && info.ssi_pid == 1;
	if (!is_from_init || info.ssi_signo != INIT_CUT_OFF_SIGNAL)
		return;
	(void)err_reason(
	    &e, REASON_LINK_LOST, -ENOTCONN,
	    "the command is killed, because it has lost the files of %s (/mfs), and its kill() cannot reach "
	    "the processes there; run it again",
	    k->view.node);
	note(k, NOTE_ERROR, EXEC_ERROR_LOST, &e);
	_exit(1);
}

/* Until there is nothing of the command any more, true, or the executor's end is closed. */
static bool keep(struct life *k)
{
	struct keeper_order o;
	struct pollfd p[2];

	for (;;) {
		p[0] = (struct pollfd){.fd = k->orders, .events = POLLIN};
		p[1] = (struct pollfd){.fd = k->signals, .events = POLLIN};
		look(k);
		if (k->ended.alone)
			return true;
		if (poll(p, 2, -1) < 0 && errno != EINTR)
			return false;
		if (p[1].revents)
			take_signal(k);
		if (!p[0].revents)
			continue;
		if (recv(k->orders, &o, sizeof(o), MSG_DONTWAIT) != sizeof(o))
			return false;
		obey(k, &o);
	}
}

void keeper_live(struct keeper_start *s, int orders)
{
	struct life k = {.orders = orders, .far = -1, .init.socket = -1};
	int r = prepare(&k), error;

	do {
		error = await_command(orders, s);
		(void)prctl(PR_SET_NAME, BUSY_NAME);
		begin(&k, s, r < 0 ? r : error);
	} while (keep(&k));
	if (k.main)
		end_all(&k);
	else
		outlive_descendants(&k);
	_exit(0);
}
