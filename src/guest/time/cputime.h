/* SPDX-License-Identifier: GPL-2.0-or-later */
/* CPU time of the guest. */
#ifndef GODWIT_GUEST_CPUTIME_H
#define GODWIT_GUEST_CPUTIME_H

#include "guest/core/agent.h"

struct agent_use {
	uint64_t cpu_us; /* on hosts so far */
	uint64_t rss, size; /* in bytes, with the windows and what post-copy has yet to bring; 0: it has ended */
};

struct cpu_time *agent_cpu_new(void); /* NULL: out of memory */
void agent_cpu_forget(struct agent *a); /* in the agent of a child: it has used nothing */
void agent_cpu_begin(struct agent *a); /* the guest is about to run */
uint64_t agent_peak(struct agent *a); /* the most memory that the guest ever had here, in bytes */
uint64_t agent_cpu_clock(const struct agent *a); /* ns that the guest has used here; 0: it has ended */
struct agent_use agent_use(struct agent *a);
void agent_cpu_note(struct agent *a); /* brings the image's figures to now; the guest stands */
struct image_cpu agent_cpu_used(struct agent *a, struct guest_thread *g); /* NULL: by all its threads */
/* Does it want to run, and has had less than half of the time since this was last asked? Says so after 4 ms at
 * the earliest. */
bool agent_cpu_starves(struct agent *a, uint64_t now_ns);
void agent_cpu_look_anew(struct agent *a); /* as if that had been asked just now */
/* Adds it to home's answer to the thread's call, in the guest's memory. 0 or -EFAULT. */
int agent_cpu_add(struct guest_thread *g) _must_check_;
/* Does a call that asks for CPU time, if the deputy's last one was the same. True: its result is 0. */
bool agent_cpu_repeat(struct guest_thread *g, unsigned nr, const uint64_t args[6]);

#endif
