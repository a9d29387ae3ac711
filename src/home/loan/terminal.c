/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writing ahead to a terminal. The host treats it as a pipe (pipe_writes.c). But a terminal promises no room: its user
 * may stop it at any moment, for as long as they like. Promise: the guest's output keeps its order, and what follows
 * from its next call comes behind it. Must not: keep a signal or a move waiting for more than PATIENCE_NS; write while
 * the process is stopped, over the prompt of its shell.
 *
 * What cannot be written is the backlog. The host then gets no more room, and the guest's next call waits, as if the
 * process were still in those writes. A signal handler and a move home cannot wait. For them a process of ours takes
 * all of the backlog into one write(). That holds the terminal's lock until it is done, so every later writer waits
 * behind it, as behind a full buffer: iterate_tty_write() in drivers/tty/tty_io.c.
 *
 * With threads, we do not know which of them has written. So the calls of all wait, and their handlers too, since Go
 * sends signals to any thread that takes long. But one of them may be what frees the terminal: calls that only wait or
 * receive go ahead, and after PATIENCE_NS the separate process takes over. exit_group() goes ahead too, or the other
 * threads would run on behind the program's cleanup. The parent then learns of the end only behind the backlog.
 *
 * A process that is killed leaves its backlog unwritten, as if it had been killed in those writes.
 */
#include "terminal.h"
#include "late_errors.h"
#include "lent.h"
#include "home/core/deputy.h"
#include "home/core/timed_write.h"

#include <cap-ng.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/major.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/sock.h"

#define STALL_NS (100 * NSEC_PER_MSEC) /* a terminal that takes longer for a message has stalled */
#define LOOK_NS (20 * NSEC_PER_MSEC)
#define AGAIN_NS (10 * NSEC_PER_SEC) /* so long the deputy then makes the writes; it is the terminal that is slow */
#define WRITER_NS (2 * NSEC_PER_SEC) /* for the writer to begin; the link is taken for broken after six */
#define PATIENCE_NS (10 * NSEC_PER_SEC) /* of a wait that no signal ends */
#define BACKLOG_MOST (1U << 20) /* far more than the room that a host gets */
#define CONSOLES 64 /* minor numbers; serial lines follow */
#define PTY_MASTER makedev(TTYAUX_MAJOR, 2)

struct terminal {
	struct buf backlog;
	int fd; /* the guest's open file, while there is a backlog */
	uint64_t signals; /* that the guest had got before it */
	uint64_t since_ns; /* there is a backlog, and the process is not stopped */
	bool exits; /* the process has called exit_group() behind the backlog */
	struct loop_watch *timer;
	uint64_t again_ns;
};

struct terminal *terminal_new(void)
{
	struct terminal *t = calloc(1, sizeof(*t));

	if (!t)
		return NULL;
	buf_init(&t->backlog, BACKLOG_MOST);
	t->fd = -1;
	return t;
}

static void drop_backlog(struct terminal *t)
{
	buf_release(&t->backlog);
	t->exits = false;
	if (t->fd >= 0)
		(void)close(take_fd(&t->fd));
}

void terminal_forget(struct shepherd *s)
{
	s->terminal->timer = NULL; /* gone with the loop */
	drop_backlog(s->terminal);
}

/* On a serial line the time of a byte may matter. */
static bool is_screen(unsigned device)
{
	return major(device) - UNIX98_PTY_SLAVE_MAJOR < UNIX98_PTY_MAJOR_COUNT ||
	       (major(device) == TTY_MAJOR && minor(device) < CONSOLES);
}

unsigned terminal_device(const struct shepherd *s, int fd)
{
	_cleanup_close_ int same = -1;
	struct termios mode;
	unsigned device;
	struct stat st;
	int discipline;

	if (s->terminal->backlog.len || clock_mono_ns() < s->terminal->again_ns)
		return 0;
	same = proc_copy_fd(s->pid, fd);
	/* Only a terminal's driver is asked anything. With TOSTOP, a write may stop the process. */
	if (same < 0 || fstat(same, &st) < 0 || !S_ISCHR(st.st_mode) || st.st_rdev == PTY_MASTER ||
	    (major(st.st_rdev) != TTYAUX_MAJOR && !is_screen((unsigned)st.st_rdev)) || tcgetattr(same, &mode) < 0 ||
	    (mode.c_lflag & TOSTOP) || (fcntl(same, F_GETFL) & O_NONBLOCK))
		return 0;
	if (ioctl(same, TIOCGETD, &discipline) < 0 || discipline != N_TTY || ioctl(same, TIOCGDEV, &device) < 0)
		return 0;
	return is_screen(device) ? device : 0;
}

bool terminal_may_be_own(const struct shepherd *s)
{
	_cleanup_closedir_ DIR *dir = NULL;
	const struct dirent *e;
	char path[40];
	struct statx x;

	(void)snprintf(path, sizeof(path), "/proc/%d/fd", s->pid);
	dir = opendir(path);
	while (dir && (e = readdir(dir))) {
		if (statx(dirfd(dir), e->d_name, AT_STATX_DONT_SYNC, STATX_TYPE, &x) == 0 && S_ISCHR(x.stx_mode) &&
		    makedev(x.stx_rdev_major, x.stx_rdev_minor) == PTY_MASTER)
			return true;
	}
	return !dir;
}

/* A terminal that was hung up takes nothing more, and tells the deputy so. */
static void write_backlog(struct terminal *t)
{
	ssize_t n = timed_write(t->fd, buf_head(&t->backlog), t->backlog.len, STALL_NS);

	if (n != (ssize_t)t->backlog.len)
		t->again_ns = clock_mono_ns() + AGAIN_NS;
	if (n > 0)
		buf_consume(&t->backlog, (size_t)n);
	if (!t->backlog.len || (n < 0 && n != -EINTR && n != -EAGAIN))
		drop_backlog(t);
}

static void write_if_ready(struct terminal *t)
{
	if (t->backlog.len && poll(&(struct pollfd){.fd = t->fd, .events = POLLOUT}, 1, 0) > 0)
		write_backlog(t);
}

/* Or about to be: its parent may see the stop before we do. */
static bool is_stopped(const struct shepherd *s)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		const struct tracee *t = &s->threads[i]->t;

		if (t->group_stop || t->given == SIGSTOP || t->given == SIGTSTP || t->given == SIGTTIN ||
		    t->given == SIGTTOU)
			return true;
	}
	return s->head.stopped;
}

static bool is_interrupted(const struct shepherd *s)
{
	return s->threads[0]->signals_given != s->terminal->signals;
}

void terminal_moved_on(struct shepherd *s)
{
	s->terminal->signals = is_interrupted(s) ? UINT64_MAX : 0;
}

static bool cannot_wait(const struct shepherd *s)
{
	return s->threads_n == 1 ? is_interrupted(s)
				 : !is_stopped(s) && clock_mono_ns() - s->terminal->since_ns >= PATIENCE_NS;
}

static bool any_call_waits(const struct shepherd *s)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		if (s->threads[i]->call.phase == CALL_WAITS)
			return true;
	}
	return false;
}

static void on_time(void *arg);

/* Until the call has begun: another part may take the stop that was meant for that. */
static int look_soon(struct shepherd *s)
{
	struct terminal *t = s->terminal;

	if (t->timer || (!t->backlog.len && !any_call_waits(s)))
		return 0;
	t->timer = loop_add_timer(s->loop, clock_mono_ns() + LOOK_NS, on_time, s);
	return t->timer ? 0 : -ENOMEM;
}

static void on_time(void *arg)
{
	struct shepherd *s = arg;
	struct terminal *t = s->terminal;
	bool wakes;

	t->timer = NULL;
	/* If no stop has followed by now, none will: the process ignores the signal, or is orphaned. */
	for (size_t i = 0; i < s->threads_n; i++)
		s->threads[i]->t.given = 0;
	if (is_stopped(s))
		t->since_ns = clock_mono_ns();
	else
		write_if_ready(t);
	wakes = !t->backlog.len || cannot_wait(s);
	for (size_t i = 0; wakes && i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];

		if (d->call.phase == CALL_WAITS && d->state == DEPUTY_IDLE)
			(void)!tracee_interrupt(&d->t); /* its call is begun at that stop; killed: its end follows */
	}
	if (look_soon(s) < 0)
		deputy_lost(s, "out of memory");
}

int terminal_write(struct shepherd *s, int fd, struct wire_bytes content)
{
	struct terminal *t = s->terminal;
	bool first = !t->backlog.len;
	int r;

	if (!content.len)
		return -EPROTO;
	if (first && (t->fd = proc_copy_fd(s->pid, fd)) < 0) {
		if (!deputy_ends(s))
			late_errors_note(s, fd, -EIO);
		return 0;
	}
	r = buf_append(&t->backlog, content.data, content.len);
	if (r < 0 || !first)
		return r;
	t->signals = s->threads[0]->signals_answered;
	t->since_ns = clock_mono_ns();
	if (!is_stopped(s))
		write_backlog(t);
	return look_soon(s);
}

/* It waits for as long as the process would have, and may outlive us. So it keeps nothing but the terminal. */
static void run_writer(struct terminal *t, int tell) __attribute__((noreturn));
static void run_writer(struct terminal *t, int tell)
{
	pid_t pid = getpid();

	capng_clear(CAPNG_SELECT_CAPS);
	if (capng_apply(CAPNG_SELECT_CAPS) < 0 || dup2(t->fd, STDIN_FILENO) < 0 || dup2(tell, STDOUT_FILENO) < 0)
		_exit(1);
	closefrom(STDERR_FILENO);
	(void)sigprocmask(SIG_SETMASK, &(sigset_t){0}, NULL);
	if (write(STDOUT_FILENO, &pid, sizeof(pid)) < 0)
		_exit(1);
	while (t->backlog.len) {
		ssize_t n = write(STDIN_FILENO, buf_head(&t->backlog), t->backlog.len);

		if (n > 0)
			buf_consume(&t->backlog, (size_t)n);
		else if (errno != EAGAIN || poll(&(struct pollfd){.events = POLLOUT}, 1, -1) < 0)
			_exit(1);
	}
	_exit(0);
}

/* After it has told its pid, it sleeps nowhere but in its write. */
static int await_writer(int heard)
{
	uint64_t deadline = clock_mono_ns() + WRITER_NS;
	struct proc_stat st;
	pid_t pid;

	if (sock_wait(heard, POLLIN, deadline) <= 0)
		return -ETIMEDOUT;
	if (read(heard, &pid, sizeof(pid)) != sizeof(pid))
		return -EAGAIN;
	while (proc_read_stat(pid, &st) == 0 && st.state != 'S' && st.state != 'Z' && clock_mono_ns() < deadline)
		(void)poll(NULL, 0, 1);
	return 0;
}

/* As a grandchild, whose end is no news to a tracer. */
static int start_writer(struct terminal *t)
{
	_cleanup_close_ int heard = -1;
	int ends[2], r;
	pid_t child;

	if (pipe2(ends, O_CLOEXEC) < 0)
		return -errno;
	heard = ends[0];
	child = fork();
	if (child == 0 && fork() == 0)
		run_writer(t, ends[1]);
	if (child == 0)
		_exit(0);
	r = child < 0 ? -errno : 0;
	(void)close(ends[1]);
	if (r < 0)
		return r;
	(void)waitpid(child, NULL, 0);
	return await_writer(heard);
}

void terminal_settle(struct shepherd *s)
{
	struct terminal *t = s->terminal;
	int r;

	write_if_ready(t);
	if (!t->backlog.len)
		return;
	r = start_writer(t);
	if (r < 0)
		log_warn("process %d: %zu bytes for its terminal, which takes none, may be lost or late: %s", s->pid,
			 t->backlog.len, strerror(-r));
	t->again_ns = clock_mono_ns() + AGAIN_NS;
	drop_backlog(t);
}

bool terminal_holds_calls(struct shepherd *s)
{
	if (!s->terminal->backlog.len)
		return false;
	if (cannot_wait(s))
		terminal_settle(s);
	else if (!is_stopped(s))
		write_if_ready(s->terminal);
	return s->terminal->backlog.len;
}

bool terminal_holds_call(const struct deputy *d)
{
	struct shepherd *s = d->s;
	unsigned nr = d->call.m.nr;

	if (s->threads_n == 1 || (nr != SYS_exit_group && !sysc_is_passive(nr)))
		return terminal_holds_calls(s);
	s->terminal->exits |= nr == SYS_exit_group && s->terminal->backlog.len;
	return false;
}

bool terminal_holds_end(const struct shepherd *s)
{
	return s->terminal->exits;
}

void terminal_drain(struct shepherd *s)
{
	uint64_t deadline = clock_mono_ns() + PATIENCE_NS;
	struct terminal *t = s->terminal;

	while (t->backlog.len && clock_mono_ns() < deadline && sock_wait(t->fd, POLLOUT, deadline) > 0)
		write_backlog(t);
	terminal_settle(s);
}
