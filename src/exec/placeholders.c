/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See placeholders.h. */
#include "placeholders.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <sys/pidfd.h>
#include <sys/signalfd.h>
#include <unistd.h>
#include "../base/cleanup.h"
#include "../base/file.h"
#include "../files/files.h"
#include "init.h"

/* A new pid appears in /proc only when its fork() is complete, so the search is repeated for this time. */
constexpr uint64_t SEARCH_NS = 100 * NSEC_PER_MSEC;
constexpr uint64_t RETRY_NS = 2 * NSEC_PER_SEC;

static int add_event(const struct placeholders *p, int fd, pid_t pid)
{
	struct epoll_event event = {.events = EPOLLIN, .data.u32 = (uint32_t)pid};

	return epoll_ctl(p->events, EPOLL_CTL_ADD, fd, &event) < 0 ? -errno : 0;
}

int placeholders_open(struct placeholders *ret, int far)
{
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, FILES_PLACEHOLDER_SIGNAL);
	*ret = (struct placeholders){.far = far};
	ret->events = epoll_create1(EPOLL_CLOEXEC);
	ret->signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	return ret->events < 0 || ret->signals < 0 ? -errno : add_event(ret, ret->signals, 0);
}

void placeholders_follow(struct placeholders *p, pid_t command)
{
	p->command = command;
	p->started_ns = clock_mono_ns();
}

/* A wrapper such as timeout starts its program at once, so the first polls follow each other closely. */
int placeholders_timeout_ms(const struct placeholders *p)
{
	uint64_t age_ms = (clock_mono_ns() - p->started_ns) / NSEC_PER_MSEC;

	return p->command ? (int)MIN(1 + age_ms / 4, (uint64_t)PLACEHOLDERS_POLL_MS) : -1;
}

static struct placeholder *find(struct placeholders *p, pid_t pid)
{
	for (size_t i = 0; i < p->count; i++)
		if (p->list[i].pid == pid)
			return &p->list[i];
	return nullptr;
}

/* Returns the next signal that the placeholder has received, 0 if there is none, or -1. The first call starts it. */
static int next_signal(const struct placeholder *one)
{
	return ioctl(one->handle, FILES_PLACEHOLDER_IOCTL, &one->pid);
}

static void pass_on_signals(struct placeholder *one)
{
	int signo = 0;

	while (one->handle >= 0 && signo != SIGKILL && (signo = next_signal(one)) > 0)
		(void)pidfd_send_signal(one->process, signo, nullptr, 0);
	if (signo < 0)
		(void)close(take_fd(&one->handle));
}

static void add(struct placeholders *p, pid_t pid)
{
	_cleanup_close_ int process = pidfd_open(pid, 0);
	struct placeholder *one;

	if (process < 0 || add_event(p, process, pid) < 0)
		return;
	assert(p->count < PLACEHOLDERS_MAX);
	one = &p->list[p->count++];
	*one = (struct placeholder){pid, take_fd(&process), files_open_root(p->far), clock_mono_ns()};
	pass_on_signals(one);
}

static void drop(struct placeholders *p, struct placeholder *one)
{
	assert(one);
	(void)close(one->process);
	cleanup_closep(&one->handle);
	*one = p->list[--p->count];
}

/* The next search asks for these placeholders again. */
static void drop_missing(struct placeholders *p, uint64_t now)
{
	for (size_t i = p->count; i-- > 0;)
		if (p->list[i].handle < 0 && now > p->list[i].asked_ns + RETRY_NS)
			drop(p, &p->list[i]);
}

/* Without this test, a zombie's placeholder would come and go with every search. */
static bool is_running(pid_t pid)
{
	struct proc_stat st;

	return proc_read_stat(pid, &st) == 0 && !proc_has_ended(st.state, st.num_threads);
}

static void add_new_processes(struct placeholders *p)
{
	_cleanup_closedir_ DIR *all = opendir("/proc");
	const struct dirent *entry;

	while (all && p->count < PLACEHOLDERS_MAX && (entry = readdir(all))) {
		pid_t pid = (pid_t)strtol(entry->d_name, nullptr, 10);
		bool is_descendant = pid >= INIT_FIRST_FREE && pid != p->command;

		if (is_descendant && !find(p, pid) && is_running(pid))
			add(p, pid);
	}
}

void placeholders_update(struct placeholders *p, pid_t last_pid)
{
	struct signalfd_siginfo info;
	struct epoll_event event;
	size_t count_before = p->count;
	uint64_t now = clock_mono_ns();

	while (epoll_wait(p->events, &event, 1, 0) == 1) {
		if (event.data.u32)
			drop(p, find(p, (pid_t)event.data.u32));
		else if (read(p->signals, &info, sizeof(info)) > 0)
			for (size_t i = 0; i < p->count; i++)
				pass_on_signals(&p->list[i]);
	}
	drop_missing(p, now);
	if (last_pid != p->last_pid || p->count < count_before)
		p->changed_ns = now;
	p->last_pid = last_pid;
	if (p->command && now < p->changed_ns + SEARCH_NS)
		add_new_processes(p);
}
