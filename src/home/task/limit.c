/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See limit.h, and kernel/time/posix-cpu-timers.c, check_process_timers(): SIGXCPU at the soft limit and then each
 * second, for which the kernel raises it, and SIGKILL at the hard one. */
#include "limit.h"
#include "home/core/home_request.h"

#include <signal.h>
#include <sys/resource.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/rlimits.h"
#include "wire/reasons.h"

static void look_at_cpu(const struct shepherd *s, struct rlimit l, uint64_t earlier_us)
{
	struct proc_stat st;
	uint64_t here_us;
	rlim_t used;

	if (l.rlim_cur == RLIM_INFINITY || proc_read_stat(s->pid, &st) < 0)
		return;
	here_us = (st.utime + st.stime) * clock_tick_ns() / NSEC_PER_USEC;
	used = (here_us + s->cpu_us) / 1000000;
	if (used >= l.rlim_max) {
		(void)kill(s->pid, SIGKILL);
	} else if (used >= l.rlim_cur) {
		l.rlim_cur = used + 1;
		/* We may not raise it for a process that has changed its ids. */
		if (prlimit(s->pid, RLIMIT_CPU, &l, nullptr) == 0 || used > (here_us + earlier_us) / 1000000)
			(void)kill(s->pid, SIGXCPU);
	}
}

/* True: another process has changed it. */
static bool has_changed(struct rlimit l, uint64_t *known)
{
	if (l.rlim_cur == *known)
		return false;
	*known = l.rlim_cur;
	return true;
}

void limit_look(struct shepherd *s, uint64_t earlier_us)
{
	struct rlimit limits[RLIM_NLIMITS];
	int changes;

	if (rlimits_read(s->pid, limits) < 0)
		return;
	/* A host gets these only with an image. */
	changes = has_changed(limits[RLIMIT_AS], &s->head.limit_as) +
		  has_changed(limits[RLIMIT_DATA], &s->head.limit_data) +
		  has_changed(limits[RLIMIT_STACK], &s->head.limit_stack);
	look_at_cpu(s, limits[RLIMIT_CPU], earlier_us);
	if (changes)
		shepherd_want_home_now(s, REASON_LIMIT);
}
