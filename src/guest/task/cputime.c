/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * CPU time, and the peak size that getrusage(2) reports. Home's kernel counts what the deputy uses, and this file adds
 * what the guest uses on hosts to home's answers.
 * Promise: the sum never decreases, whichever hosts the process visits, as the usage on earlier hosts travels with the
 * image. Must not: count the time that building the guest took.
 *
 * The time of a process or thread comes from its CPU clock, and is exact. The kernel reports the system time only in
 * clock ticks. Each tick is taken out of the clock's progress, so that user and system time always add up to the clock,
 * and neither ever decreases.
 */
#include "cputime.h"
#include "guest/answer/answer.h"
#include "guest/core/cpu_share.h"
#include "guest/core/threads.h"
#include "guest/memory/access.h"
#include "guest/memory/postcopy.h"
#include "guest/stub/footprint.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"

/* A clock id may name a task (linux/posix-timers.h). Bits 0 and 1 select the clock, bit 2 marks a thread's, and the
 * higher bits hold ~pid. */
enum { CLOCK_PROF, CLOCK_VIRT, CLOCK_SCHED, CLOCK_FD };
#define CLOCK_OF_THREAD 4

struct cpu_time {
	struct image_cpu seen; /* b.head.used already includes this much of the guest's CPU time here. */
	uint64_t peak_told; /* The last GUEST_PEAK had this many bytes. */
	struct { /* This is home's part of a clock, or of getrusage(). */
		uint64_t seq; /* This call has read the values. It is 0 if none has. */
		int id;
		int64_t v[2];
		struct rusage usage;
	} home;
};

struct cpu_time *agent_cpu_new(void)
{
	return calloc(1, sizeof(struct cpu_time));
}

void agent_cpu_forget(struct agent *a)
{
	*a->cpu_time = (struct cpu_time){0};
	*a->cpu_share = (struct cpu_share){0};
}

/* Updates the total to what the task has used by now: `all` ns, of which `sys` in the kernel. */
static void account_time(struct image_cpu *total, struct image_cpu *seen, uint64_t all, uint64_t sys)
{
	uint64_t before = seen->user + seen->sys;
	uint64_t more = all > before ? all - before : 0;
	uint64_t more_sys = sys > seen->sys ? sys - seen->sys : 0;

	more_sys = more_sys < more ? more_sys : more;
	seen->sys += more_sys;
	seen->user += more - more_sys;
	total->sys += more_sys;
	total->user += more - more_sys;
}

static void count_by_stat(struct agent *a, struct image_cpu *total, const struct proc_stat *st)
{
	uint64_t all = agent_cpu_clock(&a->guest);

	if (all)
		account_time(total, &a->cpu_time->seen, all, st->stime * clock_tick_ns());
}

static void count_process(struct agent *a, struct image_cpu *total)
{
	struct proc_stat st;

	if (proc_read_stat(main_tracee(a)->pid, &st) == 0)
		count_by_stat(a, total, &st);
}

/* Only its own process can read a thread's clock. schedstat has the same value, but for a running thread only as of the
 * last tick. */
static void count_thread(struct guest_thread *g, struct image_cpu *total)
{
	char text[64];
	struct proc_stat st;
	uint64_t all;

	if (proc_read_thread_stat(process_tracee(g->proc)->pid, g->t.pid, &st) < 0)
		return;
	all = (st.utime + st.stime) * clock_tick_ns();
	if (file_read_small(proc_path(process_tracee(g->proc)->pid, "task/%d/schedstat", g->t.pid), text,
			    sizeof(text)) > 0)
		(void)sscanf(text, "%" SCNu64, &all);
	account_time(total, &g->cpu_seen, all, st.stime * clock_tick_ns());
}

void agent_cpu_begin(struct agent *a)
{
	struct image_cpu built = {0};

	count_process(a, &built);
	for (size_t i = 0; i < a->guest.threads_n; i++)
		count_thread(a->guest.threads[i], &built);
}

struct agent_use agent_use(struct agent *a)
{
	struct agent_use use = {0};
	struct proc_stat st;

	if (proc_read_stat(main_tracee(a)->pid, &st) == 0) {
		use.rss = (uint64_t)st.rss_pages * IMAGE_PAGE + postcopy_to_come(a);
		use.size = st.vsize;
		if (a->state == AGENT_RUNNING)
			count_by_stat(a, &a->b.head.used, &st);
	}
	use.cpu_us = (a->b.head.used.user + a->b.head.used.sys) / NSEC_PER_USEC;
	return use;
}

void agent_cpu_note(struct agent *a)
{
	count_process(a, &a->b.head.used);
	for (size_t i = 0; i < a->guest.threads_n; i++)
		count_thread(a->guest.threads[i], &a->guest.threads[i]->image->used);
}

static const struct image_cpu *used_by_process(struct agent *a)
{
	count_process(a, &a->b.head.used);
	return &a->b.head.used;
}

static const struct image_cpu *used_by_thread(struct guest_thread *g)
{
	count_thread(g, &g->image->used);
	return &g->image->used;
}

struct image_cpu agent_cpu_used(struct agent *a, struct guest_thread *g)
{
	return g ? *used_by_thread(g) : *used_by_process(a);
}

/* `v` holds seconds and fractions, of which a second has `per_second`. */
static void add_ns(int64_t v[2], uint64_t ns, int64_t per_second)
{
	v[0] += (int64_t)(ns / NSEC_PER_SEC);
	v[1] += (int64_t)(ns % NSEC_PER_SEC) / ((int64_t)NSEC_PER_SEC / per_second);
	if (v[1] >= per_second) {
		v[0]++;
		v[1] -= per_second;
	}
}

/* A process will soon have the pages that have yet to arrive. */
static uint64_t with_missing_pages(const struct agent *a, uint64_t peak)
{
	return a->postcopy->missing.n ? MAX(peak, a->b.head.bytes) : peak;
}

uint64_t agent_peak(struct agent *a)
{
	return with_missing_pages(a, footprint_look(a));
}

uint64_t agent_peak_of_young(const struct guest_process *proc)
{
	return with_missing_pages(proc->a, footprint_of_young(process_tracee(proc)->pid));
}

int agent_tell_peak(struct agent *a)
{
	struct wire_guest_peak m = {.bytes = agent_peak(a)};

	if (m.bytes <= a->cpu_time->peak_told)
		return 0;
	a->cpu_time->peak_told = m.bytes;
	return wire_guest_peak_encode(&m, link_out(a->link));
}

static int put_usage(struct guest_thread *g, int who, struct rusage u, uint64_t at)
{
	const struct image_cpu *c = who == RUSAGE_SELF ? used_by_process(g->a) : used_by_thread(g);
	int64_t user[2] = {u.ru_utime.tv_sec, u.ru_utime.tv_usec}, sys[2] = {u.ru_stime.tv_sec, u.ru_stime.tv_usec};

	add_ns(user, c->user, 1000000);
	add_ns(sys, c->sys, 1000000);
	u.ru_utime = (struct timeval){user[0], user[1]};
	u.ru_stime = (struct timeval){sys[0], sys[1]};
	u.ru_maxrss = MAX(u.ru_maxrss, (long)(agent_peak(g->a) >> 10));
	return answer_write(g->proc, (struct answer_out){at, &u, sizeof(u)});
}

static int add_usage(struct guest_thread *g, int who, uint64_t at)
{
	struct cpu_time *t = g->a->cpu_time;
	struct rusage u;

	if (who != RUSAGE_SELF && who != RUSAGE_THREAD)
		return 0;
	if (agent_mem_read(g->proc, at, &u, sizeof(u)) < 0)
		return -EFAULT;
	/* With several threads, another may have got a later value: see note_home(). */
	if (g->proc->threads_n == 1) {
		t->home.seq = g->call.seq;
		t->home.usage = u;
	}
	return put_usage(g, who, u, at);
}

static int add_times(struct guest_thread *g, uint64_t at)
{
	const struct image_cpu *c = used_by_process(g->a);
	int64_t v[2];

	if (!at)
		return 0;
	if (agent_mem_read(g->proc, at, v, sizeof(v)) < 0)
		return -EFAULT;
	v[0] += (int64_t)clock_ticks(c->user);
	v[1] += (int64_t)clock_ticks(c->sys);
	return answer_write(g->proc, (struct answer_out){at, v, sizeof(v)});
}

/* Returns the CPU time that the clock measures, or null if that is not the guest's. */
static const struct image_cpu *used_by_clock(struct guest_thread *g, int id)
{
	pid_t pid = (pid_t)(~(unsigned)id >> 3);
	struct guest_thread *t;

	if (id == CLOCK_PROCESS_CPUTIME_ID)
		return used_by_process(g->a);
	if (id == CLOCK_THREAD_CPUTIME_ID)
		return used_by_thread(g);
	if (id >= 0 || (id & 3) == CLOCK_FD)
		return nullptr;
	if (id & CLOCK_OF_THREAD) {
		t = pid ? thread_of_tid(g->proc, pid) : g;
		return t ? used_by_thread(t) : nullptr;
	}
	return !pid || pid == g->proc->home_pid || pid == g->image->tid ? used_by_process(g->a) : nullptr;
}

/* Home may answer two threads in a different order from that of their readings. */
static void note_home(struct guest_thread *g, int id, const int64_t v[2])
{
	struct cpu_time *t = g->a->cpu_time;
	bool behind = v[0] != t->home.v[0] ? v[0] < t->home.v[0] : v[1] < t->home.v[1];

	if (id != CLOCK_PROCESS_CPUTIME_ID || id != t->home.id || !behind)
		memcpy(t->home.v, v, sizeof(t->home.v));
	t->home.id = id;
	t->home.seq = g->call.seq;
}

static int add_clock(struct guest_thread *g, int id, uint64_t at)
{
	const struct image_cpu *c = used_by_clock(g, id);
	unsigned which = id < 0 ? (unsigned)id & 3 : CLOCK_SCHED;
	int64_t v[2];

	if (!c)
		return 0;
	if (agent_mem_read(g->proc, at, v, sizeof(v)) < 0)
		return -EFAULT;
	note_home(g, id, v);
	add_ns(v, c->user + (which == CLOCK_VIRT ? 0 : c->sys), (int64_t)NSEC_PER_SEC);
	return answer_write(g->proc, (struct answer_out){at, v, sizeof(v)});
}

/* Returns the sum of user and system time, without reading /proc. */
static uint64_t all_of_process(const struct agent *a)
{
	const struct image_cpu *used = &a->b.head.used, *seen = &a->cpu_time->seen;

	return used->user + used->sys + MAX(agent_cpu_clock(&a->guest), seen->user + seen->sys) - seen->user -
	       seen->sys;
}

static int repeat_clock(struct guest_thread *g, int id, uint64_t at)
{
	const struct image_cpu *c = id == CLOCK_THREAD_CPUTIME_ID ? used_by_thread(g) : nullptr;
	int64_t v[2];

	memcpy(v, g->a->cpu_time->home.v, sizeof(v));
	add_ns(v, c ? c->user + c->sys : all_of_process(g->a), (int64_t)NSEC_PER_SEC);
	return answer_write(g->proc, (struct answer_out){at, v, sizeof(v)});
}

/* Ruby reads the clock twice for each step of its garbage collector. Fortran's cpu_time() is getrusage(). */
bool agent_cpu_repeat(struct guest_thread *g, unsigned nr, const uint64_t args[6])
{
	const struct agent *a = g->a;
	int id = (int)args[0];

	if (!a->guest.seq || a->cpu_time->home.seq != a->guest.seq || g->call.seq != a->guest.seq || g->call.nr != nr ||
	    g->call.args[0] != args[0])
		return false;
	if (nr == SYS_getrusage)
		return put_usage(g, id, a->cpu_time->home.usage, args[1]) == 0;
	return (id == CLOCK_PROCESS_CPUTIME_ID || id == CLOCK_THREAD_CPUTIME_ID) && repeat_clock(g, id, args[1]) == 0;
}

int agent_cpu_add(struct guest_thread *g)
{
	const uint64_t *args = g->call.args;

	switch (g->call.nr) {
	case SYS_getrusage:
		return add_usage(g, (int)args[0], args[1]);
	case SYS_times:
		return add_times(g, args[0]);
	case SYS_clock_gettime:
		return add_clock(g, (int)args[0], args[1]);
	default:
		return 0;
	}
}
