/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Signals and the terminal of godwit exec, while the command runs.
 * Promise: each signal reaches the command as it reached this process, alone or with its group; the terminal is left as
 * it was found. Must not: read or write the command's streams while it runs.
 *
 * When a key ends or stops the command, the job's other godwit execs forward the signal to their commands' process
 * groups; one that has to wait 0.1 s for a processor forwards it to its command alone. Before godwit exec stops, it
 * passes on what the command has printed, and waits up to 0.2 s for the reader. If the command has ended and a pager
 * holds up its output, ^Z stops godwit exec itself.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/file.h"
#include "exec/exec.h"
#include "carry.h"

#define TERMINAL_QUEUE 4096 /* bytes of input that the kernel keeps */
#define DEFER_NS (2 * NSEC_PER_SEC)
#define SEEN_MS 100 /* in which the others of our job can see who has sent them a signal: was_typed() */

static const int caught[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGALRM, SIGTSTP, SIGCONT, SIGWINCH};

struct caught_signal {
	int signo;
	bool group;
	pid_t sender; /* by kill(2); else 0 */
};

static int signal_pipe[2] = {-1, -1};

int exec_caught_fd(void)
{
	return signal_pipe[0] < 0 && pipe2(signal_pipe, O_CLOEXEC | O_NONBLOCK) < 0 ? -1 : signal_pipe[0];
}

static void on_signal(int signo, siginfo_t *info, void *context)
{
	/* What the kernel sends, the terminal has sent to the whole process group. */
	struct caught_signal c = {
	    .signo = signo, .group = info->si_code > 0, .sender = info->si_code == SI_USER ? info->si_pid : 0};
	int saved = errno;

	(void)context;
	/* So does the keeper of a client outside of the cluster. */
	c.group |= info->si_code == SI_QUEUE && info->si_value.sival_int == EXEC_SIGNAL_GROUP;
	(void)!write(signal_pipe[1], &c, sizeof(c));
	errno = saved;
}

void exec_catch_signals(const struct exec_session *s)
{
	struct sigaction sa = {.sa_sigaction = on_signal, .sa_flags = SA_SIGINFO};

	(void)signal(SIGPIPE, SIG_IGN);
	for (size_t i = 0; i < ARRAY_SIZE(caught); i++)
		if (!(s->ignored >> (caught[i] - 1) & 1))
			(void)sigaction(caught[i], &sa, nullptr);
}

void exec_release_signals(const struct exec_session *s)
{
	for (size_t i = 0; i < ARRAY_SIZE(caught); i++)
		if (!(s->ignored >> (caught[i] - 1) & 1))
			(void)signal(caught[i], SIG_DFL);
	if (!(s->ignored >> (SIGPIPE - 1) & 1))
		(void)signal(SIGPIPE, SIG_DFL);
}

void exec_release_stop(const struct exec_session *s)
{
	if (s->started && !(s->ignored >> (SIGTSTP - 1) & 1))
		(void)signal(SIGTSTP, SIG_DFL);
}

void exec_defer_signals(struct carrying *c)
{
	sigset_t set;

	(void)sigemptyset(&set);
	for (size_t i = 0; i < ARRAY_SIZE(caught); i++)
		if (exec_asks_for_end(caught[i]))
			(void)sigaddset(&set, caught[i]);
	(void)sigprocmask(SIG_BLOCK, &set, &c->mask);
	c->deferred_ns = clock_mono_ns() + DEFER_NS;
}

void exec_admit_signals(struct carrying *c)
{
	if (c->deferred_ns)
		(void)sigprocmask(SIG_SETMASK, &c->mask, nullptr);
	c->deferred_ns = 0;
}

/* su -c and setsid leave us a terminal that is not our controlling one. The nearest ancestor with it counts. */
static bool ancestor_in_foreground(void)
{
	struct proc_stat p = {.ppid = getppid()};
	struct stat terminal;

	if (fstat(0, &terminal) < 0)
		return false;
	while (p.ppid && proc_read_stat(p.ppid, &p) == 0)
		if ((unsigned)p.tty_nr == terminal.st_rdev)
			return p.tpgid == p.pgrp;
	return false;
}

bool exec_in_foreground(void)
{
	pid_t group = tcgetpgrp(0);

	return group < 0 && errno == ENOTTY ? ancestor_in_foreground() : group == getpgrp();
}

void exec_terminal_raw(struct carrying *c)
{
	struct termios t;

	if (c->raw || c->silent || !(c->s->tty & 1) || !exec_in_foreground())
		return;
	if (c->s->termios_of_shell)
		c->s->termios_of_shell = tcgetattr(0, &c->s->termios) < 0;
	t = c->s->termios;
	cfmakeraw(&t);
	if (tcgetpgrp(0) < 0) /* from our session we could neither signal the job nor be continued with it */
		t.c_lflag |= c->s->termios.c_lflag & ISIG;
	c->raw = tcsetattr(0, TCSADRAIN, &t) == 0;
}

void exec_terminal_restore(struct carrying *c)
{
	if (c->raw)
		(void)tcsetattr(0, TCSADRAIN, &c->s->termios);
	c->raw = false;
}

/* Linux 6.2 can forbid TIOCSTI. It checks that before it reads the argument. */
bool exec_can_retype(void)
{
	return ioctl(0, TIOCSTI, nullptr) < 0 && errno == EFAULT;
}

static void show_keys(const struct buf *keys)
{
	(void)fputs("godwit: the command has not read these keys, and they cannot be put back (--no-stdin leaves them "
		    "to the next program): ",
		    stderr);
	for (const uint8_t *key = buf_head(keys); key < buf_head(keys) + keys->len; key++) {
		if (*key == '\r' || *key == '\n')
			(void)fputc('\n', stderr);
		else if (*key < ' ' || *key == 0x7f)
			(void)fprintf(stderr, "^%c", *key ^ 0x40);
		else
			(void)fputc(*key, stderr);
	}
	(void)fputc('\n', stderr);
}

/* The other node has edited the keys, and made newlines of returns. It must not add any of its own. */
static bool were_typed(const struct buf *returned, const struct buf *typed)
{
	size_t found = 0;

	for (size_t i = 0; i < typed->len && found < returned->len; i++) {
		uint8_t key = buf_head(typed)[i], back = buf_head(returned)[found];

		found += key == back || (key == '\r' && back == '\n');
	}
	return found == returned->len;
}

void exec_retype(struct carrying *c)
{
	struct buf *keys = &c->returned;
	size_t unread = c->in.sent > c->used ? MIN(c->in.sent - c->used, c->keys.len) : 0;
	bool genuine = were_typed(keys, &c->keys);
	struct termios usual, quiet;
	uint8_t later[TERMINAL_QUEUE];
	ssize_t n;

	if (unread)
		(void)!buf_append(keys, buf_head(&c->keys) + c->keys.len - unread, unread);
	if (!keys->len)
		return;
	if (!genuine || keys->len >= TERMINAL_QUEUE || !exec_in_foreground() || !exec_can_retype() ||
	    tcgetattr(0, &usual) < 0) {
		show_keys(keys);
		return;
	}
	/* What has been typed since must follow them. All have been echoed already. */
	quiet = usual;
	quiet.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
	quiet.c_cc[VMIN] = quiet.c_cc[VTIME] = 0;
	n = tcsetattr(0, TCSANOW, &quiet) == 0 ? read(0, later, sizeof(later)) : 0;
	if (n > 0)
		(void)!buf_append(keys, later, (size_t)n);
	quiet = usual;
	quiet.c_lflag &= ~(tcflag_t)ECHO;
	(void)tcsetattr(0, TCSANOW, &quiet);
	for (size_t i = 0; i < keys->len; i++)
		(void)ioctl(0, TIOCSTI, buf_head(keys) + i);
	(void)tcsetattr(0, TCSANOW, &usual);
}

static void say_signal(struct carrying *c, int signo, bool group)
{
	struct wire_exec_signal m = {.signo = signo, .group = group};

	(void)!wire_exec_signal_encode(&m, &c->s->f.out);
}

void exec_say_winsize(struct carrying *c)
{
	struct wire_exec_winsize m = {.rows = 0};
	struct winsize w;

	if (!(c->s->tty & 1) || ioctl(0, TIOCGWINSZ, &w) < 0)
		return;
	m.rows = w.ws_row;
	m.cols = w.ws_col;
	(void)!wire_exec_winsize_encode(&m, &c->s->f.out);
}

int exec_signal_of_key(const struct carrying *c, uint8_t key)
{
	const struct termios *t = &c->s->termios;

	if (!c->raw || !(t->c_lflag & ISIG) || key == _POSIX_VDISABLE)
		return 0;
	return key == t->c_cc[VINTR] ? SIGINT : key == t->c_cc[VQUIT] ? SIGQUIT : key == t->c_cc[VSUSP] ? SIGTSTP : 0;
}

void exec_pass_on_typed(struct carrying *c, int signo, sighandler_t ours)
{
	struct sigaction action = {.sa_handler = ours}, old;

	if (signo != c->typed || sigaction(signo, &action, &old) < 0)
		return;
	c->typed = 0;
	(void)kill(0, signo);
	if (signo != SIGTSTP) /* we are about to end */
		(void)poll(nullptr, 0, SEEN_MS);
	(void)sigaction(signo, &old, nullptr);
}

/* Once, and together with a script: its shell may continue the group at once. SIGTSTP stops no orphaned group. */
static void stop_self(struct carrying *c)
{
	sigset_t set, mask, pending;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGCONT);
	(void)sigprocmask(SIG_BLOCK, &set, &mask);
	exec_pass_on_typed(c, SIGTSTP, SIG_DFL);
	if (sigpending(&pending) < 0 || !sigismember(&pending, SIGCONT))
		(void)raise(SIGSTOP);
	(void)sigtimedwait(&set, nullptr,
			   &(struct timespec){0}); /* a second SIGCONT might end the command's next stop */
	(void)sigprocmask(SIG_SETMASK, &mask, nullptr);
}

void exec_stop_too(struct carrying *c)
{
	if (frames_flush(&c->s->f) < 0)
		return;
	exec_terminal_restore(c);
	stop_self(c);
	exec_terminal_raw(c);
	exec_say_winsize(c);
	say_signal(c, SIGCONT, true);
}

/* Another godwit exec of our job has read the key, and repeated its signal: exec_pass_on_typed(). */
static bool was_typed(const struct caught_signal *k)
{
	struct proc_stat self, sender;

	if (!k->sender || (k->signo != SIGINT && k->signo != SIGQUIT && k->signo != SIGTSTP) ||
	    proc_read_stat(getpid(), &self) < 0 || self.tpgid != self.pgrp)
		return false;
	return proc_read_stat(k->sender, &sender) == 0 && sender.pgrp == self.pgrp && !strcmp(sender.comm, self.comm);
}

void exec_pass_on_caught(struct carrying *c)
{
	struct caught_signal k;

	while (read(signal_pipe[0], &k, sizeof(k)) == sizeof(k)) {
		k.group = k.group || was_typed(&k);
		if (k.signo == SIGWINCH) {
			exec_say_winsize(c);
		} else if (k.signo == SIGCONT) {
			exec_terminal_raw(c);
			say_signal(c, k.signo, true);
		} else if (exec_asks_for_end(k.signo)) {
			c->s->interrupted = k.signo;
			say_signal(c, k.signo, k.group || c->s->ends_whole);
		} else {
			say_signal(c, k.signo, k.group);
		}
	}
}
