/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The first argument of a call that our interrupt has ended; its result has taken that register. The kernel keeps a
 * copy, but newer ones, such as Debian's 6.12, overwrite it when a tracer makes it visible. So we also look at a task
 * just before we interrupt it. If that does not help either, the program sees the call end as after a stop signal.
 * Must not: resume a call, or continue a transfer, with the first argument of an earlier call.
 */
#include "../stop.h"
#include "registers.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "../../base/file.h"
#include "../../base/sock.h"
#include "../../base/threads.h"
#include "../../syscalls/syscalls.h"

static bool read_task_file(pid_t tid, const char *name, char *text, size_t cap)
{
	return file_read_small(proc_path(tid, "task/%d/%s", tid, name), text, cap) > 0;
}

static uint64_t count_sleeps(pid_t tid)
{
	char text[32];

	return proc_read_status(tid, "voluntary_ctxt_switches", text, sizeof(text)) == 0 ? strtoull(text, nullptr, 10)
											 : 0;
}

static uint64_t count_transfers(pid_t tid)
{
	uint64_t reads, writes;
	char text[256];

	if (!read_task_file(tid, "io", text, sizeof(text)) ||
	    sscanf(text, "rchar: %*u wchar: %*u syscr: %" SCNu64 " syscw: %" SCNu64, &reads, &writes) != 2)
		return 0;
	return reads + writes;
}

static bool read_call(pid_t tid, struct stop_glimpse *g)
{
	uint64_t *a = g->args;
	char text[256];

	return read_task_file(tid, "syscall", text, sizeof(text)) &&
	       sscanf(text,
		      "%" SCNu64 " %" SCNx64 " %" SCNx64 " %" SCNx64 " %" SCNx64 " %" SCNx64 " %" SCNx64 " %" SCNx64
		      " %" SCNx64,
		      &g->call, a, a + 1, a + 2, a + 3, a + 4, a + 5, &g->sp, &g->pc) == 9;
}

/* A task that runs is interrupted at once, before it begins a call. The counts precede the last look: if it gets on
 * meanwhile, they are too low, and the glimpse is not believed. */
void stop_note_interrupt(struct tracee *t)
{
	struct stop_glimpse *g = &t->memory.glimpse;

	if (t->stop != TRACEE_RUNNING || t->asked || t->memory.age >= KNOWN_LAST_STOP)
		return;
	g->asleep = read_call(t->pid, g);
	if (!g->asleep)
		return;
	g->sleeps = count_sleeps(t->pid);
	g->transfers = count_transfers(t->pid);
	g->asleep = read_call(t->pid, g);
}

/* /proc shows it of any task that seems to be in a call: lib/syscall.c. */
int stop_last_argument(pid_t pid, uint64_t *ret)
{
	char text[256];
	int r = stop_put_call(pid, SYS_getpid), restored;

	if (r < 0)
		return r;
	r = file_read_small(proc_path(pid, "syscall"), text, sizeof(text)) > 0 && sscanf(text, "%*d %" SCNx64, ret) == 1
		? 0
		: -EIO;
	restored = stop_put_call(pid, REG_NO_CALL);
	return restored < 0 ? restored : r;
}

static bool may_have_timeout(pid_t tid, int fd)
{
	_cleanup_close_ int copy = proc_copy_fd(thread_process(tid), fd);

	return copy < 0 || sock_has_timeout(copy);
}

static bool is_epoll(pid_t tid, int fd)
{
	char target[32] = "";

	return readlink(proc_path(tid, "fd/%d", fd), target, sizeof(target) - 1) > 0 &&
	       !strcmp(target, "anon_inode:[eventpoll]");
}

static bool is_socket_with_timeout(pid_t tid, int fd)
{
	return proc_fd_type(tid, fd) == S_IFSOCK && may_have_timeout(tid, fd);
}

/* After the glimpse, a loop may have gone on to the same call with another first argument. So that argument is only
 * certain if it is a descriptor, and the process has no other on which the call could give EINTR. */
static bool is_only_candidate(pid_t tid, const struct stop_glimpse *g)
{
	bool polls = g->call == SYS_epoll_pwait || g->call == SYS_epoll_pwait2;
	bool (*is_candidate)(pid_t tid, int fd) = polls ? is_epoll : is_socket_with_timeout;
	_cleanup_closedir_ DIR *dir = nullptr;
	uint64_t first = g->args[0];

	if (first > INT32_MAX || !sysc_names((unsigned)g->call, g->args, (int)first) || !is_candidate(tid, (int)first))
		return false;
	dir = opendir(proc_path(tid, "fd"));
	for (const struct dirent *d; dir && (d = readdir(dir));) {
		int fd = atoi(d->d_name);

		if (d->d_name[0] != '.' && fd != (int)first && is_candidate(tid, fd))
			return false;
	}
	return dir;
}

static bool is_glimpsed_call(const struct stop_glimpse *g, pid_t tid, const struct regs *r)
{
	unsigned transfers = g->call == SYS_sendfile || g->call == SYS_copy_file_range ? 2 : 1;

	if (!g->asleep || g->call != r->x[8] || g->sp != r->sp || g->pc != r->pc ||
	    memcmp(g->args + 1, r->x + 1, 5 * sizeof(*r->x)) != 0)
		return false;
	if (count_sleeps(tid) != g->sleeps + 1) /* this stop counts as one */
		return false;
	if ((int64_t)r->x[0] == -EINTR)
		return is_only_candidate(tid, g);
	return count_transfers(tid) == g->transfers + transfers;
}

int stop_ended_argument(struct tracee *t, const struct regs *r, uint64_t *ret)
{
	struct stop_glimpse *g = &t->memory.glimpse;
	int error = stop_last_argument(t->pid, ret);

	if (error < 0 || *ret != r->x[0])
		return error < 0 ? error : 1;
	*ret = g->args[0];
	return is_glimpsed_call(g, t->pid, r);
}
