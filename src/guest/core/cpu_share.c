/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See cpu_share.h. */
#include "cpu_share.h"
#include "threads.h"

#include <time.h>

#include "base/clock.h"
#include "base/file.h"

static constexpr unsigned CPUCLOCK_SCHED = 2; /* linux/posix-timers.h puts ~pid above the three bits of the kind. */
static constexpr uint64_t SAMPLE_NS = 4 * NSEC_PER_MSEC;
static constexpr size_t THREADS_CHECKED = 16; /* The search for a runnable thread ends after this many. */

uint64_t agent_cpu_clock(const struct guest_process *proc)
{
	struct timespec ts;

	if (clock_gettime((clockid_t)(~(unsigned)proc->threads[0]->t.pid << 3 | CPUCLOCK_SCHED), &ts) < 0)
		return 0;
	return (uint64_t)ts.tv_sec * NSEC_PER_SEC + (uint64_t)ts.tv_nsec;
}

static bool is_runnable(struct agent *a)
{
	struct proc_stat st;

	for (size_t i = 0; i < a->guest.threads_n && i < THREADS_CHECKED; i++) {
		const struct tracee *t = &a->guest.threads[i]->t;

		if (t->stop != TRACEE_RUNNING)
			continue;
		if (proc_read_thread_stat(main_tracee(a)->pid, t->pid, &st) == 0 && st.state == 'R')
			return true;
	}
	return false;
}

bool cpu_share_is_starved(struct agent *a, uint64_t now_ns)
{
	uint64_t passed = now_ns - a->cpu_share->sampled_ns, ran;

	if (passed < SAMPLE_NS)
		return false;
	ran = agent_cpu_clock(&a->guest) - a->cpu_share->ran_ns;
	a->cpu_share->sampled_ns = now_ns;
	a->cpu_share->ran_ns += ran;
	return ran < passed / 2 && is_runnable(a);
}

void cpu_share_restart(struct agent *a)
{
	a->cpu_share->sampled_ns = clock_mono_ns();
}
