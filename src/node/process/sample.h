/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What this node has and what runs on it, sampled once per second from /proc and the cgroup files.
 * Promise: one open, read and close for a process that slept since the last sample, and fewer for one that has slept
 * for long. Must not: decide anything.
 *
 * Load is the average number of runnable tasks over the interval: each process's growth of run time and of run-queue
 * wait (/proc/PID/schedstat), divided by the interval.
 */
#ifndef GODWIT_NODE_SAMPLE_H
#define GODWIT_NODE_SAMPLE_H

#include <sched.h>
#include <stdint.h>
#include <sys/types.h>
#include "base/cleanup.h"

struct sample_proc {
	pid_t pid, ppid, pgrp, session;
	uint64_t start_time; /* ticks after boot; with pid it names the process */
	char comm[16];
	char state; /* of stat(5) */
	bool kernel; /* kernel thread */
	bool godwit; /* one of our own programs, by name */
	uint32_t threads; /* 0: only one */
	bool no_schedstat;
	bool dying; /* the next sample counts no load of it, as if it had gone already */
	bool measured; /* seen in two samples, so that loads mean something */
	uint32_t seen; /* number of the sample in which it was last there */
	uint32_t slept; /* samples in a row that found it asleep */
	uint64_t read_ns; /* when its totals were read */
	uint64_t run_ns, wait_ns; /* totals at the last sample */
	uint64_t threads_run_ns, threads_wait_ns; /* the same of all threads, if they were busy; else 0 */
	uint64_t cpu_us; /* CPU time so far, all threads */
	uint32_t load_milli; /* runnable over the last interval; 1000 = one task all the time */
	uint32_t cpu_milli; /* of it: on a processor */
	uint64_t rss; /* bytes; as of the last sample in which it ran */
	/* By sampler_waits(): totals of all threads then, and the share of the time in which one was ready to run but
	 * had no processor */
	uint64_t looked_ns, looked_run_ns, looked_wait_ns;
	uint32_t waits_milli;
	bool waits_known;
	/* Kept for automatic.c: samples in a row in which it wanted a processor, and its times in ticks at one of them
	 */
	uint32_t busy;
	uint64_t busy_utime, busy_stime;
	/* Kept for processes.c */
	pid_t family; /* root's pid, 0: none */
	bool queued; /* It is a job that waits for its turn. It has no load, and of many only a few are read each time.
		      */
	bool mark_read; /* base/family_mark.h */
	uid_t uid; /* real; (uid_t)-1: not looked up */
};

struct sampler {
	struct sample_proc *procs; /* ascending pid */
	size_t n_procs, cap;
	uint32_t count; /* samples so far */
	uint32_t sleepers, queued; /* in the last one; no process counts as both */
	uint64_t last_ns;
	char tasks[32]; /* the end of /proc/loadavg then */
	long tick_hz, page_size;
	/* limits from the configuration, 0: none; and what is kept for the owner */
	uint32_t cpus_limit_milli, cpus_kept_milli;
	uint64_t memory_limit, memory_kept;
	bool limits_old; /* they have changed since they were applied */
	/* results */
	uint32_t cpus_milli, load_milli;
	uint32_t threads; /* The hardware threads that the node may use: cpus_milli, rounded, and at least 1. */
	uint32_t capacity_milli; /* The work that they can do, by sample_capacity(). It never exceeds cpus_milli. */
	bool hidden; /* /proc does not show the processes of others (hidepid, proc(5)): load is the machine's average */
	uint64_t mem_total, mem_free; /* bytes */
	uint32_t stalled_milli, faults; /* over the last interval: see struct policy_sample */
	bool no_pressure; /* the kernel does not tell how long processes wait for memory */
	bool paging_of_group; /* whose totals these are */
	uint64_t stalled_us, faults_all; /* totals at the last sample */
	/* the cgroup file system: where the limit that binds us stands, "" without one */
	char memory_dir[512];
	bool memory_v1;
	uint64_t cgroup_memory; /* bytes, UINT64_MAX: none */
	uint64_t beside; /* bytes used by guests whose group is not below that one */
};

void sampler_init(struct sampler *s);
/* Counts from the next step on. */
void sampler_limits(struct sampler *s, uint32_t cpus_milli, uint64_t memory, uint32_t keep_cpus_milli,
		    uint64_t keep_memory);
void sampler_release(struct sampler *s);

/* Takes a sample; now_ns: CLOCK_MONOTONIC. 0, or -errno when /proc cannot be read; processes that end meanwhile are no
 * error. */
[[nodiscard]] int sampler_step(struct sampler *s, uint64_t now_ns);
/* Finds out how long the process waits for a processor, when it is time for that. Costs nothing for one with a single
 * thread, and a small read for each thread of the others. */
void sampler_waits(const struct sampler *s, struct sample_proc *p);
uint64_t sample_status_bytes(pid_t pid, const char *field); /* of /proc/PID/status, as "VmSwap"; 0: not known */
/* Guests, whose group is in the directory dir, use so many bytes. */
void sampler_guests(struct sampler *s, const char *dir, uint64_t used);
/* Only looks how much memory is free now. */
void sampler_memory(struct sampler *s);
/* The process of that pid in the last sample, nullptr: none. Valid until the next step. */
bool sample_is_godwit(const char *comm); /* the name of the daemon or one of the helpers for moves */
bool sample_is_unmovable(const char *comm); /* that, or of any other part of Godwit: the launcher refuses them */
struct sample_proc *sampler_find(const struct sampler *s, pid_t pid);

/* The parsers, apart so that they can be tested with any text. */
[[nodiscard]] int sample_parse_schedstat(const char *text, uint64_t *ret_run_ns, uint64_t *ret_wait_ns); /* -EINVAL */
[[nodiscard]] int sample_parse_meminfo(const char *text, uint64_t *ret_total, uint64_t *ret_available); /* bytes */
[[nodiscard]] int sample_parse_cpu_max(const char *text, uint32_t *ret_milli); /* "max ..." gives UINT32_MAX */
/* Limits of the control group at dir itself, and what it uses: bytes, thousandths of a processor. None: the greatest
 * number. */
uint64_t sample_group_memory(const char *dir, bool v1);
uint64_t sample_group_used(const char *dir, bool v1);
uint64_t sample_without_cache(const char *dir, bool v1, uint64_t used); /* less its cached pages, names and inodes */
uint32_t sample_group_cpus(const char *dir, bool v1);
unsigned sample_parse_cpus(const char *text); /* how many are in a list as "0-2,5" */
/* Counts the cores that the allowed CPUs belong to. dir is laid out as /sys/devices/system/cpu. A CPU of which it says
 * nothing is a core of its own. */
unsigned sample_count_cores(const char *dir, const cpu_set_t *allowed);
/* The work that so many hardware threads can do on so many cores. Those beyond one per core count as a quarter. */
uint32_t sample_capacity(uint32_t cpus_milli, unsigned cores);
/* Of the kernel memory of a version 1 group, at least so many bytes are caches, by the text of /proc/meminfo. */
uint64_t sample_kernel_cache(const char *meminfo, uint64_t kernel_bytes);
/* The bytes that ZFS would give back, by the text of its arcstats. Any other text gives 0. */
uint64_t sample_parse_arc(const char *text);
[[nodiscard]] int sample_parse_loadavg(const char *text, uint32_t *ret_milli); /* of the last minute */
[[nodiscard]] int sample_parse_running(const char *text, uint32_t *ret); /* the same text: tasks at this moment */
[[nodiscard]] int sample_parse_pressure(const char *text, uint64_t *ret_us); /* "some ... total=N" */
[[nodiscard]] int sample_parse_field(const char *text, const char *name,
				     uint64_t *ret); /* "name value" of memory.stat */

/* The end of a sentence that a process is not there. */
static inline const char *sampler_hides(const struct sampler *s)
{
	return s->hidden ? ", or /proc hides it from the daemon (hidepid); run godwit doctor" : "";
}

#endif
