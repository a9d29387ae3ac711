/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Placeholders for the processes of remote commands (exec/placeholders.h). Each belongs to an open file, and writes the
 * numbers of its signals to a socket, where they wait until the other node fetches them.
 * Promise: a placeholder has no capability, and its pid stays taken until its file is closed, also after SIGKILL.
 */
#include "serving.h"

#include <errno.h>
#include <linux/sched.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../base/capabilities.h"

struct served_placeholder {
	struct serve *serve;
	uint32_t file;
	pid_t pid;
	int socket;
	struct loop_watch *watch;
};

/* ---- the process ------------------------------------------------------------------------------------------------ */

[[noreturn]] static void report_signals(int signals, int socket)
{
	struct pollfd p[] = {{.fd = signals, .events = POLLIN}, {.fd = socket}};
	struct signalfd_siginfo info;

	if (capabilities_drop() < 0)
		abort();
	(void)prctl(PR_SET_NAME, "godwit-remote");
	while (!p[1].revents) {
		if (poll(p, ARRAY_SIZE(p), -1) > 0 && read(signals, &info, sizeof(info)) > 0)
			(void)!send(socket, &(uint8_t){(uint8_t)info.ssi_signo}, 1, MSG_NOSIGNAL);
	}
	_exit(0);
}

pid_t serve_fork_placeholder(pid_t pid, int socket, int unwanted)
{
	struct clone_args how = {.flags = CLONE_PARENT, .set_tid = (uintptr_t)&pid, .set_tid_size = 1};
	_cleanup_close_ int signals = -1;
	sigset_t all;
	long child;

	(void)sigfillset(&all);
	signals = signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK);
	child = signals < 0 ? -1 : syscall(SYS_clone3, &how, sizeof(how));
	if (child)
		return child < 0 ? -errno : pid;
	(void)close(unwanted);
	report_signals(signals, socket);
}

/* ---- the server ------------------------------------------------------------------------------------------------- */

static void announce_signal(void *arg, int fd, uint32_t events)
{
	const struct served_placeholder *p = arg;

	(void)!wire_files_wanted_encode(&(struct wire_files_wanted){.file = p->file}, p->serve->link.out);
}

static int start(struct serve *s, struct opened *f, uint32_t file, pid_t pid)
{
	_cleanup_free_ struct served_placeholder *p = malloc(sizeof(*p));
	_cleanup_close_ int ours = -1, theirs = -1;
	int pair[2];

	if (pid <= 0)
		return -EINVAL;
	if (!p || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	ours = pair[0];
	theirs = pair[1];
	*p = (struct served_placeholder){.serve = s, .file = file};
	p->watch = loop_add_fd(s->link.loop, ours, EPOLLIN | EPOLLET, announce_signal, p);
	p->pid = p->watch ? s->link.fork_placeholder(s->link.arg, pid, theirs) : -ENOMEM;
	if (p->pid < 0) {
		loop_remove(p->watch);
		return p->pid;
	}
	p->socket = take_fd(&ours);
	f->placeholder = take_ptr(p);
	return 0;
}

int serving_placeholder(struct serve *s, struct opened *f, const struct wire_files_ask *m, struct wire_files_answer *a)
{
	uint8_t signo = 0;
	bool was_killed;

	if (!f->placeholder)
		return start(s, f, m->file, (pid_t)m->flags);
	was_killed = recv(f->placeholder->socket, &signo, 1, MSG_DONTWAIT) == 0;
	a->value = was_killed ? SIGKILL : signo;
	return 0;
}

void serving_end_placeholder(struct opened *f)
{
	_cleanup_free_ struct served_placeholder *p = take_ptr(f->placeholder);

	if (!p)
		return;
	loop_remove(p->watch);
	(void)close(p->socket);
	if (kill(p->pid, SIGKILL) == 0)
		(void)TEMP_FAILURE_RETRY(waitpid(p->pid, nullptr, 0));
}
