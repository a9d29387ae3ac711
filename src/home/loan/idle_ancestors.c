/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A program in a script shares its pipes and its input with the shell, and with whatever has started that. They use
 * none of them while they wait for it. So the guest may have one for itself until one of them wakes.
 * Promise: a shell among them goes on only for a signal, or when the guest stops or ends; in doubt a process is none.
 * Must not: stop or trace any of them.
 */
#include "idle_ancestors.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "syscalls/meaning.h"
#include "syscalls/syscalls.h"

#define STAGES_MOST 16
#define SUBSTITUTED 63 /* the descriptor that bash gives to the first <(...) of a command */
#define LOOK_NS (10 * NSEC_PER_MSEC) /* a look reads two files of /proc for each */

/* Of another user's process, as of su(1), we may not read `syscall`. */
static bool sleeps_in_wait(pid_t pid)
{
	char text[40];

	return file_read_small(proc_path(pid, "wchan"), text, sizeof(text)) > 0 && strcmp(text, "do_wait") == 0;
}

/* The file names a call only while the task is off the processor: proc_pid_syscall(5). */
static bool is_in_wait(pid_t pid)
{
	char text[200];
	uint64_t args[6] = {0};
	int nr;

	if (file_read_small(proc_path(pid, "syscall"), text, sizeof(text)) < 0)
		return sleeps_in_wait(pid);
	if (sscanf(text, "%d %*x %*x %" SCNx64 " %" SCNx64, &nr, &args[2], &args[3]) != 3)
		return false;
	return sysc_is((unsigned)nr, args) == SYSC_IS_SIGSUSPEND || sysc_awaits_child((unsigned)nr, args);
}

static uint64_t number_behind(const char *text, const char *key)
{
	const char *at = strstr(text, key);

	return at ? strtoull(at + strlen(key), nullptr, 10) : 0;
}

/* 0: it does not wait, or has other threads. */
static uint64_t switches_of(pid_t pid)
{
	_cleanup_free_ char *status = nullptr;

	if (proc_read_status_text(pid, &status) < 0 || number_behind(status, "\nThreads:") != 1 || !is_in_wait(pid))
		return 0;
	return number_behind(status, "\nvoluntary_ctxt_switches:") +
	       number_behind(status, "\nnonvoluntary_ctxt_switches:");
}

/* 0: it is no pipe. */
static uint64_t pipe_at(pid_t pid, int fd)
{
	char link[40] = "";

	return readlink(proc_path(pid, "fd/%d", fd), link, sizeof(link) - 1) > 0 && !strncmp(link, "pipe:[", 6)
		   ? number_behind(link, "[")
		   : 0;
}

static bool is_among(const uint64_t *pipes, unsigned n, unsigned but, uint64_t pipe)
{
	for (unsigned i = 0; pipe && i < n; i++) {
		if (i != but && pipes[i] == pipe)
			return true;
	}
	return false;
}

/* The end of another child may be what it waits for. But a shell waits for all stages of a pipeline, and for its
 * command rather than for the child of `exec > >(tee log)` or of `command <(zcat file)`. The last holds only
 * for that command alone: all children of a function inherit the descriptor. ours: the child that leads to the guest.
 */
static bool has_one_job(pid_t pid, pid_t ours)
{
	_cleanup_fclose_ FILE *children = proc_open_children(pid, pid);
	uint64_t in[STAGES_MOST], out[STAGES_MOST];
	unsigned n = 0, fed = 0, place = 0;

	for (pid_t child; (child = proc_next_child(children)); n++) {
		if (n == STAGES_MOST)
			return false;
		in[n] = pipe_at(child, STDIN_FILENO);
		place = child == ours ? n : place;
		out[n] = pipe_at(child, STDOUT_FILENO);
	}
	for (unsigned i = 0; i < n; i++)
		fed += is_among(out, n, i, in[i]);
	return fed + 1 == n || (n == 2 && is_among(out, n, place, pipe_at(ours, SUBSTITUTED)));
}

struct waiters idle_ancestors_find(pid_t pid)
{
	struct waiters all = {0};
	struct proc_stat st;

	for (; all.found < ARRAY_SIZE(all.v) && proc_read_stat(pid, &st) == 0; all.found++, pid = st.ppid) {
		all.v[all.found] = (struct waiter){st.ppid, switches_of(st.ppid)};
		if (!all.v[all.found].switches || !has_one_job(st.ppid, pid))
			break;
	}
	return all;
}

bool idle_ancestors_excuse(struct waiters *all, pid_t pid)
{
	for (unsigned i = 0; all && i < all->found; i++) {
		if (all->v[i].pid != pid)
			continue;
		all->n = MAX(all->n, i + 1);
		return true;
	}
	return false;
}

bool idle_ancestors_sleep(struct waiters *all)
{
	if (!all->n || all->woken || clock_mono_ns() - all->looked_ns < LOOK_NS)
		return !all->woken;
	all->looked_ns = clock_mono_ns();
	for (unsigned i = 0; i < all->n; i++)
		all->woken |= switches_of(all->v[i].pid) != all->v[i].switches;
	return !all->woken;
}
