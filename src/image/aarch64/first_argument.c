/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The first argument of a call that our interrupt has ended; its result has taken that register. The kernel keeps a
 * copy, but newer ones, such as Debian's 6.12, overwrite it when a tracer makes it visible. So we also look at a task
 * just before we interrupt it. If that does not help either, the program sees the call end as after a stop signal.
 * Must not: take a call that has transferred data for an earlier one with the same other arguments.
 */
#include "../stop.h"
#include "registers.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "../../base/file.h"
#include "../../syscalls/syscalls.h"

static bool read_task_file(pid_t tid, const char *name, char *text, size_t cap)
{
	char path[64];

	(void)snprintf(path, sizeof(path), "/proc/%d/task/%d/%s", tid, tid, name);
	return file_read_small(path, text, cap) > 0;
}

static uint64_t count_sleeps(pid_t tid)
{
	char text[32];

	return proc_read_status(tid, "voluntary_ctxt_switches", text, sizeof(text)) == 0 ? strtoull(text, NULL, 10) : 0;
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

/* The counts come first: if the task gets on meanwhile, they are too low, and the glimpse is not believed. */
void stop_note_interrupt(struct tracee *t)
{
	struct stop_glimpse *g = &t->memory.glimpse;
	uint64_t *a = g->args;
	char text[256];

	if (t->stop != TRACEE_RUNNING || t->asked || t->memory.age >= KNOWN_LAST_STOP)
		return;
	g->sleeps = count_sleeps(t->pid);
	g->transfers = count_transfers(t->pid);
	g->asleep = read_task_file(t->pid, "syscall", text, sizeof(text)) &&
		    sscanf(text,
			   "%" SCNu64 " %" SCNx64 " %" SCNx64 " %" SCNx64 " %" SCNx64 " %" SCNx64 " %" SCNx64
			   " %" SCNx64 " %" SCNx64,
			   &g->call, a, a + 1, a + 2, a + 3, a + 4, a + 5, &g->sp, &g->pc) == 9;
}

/* /proc shows it of any task that seems to be in a call: lib/syscall.c. */
int stop_last_argument(pid_t pid, uint64_t *ret)
{
	char path[40], text[256];
	int r = stop_put_call(pid, SYS_getpid), restored;

	if (r < 0)
		return r;
	(void)snprintf(path, sizeof(path), "/proc/%d/syscall", pid);
	r = file_read_small(path, text, sizeof(text)) > 0 && sscanf(text, "%*d %" SCNx64, ret) == 1 ? 0 : -EIO;
	restored = stop_put_call(pid, REG_NO_CALL);
	return restored < 0 ? restored : r;
}

/* Its only sleep since is this stop. */
static bool is_glimpsed_call(const struct stop_glimpse *g, pid_t tid, const struct regs *r)
{
	unsigned transfers = g->call == SYS_sendfile || g->call == SYS_copy_file_range ? 2 : 1;

	return g->asleep && g->call == r->x[8] && g->sp == r->sp && g->pc == r->pc &&
	       memcmp(g->args + 1, r->x + 1, 5 * sizeof(*r->x)) == 0 && count_sleeps(tid) == g->sleeps + 1 &&
	       ((int64_t)r->x[0] == -EINTR || count_transfers(tid) == g->transfers + transfers);
}

int stop_ended_argument(struct tracee *t, const struct regs *r, uint64_t *ret)
{
	bool glimpsed = is_glimpsed_call(&t->memory.glimpse, t->pid, r);
	int error = stop_last_argument(t->pid, ret);

	if (error < 0 || *ret != r->x[0])
		return error < 0 ? error : 1;
	*ret = t->memory.glimpse.args[0];
	return glimpsed;
}
