/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest's CPU time and memory usage. */
#ifndef GODWIT_GUEST_CPUTIME_H
#define GODWIT_GUEST_CPUTIME_H

#include "guest/core/agent.h"

struct agent_use {
	uint64_t cpu_us; /* The guest has used this much on all hosts. */
	/* These bytes include the windows and the pages yet to arrive. They are 0 if the guest has ended. */
	uint64_t rss, size;
};

/* Returns null if memory is short. */
struct cpu_time *agent_cpu_new(void);
/* Resets the figures in the agent of a child. */
void agent_cpu_forget(struct agent *a);
/* Starts the accounting, just before the guest runs. */
void agent_cpu_begin(struct agent *a);
/* Returns the guest's peak memory on this host, in bytes. */
uint64_t agent_peak(struct agent *a);
uint64_t agent_peak_of_young(const struct guest_process *proc);
/* Encodes GUEST_PEAK if the peak has grown. It leaves with the next message that is sent. */
[[nodiscard]] int agent_tell_peak(struct agent *a);
struct agent_use agent_use(struct agent *a);
/* Updates the figures in the image. The guest must be stopped. */
void agent_cpu_note(struct agent *a);
/* Returns the CPU time of the thread, or of all threads if `g` is null. */
struct image_cpu agent_cpu_used(struct agent *a, struct guest_thread *g);
/* Adds the guest's usage to home's answer for the thread's call, in the guest's memory. Returns 0 or -EFAULT. */
[[nodiscard]] int agent_cpu_add(struct guest_thread *g);
/* Serves a call that asks for CPU time, if the deputy's last call was the same. Returns true if it has done so; the
 * call's result is then 0. */
bool agent_cpu_repeat(struct guest_thread *g, unsigned nr, const uint64_t args[6]);

#endif
