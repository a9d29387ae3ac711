/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See attend.h. */
#include "attend.h"

#include <errno.h>
#include <poll.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/file.h"
#include "exec/exec.h"

static bool told_to_end;
static bool is_job; /* of a shell with job control, which waits for us to stop; a child of ours inherits that */

static bool was_made_a_job(void)
{
	struct proc_stat st;

	return proc_read_stat(getpid(), &st) == 0 && st.tty_nr && getpgid(st.ppid) != st.pgrp;
}

static void passed_on(sigset_t *ret)
{
	static const int caught[] = {SIGCHLD, SIGINT, SIGQUIT, SIGTERM, SIGHUP, SIGUSR1, SIGUSR2, SIGALRM, SIGWINCH};

	(void)sigemptyset(ret);
	for (size_t i = 0; i < ARRAY_SIZE(caught); i++)
		(void)sigaddset(ret, caught[i]);
}

void attend_begin(sigset_t *ret_old)
{
	sigset_t set;

	is_job = is_job || was_made_a_job();
	passed_on(&set);
	(void)sigprocmask(SIG_BLOCK, &set, ret_old);
}

/* A signal that somebody sent to this process is meant for the command. One from the keyboard has reached the whole
 * process group, the command with it. */
static void forward(pid_t child, const struct signalfd_siginfo *info)
{
	if (info->ssi_code <= 0)
		(void)kill(child, (int)info->ssi_signo);
}

/* One that is ignored, as under nohup, is queued all the same while it is blocked. */
static void note_signal(int sig)
{
	struct sigaction action;

	if (exec_asks_for_end(sig))
		told_to_end |= sigaction(sig, nullptr, &action) == 0 && action.sa_handler != SIG_IGN;
}

bool attend_was_told_to_end(void)
{
	return told_to_end;
}

/* Until a signal has come. */
static void serve_watch(int signals, struct attend_watch watch)
{
	struct pollfd fds[] = {{.fd = signals, .events = POLLIN}, {.fd = watch.fd, .events = POLLIN}};

	while (signals >= 0 && !fds[0].revents && poll(fds, ARRAY_SIZE(fds), -1) > 0)
		if (fds[1].revents)
			watch.fn(watch.arg);
}

int attend(pid_t child, bool addressed, struct attend_watch watch, int *ret_status)
{
	_cleanup_close_ int fd = -1;
	struct signalfd_siginfo info;
	sigset_t set;
	pid_t got;

	passed_on(&set);
	fd = signalfd(-1, &set, SFD_CLOEXEC);
	for (;;) {
		while ((got = waitpid(-1, ret_status, WNOHANG | WUNTRACED)) > 0) {
			if (got != child)
				continue;
			if (!WIFSTOPPED(*ret_status))
				return 0;
			if (addressed && (WSTOPSIG(*ret_status) == SIGSTOP || !is_job))
				continue;
			/* it has stopped: stop too, so that the shell notices; when told to go on, so does the command
			 */
			(void)raise(SIGSTOP);
			(void)kill(child, SIGCONT);
		}
		if (got < 0 && errno != EINTR)
			return -errno;
		serve_watch(fd, watch);
		if (read(fd, &info, sizeof(info)) != (ssize_t)sizeof(info)) {
			if (errno != EINTR)
				return -errno;
		} else if (info.ssi_signo != SIGCHLD) {
			note_signal((int)info.ssi_signo);
			forward(child, &info);
		}
	}
}
