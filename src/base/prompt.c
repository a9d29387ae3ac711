/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prompt scheduling; see prompt.h. */
#include "prompt.h"

#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stddef.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cleanup.h"
#include "file.h"

#define PROMPT_NICE (-15)
#define PROMPT_SLICE_NS 100000
#define RESET_ON_FORK 1 /* SCHED_FLAG_RESET_ON_FORK, linux/sched.h */

struct sched_attr_ { /* linux/sched/types.h, first version */
	uint32_t size, policy;
	uint64_t flags;
	int32_t nice;
	uint32_t priority;
	uint64_t runtime, deadline, period;
};

/* Only plain processes are changed: whoever chose batch, idle or real-time scheduling keeps it. */
static int set(pid_t pid, int nice_value, uint64_t slice, uint64_t flags)
{
	struct sched_attr_ attr = {.size = sizeof(attr)};

	if (syscall(SYS_sched_getattr, pid, &attr, sizeof(attr), 0) < 0 || attr.policy != 0)
		return -EINVAL;
	attr.size = sizeof(attr);
	attr.flags = (attr.flags & RESET_ON_FORK) | flags;
	attr.nice = nice_value;
	attr.runtime = slice;
	return syscall(SYS_sched_setattr, pid, &attr, 0) < 0 ? -errno : 0;
}

static int session = -1;

void prompt_keep_session(void)
{
	session = open("/proc/self/autogroup", O_WRONLY | O_CLOEXEC);
}

/* With autogroups, sched(7), only the weight of the session's group counts; our own session is ours alone. */
static int weigh_session(const char *nice_value)
{
	size_t n = strlen(nice_value);

	if (session < 0)
		return file_write("/proc/self/autogroup", nice_value, n);
	return write(session, nice_value, n) < 0 ? -errno : 0;
}

static void raise_session(void)
{
	(void)weigh_session("-15");
}

void prompt_forked(bool *relaxed)
{
	if (session >= 0)
		(void)close(take_fd(&session));
	(void)setsid(); /* its maker may end before it has given up the weight of its own */
	(void)set(0, 0, PROMPT_SLICE_NS, RESET_ON_FORK);
	*relaxed = true;
}

void prompt_hurry(bool *relaxed, bool urgent)
{
	if (*relaxed == !urgent)
		return;
	if (urgent) {
		prompt_raise(0, nullptr);
		*relaxed = false;
		return;
	}
	(void)set(0, 0, PROMPT_SLICE_NS, RESET_ON_FORK);
	/* Sessions may be changed ten times a second in all: kernel/sched/autogroup.c. Then it is tried again. */
	*relaxed = weigh_session("0") != -EAGAIN;
}

void prompt_raise(pid_t pid, struct prompt_saved *saved)
{
	int old;

	if (saved && saved->raised)
		return;
	errno = 0;
	old = getpriority(PRIO_PROCESS, (id_t)pid);
	if (old == -1 && errno)
		return;
	if (set(pid, PROMPT_NICE, PROMPT_SLICE_NS, pid ? 0 : RESET_ON_FORK) == 0 && saved)
		*saved = (struct prompt_saved){.nice = old, .raised = 1};
	if (!pid)
		raise_session();
}

void prompt_raise_daemon(void)
{
	(void)set(0, PROMPT_NICE, PROMPT_SLICE_NS, RESET_ON_FORK);
	if (getsid(0) == getpid())
		raise_session();
}

void prompt_raise_heirs(void)
{
	(void)set(0, PROMPT_NICE, PROMPT_SLICE_NS, 0);
	raise_session();
}

void prompt_restore(pid_t pid, struct prompt_saved *saved)
{
	if (saved->raised)
		(void)set(pid, saved->nice, 0, 0);
	saved->raised = 0;
}
