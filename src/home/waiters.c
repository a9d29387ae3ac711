/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A program in a script shares its pipes and its input with the shell, and with whatever has started that. They use
 * none of them while they wait for it. So the guest may have one for itself until one of them wakes. Promise: only a
 * signal, or the stop or the end of the guest, can give a waiter something to do with it; in doubt a process is none.
 * Must not: stop or trace any of them.
 */
#include "waiters.h"
#include "pipe_ends.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "../base/clock.h"
#include "../base/file.h"

#define LOOK_NS (10 * NSEC_PER_MSEC) /* a look takes some 30 us for each */

/* The file names a call only while the task is off the processor: proc_pid_syscall(5). */
static bool is_in_wait(pid_t pid)
{
	char path[40], text[200];
	uint64_t third, fourth;
	int nr;

	(void)snprintf(path, sizeof(path), "/proc/%d/syscall", pid);
	if (file_read_small(path, text, sizeof(text)) < 0 ||
	    sscanf(text, "%d %*x %*x %" SCNx64 " %" SCNx64, &nr, &third, &fourth) != 3)
		return false;
	return nr == SYS_rt_sigsuspend || (nr == SYS_wait4 && !(third & WNOHANG)) ||
	       (nr == SYS_waitid && !(fourth & WNOHANG));
}

static uint64_t number_behind(const char *status, const char *key)
{
	const char *at = strstr(status, key);

	return at ? strtoull(at + strlen(key), NULL, 10) : 0;
}

/* 0: it does not wait, or has other threads. */
static uint64_t switches_of(pid_t pid)
{
	_cleanup_free_ char *status = NULL;

	if (proc_read_status_text(pid, &status) < 0 || number_behind(status, "\nThreads:") != 1 || !is_in_wait(pid))
		return 0;
	return number_behind(status, "\nvoluntary_ctxt_switches:") +
	       number_behind(status, "\nnonvoluntary_ctxt_switches:");
}

/* The end of another child would wake it. That does no harm if the child reads what the guest writes, as after
 * `exec > >(tee log)`. */
static bool has_only_child(pid_t pid, pid_t child, const struct stat *written)
{
	char path[60], text[200], *at = text;
	bool has = false;

	(void)snprintf(path, sizeof(path), "/proc/%d/task/%d/children", pid, pid);
	if (file_read_small(path, text, sizeof(text)) < 0 || strlen(text) + 1 == sizeof(text))
		return false;
	for (pid_t one; (one = (pid_t)strtol(at, &at, 10)) > 0;) {
		if (one != child && (!written || pipe_has_end(one, written, S_IRUSR) <= 0))
			return false;
		has |= one == child;
	}
	return has;
}

struct waiters waiters_find(pid_t pid, const struct stat *written)
{
	struct waiters all = {0};
	struct proc_stat st;

	for (; all.found < ARRAY_SIZE(all.v) && proc_read_stat(pid, &st) == 0; all.found++, pid = st.ppid) {
		all.v[all.found] = (struct waiter){st.ppid, switches_of(st.ppid)};
		if (!all.v[all.found].switches || !has_only_child(st.ppid, pid, written))
			break;
	}
	return all;
}

bool waiters_excuse(struct waiters *all, pid_t pid)
{
	for (unsigned i = 0; all && i < all->found; i++) {
		if (all->v[i].pid != pid)
			continue;
		all->n = MAX(all->n, i + 1);
		return true;
	}
	return false;
}

bool waiters_sleep(struct waiters *all)
{
	if (!all->n || all->woken || clock_mono_ns() - all->looked_ns < LOOK_NS)
		return !all->woken;
	all->looked_ns = clock_mono_ns();
	for (unsigned i = 0; i < all->n; i++)
		all->woken |= switches_of(all->v[i].pid) != all->v[i].switches;
	return !all->woken;
}
