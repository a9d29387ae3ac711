/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sampling of /proc: see sample.h.
 * Promise: the cost of an idle machine is one small read per process and second; nothing stays open.
 * Must not: fail because a process ended or a kernel lacks a file; what is absent is taken as no limit or no load.
 *
 * The stall time is the kernel's pressure stall information for the machine, or for the version 2 control group that
 * limits the node. Version 1 has none, which `godwit doctor` reports as kernel.pressure.
 */
#include "sample.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/statfs.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/cgroup.h"
#include "base/file.h"
#include "base/threads.h"
#include "base/units.h"

#define PF_KTHREAD_FLAG 0x00200000U /* linux/sched.h */
#define AGENT_MOST (32ULL << 20) /* bytes */
#define LIMITS_EVERY 10 /* samples between two looks at the limits */
#define LISTS_EVERY 16 /* samples, after which /proc is listed in any case: hidepid may hide a process for a while */
#define WAITS_NS (5 * NSEC_PER_SEC) /* between two looks at the threads of a process */
#define THREADS_YOUNG_US 3000000 /* of CPU time; until then, totals stand in for what no earlier sample has */
#define THREADS_BUSY_MILLI 50 /* of a CPU: for less, the threads of a process are not looked at one by one */
#define WAITS_THREADS 256 /* of more, these stand for all */
#define SLEEPS 8 /* samples that found a process asleep; then one in 4 looks at it, */
#define SLEEPS_LONG 64 /* and after so many one in 16 */
#define SLEEPERS_MOST 128 /* looked at in one sample, about; four times as many if one seems to have woken */
#define SIBLING_SHARE 4 /* A core's further hardware thread adds about one part in so many to its work. */
#define CPU_DIR "/sys/devices/system/cpu"
#define ARC_STATS "/proc/spl/kstat/zfs/arcstats"

int sample_parse_schedstat(const char *text, uint64_t *ret_run_ns, uint64_t *ret_wait_ns)
{
	char *end;
	uint64_t run, wait;

	if (!isdigit((unsigned char)*text))
		return -EINVAL;
	errno = 0;
	run = strtoull(text, &end, 10);
	if (*end != ' ' || !isdigit((unsigned char)end[1]))
		return -EINVAL;
	wait = strtoull(end + 1, &end, 10);
	if (errno || (*end != ' ' && *end != '\n' && *end))
		return -EINVAL;
	*ret_run_ns = run;
	*ret_wait_ns = wait;
	return 0;
}

int sample_parse_field(const char *text, const char *name, uint64_t *ret)
{
	size_t n = strlen(name);
	const char *p;
	char *end;

	for (p = text; p; p = (p = strchr(p, '\n')) ? p + 1 : nullptr) {
		if (strncmp(p, name, n) != 0 || (p[n] != ' ' && p[n] != ':'))
			continue;
		p += n + 1;
		p += strspn(p, " \t");
		if (!isdigit((unsigned char)*p))
			return -EINVAL;
		errno = 0;
		*ret = strtoull(p, &end, 10);
		return errno ? -EINVAL : 0;
	}
	return -ENOENT;
}

int sample_parse_meminfo(const char *text, uint64_t *ret_total, uint64_t *ret_available)
{
	uint64_t total, avail;

	if (sample_parse_field(text, "MemTotal", &total) < 0 || sample_parse_field(text, "MemAvailable", &avail) < 0)
		return -EINVAL;
	if (total > UINT64_MAX / 1024 || avail > UINT64_MAX / 1024)
		return -EINVAL;
	*ret_total = total * 1024;
	*ret_available = avail * 1024;
	return 0;
}

int sample_parse_cpu_max(const char *text, uint32_t *ret_milli)
{
	long long quota = -1, period = 0;

	if (!strncmp(text, "max", 3)) {
		*ret_milli = UINT32_MAX;
		return 0;
	}
	if (sscanf(text, "%lld %lld", &quota, &period) != 2 || quota <= 0 || period <= 0 || quota > INT64_MAX / 1000)
		return -EINVAL;
	quota = quota * 1000 / period;
	*ret_milli = quota > UINT32_MAX - 1 ? UINT32_MAX - 1 : (uint32_t)(quota > 0 ? quota : 1);
	return 0;
}

/* Counts the CPUs of a list, and adds them to the set as far as it reaches. */
static unsigned parse_cpu_list(const char *text, cpu_set_t *set)
{
	unsigned from, to, n = 0;
	int len;

	for (; sscanf(text, "%5u%n", &from, &len) == 1; text += *text == ',') {
		text += len;
		to = from;
		if (sscanf(text, "-%5u%n", &to, &len) == 1)
			text += len;
		n += to >= from ? to - from + 1 : 0;
		for (unsigned cpu = from; cpu <= to && cpu < CPU_SETSIZE; cpu++)
			CPU_SET(cpu, set);
	}
	return n;
}

unsigned sample_parse_cpus(const char *text)
{
	return parse_cpu_list(text, &(cpu_set_t){});
}

unsigned sample_count_cores(const char *dir, const cpu_set_t *allowed)
{
	cpu_set_t counted = {};
	char path[640], text[256];
	unsigned cores = 0;

	for (unsigned cpu = 0; cpu < CPU_SETSIZE; cpu++) {
		if (!CPU_ISSET(cpu, allowed) || CPU_ISSET(cpu, &counted))
			continue;
		cores++;
		(void)snprintf(path, sizeof(path), "%s/cpu%u/topology/core_cpus_list", dir, cpu);
		if (file_read_small(path, text, sizeof(text)) > 0)
			(void)parse_cpu_list(text, &counted);
	}
	return cores;
}

uint32_t sample_capacity(uint32_t cpus_milli, unsigned cores)
{
	uint32_t first_threads = (uint32_t)MIN(cpus_milli, cores * 1000ULL);

	return first_threads + (cpus_milli - first_threads) / SIBLING_SHARE;
}

/* Version 1 tells only the sum of a group's kernel memory: its memory.kmem.slabinfo is empty since Linux 5.9. What the
 * group holds for good cannot exceed what the whole machine holds for good, so the rest is cache. */
uint64_t sample_kernel_cache(const char *meminfo, uint64_t kernel_bytes)
{
	static const char *const held[] = {"SUnreclaim", "KernelStack", "PageTables"};
	uint64_t left_kib = kernel_bytes / 1024, kib;

	for (size_t i = 0; i < ARRAY_SIZE(held); i++) {
		if (sample_parse_field(meminfo, held[i], &kib) < 0)
			return 0;
		left_kib -= MIN(left_kib, kib);
	}
	return sample_parse_field(meminfo, "SReclaimable", &kib) < 0 ? 0 : MIN(left_kib, kib) * 1024;
}

/* A row has a name, the number of a type, and the value. */
static bool parse_arc_row(const char *text, const char *start, uint64_t *ret)
{
	const char *row = strstr(text, start);

	return row && sscanf(row, "%*s %*u %" SCNu64, ret) == 1;
}

uint64_t sample_parse_arc(const char *text)
{
	uint64_t size, least;

	if (!parse_arc_row(text, "\nsize ", &size) || !parse_arc_row(text, "\nc_min ", &least))
		return 0;
	return size - MIN(size, least);
}

void sampler_init(struct sampler *s)
{
	*s = (struct sampler){
	    .tick_hz = sysconf(_SC_CLK_TCK), .page_size = sysconf(_SC_PAGESIZE), .cgroup_memory = UINT64_MAX};
}

void sampler_limits(struct sampler *s, uint32_t cpus_milli, uint64_t memory, uint32_t keep_cpus_milli,
		    uint64_t keep_memory)
{
	s->cpus_limit_milli = cpus_milli;
	s->memory_limit = memory;
	s->cpus_kept_milli = keep_cpus_milli;
	s->memory_kept = keep_memory;
	s->limits_old = true;
}

void sampler_release(struct sampler *s)
{
	free(s->procs);
	s->procs = nullptr;
	s->n_procs = s->cap = 0;
}

/* ---- limits ------------------------------------------------------------------------------------------- */

/* Reads dir/name as one number; -ENOENT and the like when it is not there, UINT64_MAX for "max". */
static int read_number(const char *dir, const char *name, uint64_t *ret)
{
	char path[640], text[64];
	ssize_t n;

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	n = file_read_small(path, text, sizeof(text));
	if (n < 0)
		return (int)n;
	*ret = strncmp(text, "max", 3) ? strtoull(text, nullptr, 10) : UINT64_MAX;
	return 0;
}

uint64_t sample_group_memory(const char *dir, bool v1)
{
	uint64_t bytes = UINT64_MAX;

	/* v1 says a huge number for no limit. */
	return read_number(dir, v1 ? "memory.limit_in_bytes" : "memory.max", &bytes) == 0 && bytes < UINT64_MAX / 4
		   ? bytes
		   : UINT64_MAX;
}

uint64_t sample_group_used(const char *dir, bool v1)
{
	uint64_t bytes = 0;

	(void)!read_number(dir, v1 ? "memory.usage_in_bytes" : "memory.current", &bytes);
	return bytes;
}

uint32_t sample_group_cpus(const char *dir, bool v1)
{
	uint64_t quota, period = 0;
	char path[640], text[64];
	uint32_t milli;

	if (v1)
		return read_number(dir, "cpu.cfs_quota_us", &quota) == 0 &&
			       read_number(dir, "cpu.cfs_period_us", &period) == 0 && (int64_t)quota > 0 &&
			       period > 0 && quota < UINT32_MAX
			   ? (uint32_t)(quota * 1000 / period)
			   : UINT32_MAX;
	(void)snprintf(path, sizeof(path), "%s/cpu.max", dir);
	return file_read_small(path, text, sizeof(text)) > 0 && sample_parse_cpu_max(text, &milli) == 0 ? milli
													: UINT32_MAX;
}

struct allowed_cpus {
	uint32_t milli;
	cpu_set_t set; /* It is the smallest that applies, or empty if none is known. */
};

/* What the cgroup at dir allows; keeps the tightest. */
static void limits_of(struct sampler *s, const char *dir, bool v1, struct allowed_cpus *cpus)
{
	cpu_set_t set = {};
	uint64_t memory = sample_group_memory(dir, v1);
	uint32_t milli = sample_group_cpus(dir, v1);
	char path[640], text[4096];

	if (memory < s->cgroup_memory) {
		s->cgroup_memory = memory;
		s->memory_v1 = v1;
		(void)snprintf(s->memory_dir, sizeof(s->memory_dir), "%s", dir);
	}
	cpus->milli = MIN(cpus->milli, milli);
	if (v1)
		return;
	(void)snprintf(path, sizeof(path), "%s/cpuset.cpus.effective", dir);
	milli = file_read_small(path, text, sizeof(text)) > 0 ? parse_cpu_list(text, &set) * 1000 : 0;
	if (!milli)
		return;
	cpus->milli = MIN(cpus->milli, milli);
	if (CPU_COUNT(&set) < CPU_COUNT(&cpus->set))
		cpus->set = set;
}

/* In the unified hierarchy, what holds for guests counts. They live in a unit of their own, beside ours; without it,
 * our own limits are the best guess. */
static void prefer_guests(struct cgroup *g)
{
	struct cgroup guests = *g;
	size_t n;

	if (g->v1 || !cgroup_up(&guests))
		return;
	n = strlen(guests.dir);
	if (snprintf(guests.dir + n, sizeof(guests.dir) - n, "/" UNIT_GUESTS) < (int)(sizeof(guests.dir) - n) &&
	    access(guests.dir, F_OK) == 0)
		*g = guests;
}

/* Our group in that controller's version 1 hierarchy, or for nullptr in the unified one, and all above it. */
static void limits_upward(struct sampler *s, const char *groups, const char *controller, struct allowed_cpus *cpus)
{
	struct cgroup g;

	if (!cgroup_find(&g, groups, controller, CGROUP_ROOT) || (controller && !g.v1))
		return;
	prefer_guests(&g);
	do
		limits_of(s, g.dir, g.v1, cpus);
	while (cgroup_up(&g));
}

static void read_limits(struct sampler *s)
{
	_cleanup_free_ char *groups = cgroup_read(0);
	struct allowed_cpus cpus = {};
	unsigned cores;

	if (sched_getaffinity(0, sizeof(cpus.set), &cpus.set) == 0)
		cpus.milli = (uint32_t)CPU_COUNT(&cpus.set) * 1000;
	else
		cpus.milli = (uint32_t)sysconf(_SC_NPROCESSORS_ONLN) * 1000;
	if (s->cpus_limit_milli)
		cpus.milli = MIN(cpus.milli, s->cpus_limit_milli);
	s->cgroup_memory = UINT64_MAX;
	limits_upward(s, groups, "memory", &cpus);
	limits_upward(s, groups, "cpu", &cpus);
	limits_upward(s, groups, nullptr, &cpus);
	s->cpus_milli = cpus.milli > s->cpus_kept_milli ? cpus.milli - s->cpus_kept_milli : 1;
	s->threads = MAX((s->cpus_milli + 500) / 1000, 1U);
	cores = sample_count_cores(CPU_DIR, &cpus.set);
	s->capacity_milli = cores ? sample_capacity(s->cpus_milli, cores) : s->cpus_milli;
}

static uint64_t v1_kernel_cache(const char *dir)
{
	uint64_t kernel_bytes;
	char meminfo[4096];

	if (read_number(dir, "memory.kmem.usage_in_bytes", &kernel_bytes) < 0 ||
	    file_read_small("/proc/meminfo", meminfo, sizeof(meminfo)) < 0)
		return 0;
	return sample_kernel_cache(meminfo, kernel_bytes);
}

uint64_t sample_without_cache(const char *dir, bool v1, uint64_t used)
{
	char path[640];
	_cleanup_free_ char *text = nullptr;
	uint64_t active = 0, inactive = 0, slab = v1 ? v1_kernel_cache(dir) : 0;

	(void)snprintf(path, sizeof(path), "%s/memory.stat", dir);
	if (file_read_all(path, 64 * 1024, &text, nullptr) == 0) {
		(void)!sample_parse_field(text, v1 ? "total_active_file" : "active_file", &active);
		(void)!sample_parse_field(text, v1 ? "total_inactive_file" : "inactive_file", &inactive);
		if (!v1)
			(void)!sample_parse_field(text, "slab_reclaimable", &slab);
	}
	return used - MIN(used, active + inactive + slab);
}

/* Bytes that processes of the limiting cgroup use and that cannot be reclaimed at once. */
static uint64_t cgroup_used(const struct sampler *s)
{
	return sample_without_cache(s->memory_dir, s->memory_v1, sample_group_used(s->memory_dir, s->memory_v1));
}

void sampler_guests(struct sampler *s, const char *dir, uint64_t used)
{
	size_t n = strlen(s->memory_dir);

	s->beside = n && !strncmp(dir, s->memory_dir, n) && dir[n] == '/' ? 0 : used;
}

/* The rest of a large agent is shared with its guest, or is its cache of files, which counts as free. */
static uint64_t used_memory(const struct sample_proc *p)
{
	return p->rss > AGENT_MOST && !strcmp(p->comm, "godwit-agent") ? AGENT_MOST : p->rss;
}

/* In a container, lxcfs replaces some files of /proc by its own. */
static bool is_kernel_file(const char *path)
{
	struct statfs fs;

	return statfs(path, &fs) == 0 && fs.f_type == PROC_SUPER_MAGIC;
}

/* MemAvailable omits the cache of ZFS. That cache is the machine's, so it adds nothing to a container's figure. */
static uint64_t zfs_cache(void)
{
	_cleanup_free_ char *text = nullptr;

	if (file_read_all(ARC_STATS, 64 * 1024, &text, nullptr) < 0 || !is_kernel_file("/proc/meminfo"))
		return 0;
	return sample_parse_arc(text);
}

void sampler_memory(struct sampler *s)
{
	uint64_t total = 0, avail = 0, used, sum = 0;
	char text[4096];
	size_t i;

	if (file_read_small("/proc/meminfo", text, sizeof(text)) < 0 || sample_parse_meminfo(text, &total, &avail) < 0)
		return;
	avail += zfs_cache();
	avail = MIN(avail, total);
	if (s->cgroup_memory < total) {
		used = cgroup_used(s) + s->beside;
		total = s->cgroup_memory;
		if (total - (used < total ? used : total) < avail)
			avail = used < total ? total - used : 0;
	}
	/* A limit of the command line binds nobody; what our processes use counts against it. */
	if (s->memory_limit && s->memory_limit < total) {
		for (i = 0; i < s->n_procs; i++)
			sum += used_memory(&s->procs[i]);
		total = s->memory_limit;
		if (sum >= total)
			avail = 0;
		else if (total - sum < avail)
			avail = total - sum;
	}
	s->mem_total = total;
	s->mem_free = avail > s->memory_kept ? avail - s->memory_kept : 0;
}

int sample_parse_loadavg(const char *text, uint32_t *ret_milli)
{
	unsigned whole, part;

	if (sscanf(text, "%7u.%2u ", &whole, &part) != 2 || part > 99 || whole > UINT32_MAX / 1000 - 1)
		return -EINVAL;
	*ret_milli = whole * 1000 + part * 10;
	return 0;
}

int sample_parse_running(const char *text, uint32_t *ret)
{
	return sscanf(text, "%*7u.%*2u %*7u.%*2u %*7u.%*2u %7u/", ret) == 1 ? 0 : -EINVAL;
}

int sample_parse_pressure(const char *text, uint64_t *ret_us)
{
	const char *at = strncmp(text, "some ", 5) ? nullptr : strstr(text, " total=");

	if (!at || !isdigit((unsigned char)at[7]))
		return -EINVAL;
	errno = 0;
	*ret_us = strtoull(at + 7, nullptr, 10);
	return errno ? -EINVAL : 0;
}

/* Signs that the node pages. Where a control group is the limit, what it says; the machine's pressure is that of
 * others, too, and version 1 has none of its own. */
static void sample_paging(struct sampler *s, uint64_t interval_ns)
{
	_cleanup_free_ char *text = nullptr;
	bool group = s->memory_dir[0] && s->cgroup_memory < UINT64_MAX;
	uint64_t us, faults, ms = interval_ns / NSEC_PER_MSEC;
	char path[640], small[256];

	if (group != s->paging_of_group)
		s->stalled_us = s->faults_all = 0;
	s->paging_of_group = group;
	us = s->stalled_us;
	faults = s->faults_all;
	(void)snprintf(path, sizeof(path), group ? "%s/memory.pressure" : "/proc/pressure/memory", s->memory_dir);
	s->no_pressure = file_read_small(path, small, sizeof(small)) <= 0 || sample_parse_pressure(small, &us) < 0;
	(void)snprintf(path, sizeof(path), group ? "%s/memory.stat" : "/proc/vmstat", s->memory_dir);
	if (file_read_all(path, 64 * 1024, &text, nullptr) == 0)
		(void)!sample_parse_field(text, group && s->memory_v1 ? "total_pgmajfault" : "pgmajfault", &faults);
	if (ms && s->stalled_us && us >= s->stalled_us)
		s->stalled_milli = (uint32_t)(us - s->stalled_us > ms * 1000 ? 1000 : (us - s->stalled_us) / ms);
	else
		s->stalled_milli = 0;
	s->faults = ms && s->faults_all && faults >= s->faults_all && faults - s->faults_all < UINT32_MAX / 1000
			? (uint32_t)((faults - s->faults_all) * 1000 / ms)
			: 0;
	s->stalled_us = us;
	s->faults_all = faults;
}

/* ---- processes ---------------------------------------------------------------------------------------- */

static int compare_pid(const void *a, const void *b)
{
	const struct sample_proc *x = a, *y = b;

	return (x->pid > y->pid) - (x->pid < y->pid);
}

/* Looks among the first n, which are sorted. */
static struct sample_proc *find_among(const struct sampler *s, size_t n, pid_t pid)
{
	struct sample_proc key = {.pid = pid};

	return n ? bsearch(&key, s->procs, n, sizeof(key), compare_pid) : nullptr;
}

struct sample_proc *sampler_find(const struct sampler *s, pid_t pid)
{
	return find_among(s, s->n_procs, pid);
}

/* 15 characters are all that the kernel keeps. */
bool sample_is_godwit(const char *comm)
{
	static const char *const names[] = {"godwitd",      "godwit-launcher", "godwit-shepherd",
					    "godwit-agent", "godwit-init",     "godwit-keys"};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(names); i++)
		if (!strncmp(comm, names[i], 15))
			return true;
	return false;
}

bool sample_is_unmovable(const char *comm)
{
	return sample_is_godwit(comm) || !strncmp(comm, "godwit-", strlen("godwit-"));
}

/* Reads stat and takes over what changes. -ESRCH when the process has gone. */
static int refresh_stat(const struct sampler *s, struct sample_proc *p)
{
	struct proc_stat st;
	int r = proc_read_stat(p->pid, &st);

	if (r < 0)
		return r;
	if (p->start_time != st.start_time)
		*p = (struct sample_proc){.pid = p->pid,
					  .start_time = st.start_time,
					  .uid = (uid_t)-1,
					  .seen = p->seen,
					  .read_ns = p->read_ns};
	p->ppid = st.ppid;
	p->pgrp = st.pgrp;
	p->session = st.session;
	p->state = st.state;
	p->kernel = st.flags & PF_KTHREAD_FLAG;
	p->threads = st.num_threads > 1 ? (uint32_t)st.num_threads : 0;
	p->rss = st.rss_pages > 0 ? (uint64_t)st.rss_pages * (uint64_t)s->page_size : 0;
	(void)snprintf(p->comm, sizeof(p->comm), "%.15s", st.comm);
	p->godwit = sample_is_godwit(p->comm);
	p->cpu_us = (st.utime + st.stime) * 1000000ULL / (uint64_t)s->tick_hz;
	return 0;
}

/* As file_read_small() and sample_parse_schedstat(), by fewer calls: no other file is read so often. */
static int read_schedstat(int proc, pid_t pid, uint64_t *ret_run_ns, uint64_t *ret_wait_ns)
{
	_cleanup_close_ int fd = -1;
	char path[32], text[96];
	ssize_t n;

	(void)snprintf(path, sizeof(path), "%d/schedstat", pid);
	fd = openat(proc, path, O_RDONLY | O_CLOEXEC);
	n = fd < 0 ? -1 : read(fd, text, sizeof(text) - 1);
	if (n < 0)
		return -errno;
	text[n] = '\0';
	return sample_parse_schedstat(text, ret_run_ns, ret_wait_ns);
}

static uint32_t per_mille(uint64_t part_ns, uint64_t whole_ns)
{
	uint64_t v = whole_ns ? part_ns * 1000 / whole_ns : 0;

	return v > 1000000 ? 1000000 : (uint32_t)v;
}

/* Run time and run-queue wait of the threads that there are. */
static bool threads_sum(pid_t pid, uint64_t *ret_run_ns, uint64_t *ret_wait_ns)
{
	_cleanup_thread_walk_ struct thread_walk threads = {.pid = pid};
	char text[96];
	uint64_t run, wait;
	pid_t tid;

	*ret_run_ns = *ret_wait_ns = 0;
	for (unsigned i = 0; i < WAITS_THREADS && (tid = thread_walk_next(&threads)); i++) {
		if (file_read_small(proc_path(pid, "task/%d/schedstat", tid), text, sizeof(text)) <= 0 ||
		    sample_parse_schedstat(text, &run, &wait) < 0)
			continue;
		*ret_run_ns += run;
		*ret_wait_ns += wait;
	}
	return *ret_run_ns > 0;
}

/* How much its threads have waited for a CPU since the last sample; `least` where they do not tell. One that ends takes
 * its totals along, and not all are looked at. So they tell only how waiting compares with running. */
static uint32_t threads_wait(struct sample_proc *p, uint32_t least)
{
	uint64_t run = p->threads_run_ns, wait = run ? p->threads_wait_ns : 0, milli;

	p->threads_run_ns = 0;
	if (p->cpu_milli < THREADS_BUSY_MILLI || !threads_sum(p->pid, &p->threads_run_ns, &p->threads_wait_ns) ||
	    (!run && p->cpu_us > THREADS_YOUNG_US) || p->threads_run_ns <= run || p->threads_wait_ns < wait)
		return least;
	milli = (uint64_t)per_mille(p->threads_wait_ns - wait, p->threads_run_ns - run) * p->cpu_milli / 1000;
	return (uint32_t)MAX(least, MIN(milli, (uint64_t)p->threads * 1000));
}

/* One process that was there before. Its schedstat is the leader's alone, so with several threads the run time comes
 * from stat. */
static int sample_known(const struct sampler *s, int proc, struct sample_proc *p, uint64_t now_ns)
{
	uint64_t run = 0, wait = 0, before_cpu = p->cpu_us, start = p->start_time;
	uint64_t interval_ns = p->read_ns ? now_ns - p->read_ns : 0;
	bool dying = p->dying;
	uint32_t waits;

	p->dying = false;
	p->measured = true;
	p->read_ns = now_ns;
	p->no_schedstat = read_schedstat(proc, p->pid, &run, &wait) < 0;
	if (!p->no_schedstat && run == p->run_ns && wait == p->wait_ns && !p->threads && p->state != 'R') {
		p->load_milli = p->cpu_milli = 0;
		p->slept++;
		return 0;
	}
	p->slept = 0;
	if (refresh_stat(s, p) < 0)
		return -ESRCH;
	/* It has ended: its pid is another process's, or its parent has not waited for it yet. */
	if (p->start_time != start || run < p->run_ns || dying || proc_has_ended(p->state, p->threads)) {
		p->load_milli = p->cpu_milli = 0;
	} else if (p->no_schedstat) {
		p->cpu_milli = per_mille((p->cpu_us - before_cpu) * 1000, interval_ns);
		p->load_milli = p->state == 'R' ? 1000 : 0;
	} else {
		p->cpu_milli = per_mille(run - p->run_ns, interval_ns);
		if (p->threads && p->cpu_us >= before_cpu && (p->cpu_us - before_cpu) * 1000 > run - p->run_ns)
			p->cpu_milli = per_mille((p->cpu_us - before_cpu) * 1000, interval_ns);
		waits = per_mille(wait - p->wait_ns, interval_ns);
		p->load_milli = p->cpu_milli + (p->threads ? threads_wait(p, waits) : waits);
	}
	if (!p->no_schedstat && !p->threads)
		p->cpu_us = MAX(p->cpu_us, run / 1000); /* finer than ticks, but without threads that have ended */
	p->run_ns = run;
	p->wait_ns = wait;
	return 0;
}

void sampler_waits(const struct sampler *s, struct sample_proc *p)
{
	uint64_t run = p->run_ns, wait = p->wait_ns, dt = s->last_ns - p->looked_ns, ready;

	if (p->no_schedstat || (p->waits_known && dt < WAITS_NS) || p->looked_ns == s->last_ns ||
	    (p->threads && !threads_sum(p->pid, &run, &wait)))
		return;
	/* A thread that has ended takes its totals along: such a round says nothing. */
	if (p->looked_ns && run >= p->looked_run_ns && wait >= p->looked_wait_ns) {
		ready = run - p->looked_run_ns + wait - p->looked_wait_ns;
		p->waits_milli = per_mille(wait - p->looked_wait_ns, ready > dt ? ready : dt);
		p->waits_known = true;
	}
	p->looked_ns = s->last_ns;
	p->looked_run_ns = run;
	p->looked_wait_ns = wait;
}

uint64_t sample_status_bytes(pid_t pid, const char *field)
{
	char kib[32];

	return proc_read_status(pid, field, kib, sizeof(kib)) < 0 ? 0 : strtoull(kib, nullptr, 10) << 10;
}

static int grow_table(struct sampler *s)
{
	size_t cap = s->cap ? s->cap * 2 : 256;
	struct sample_proc *p = reallocarray(s->procs, cap, sizeof(*p));

	if (!p)
		return -ENOMEM;
	s->procs = p;
	s->cap = cap;
	return 0;
}

/* A process that was not there before: it gives no load yet, since its totals have no beginning. */
static int sample_new(struct sampler *s, int proc, pid_t pid, uint64_t now_ns)
{
	struct sample_proc p = {.pid = pid, .uid = (uid_t)-1, .seen = s->count, .read_ns = now_ns};

	if (s->n_procs == s->cap && grow_table(s) < 0)
		return -ENOMEM;
	if (refresh_stat(s, &p) < 0)
		return 0;
	(void)!read_schedstat(proc, pid, &p.run_ns, &p.wait_ns);
	s->procs[s->n_procs++] = p;
	return 0;
}

/* Drops those that were not seen, sorts in the new ones, sums up. known: of those before, which are sorted. */
static void settle_sample(struct sampler *s, size_t known)
{
	bool more = s->n_procs > known;
	uint64_t load = 0;
	size_t i, n = 0;

	s->sleepers = s->queued = 0;
	for (i = 0; i < s->n_procs; i++) {
		if (s->procs[i].seen != s->count)
			continue;
		s->sleepers += s->procs[i].slept && !s->procs[i].kernel && !s->procs[i].queued;
		s->queued += s->procs[i].queued;
		if (!s->procs[i].godwit && !s->procs[i].kernel)
			load += s->procs[i].load_milli;
		s->procs[n++] = s->procs[i];
	}
	s->n_procs = n;
	if (more)
		qsort(s->procs, n, sizeof(*s->procs), compare_pid);
	s->load_milli = load > UINT32_MAX ? UINT32_MAX : (uint32_t)load;
}

/* Everybody sees the first process, unless /proc hides others. What the machine says of all then counts. */
static void look_behind(struct sampler *s)
{
	uint32_t milli = 0;
	char text[100];

	s->hidden = !sampler_find(s, 1);
	if (s->hidden && file_read_small("/proc/loadavg", text, sizeof(text)) > 0 &&
	    sample_parse_loadavg(text, &milli) == 0 && milli > s->load_milli)
		s->load_milli = milli;
}

/* Do more tasks run now than the last sample knows of? Then one that has slept for long may be awake. */
static bool somebody_woke(const struct sampler *s, const char *loadavg)
{
	uint32_t running = 0;

	return sample_parse_running(loadavg, &running) < 0 ||
	       running > s->load_milli / 1000 + 2; /* the daemon, and what is left over */
}

/* The file ends with the number of tasks and the newest pid: proc_loadavg(5). While those stay, none has come or gone.
 * lxcfs replaces it by one that lags. Among thousands of sleepers, one that has only gone is not worth a listing. */
static bool same_tasks(struct sampler *s, const char *loadavg)
{
	const char *tasks = strchr(loadavg, '/');
	const char *newest = strrchr(loadavg, ' '), *was = strrchr(s->tasks, ' ');
	bool same = tasks && (!strcmp(tasks, s->tasks) ||
			      (s->sleepers + s->queued > 8 * SLEEPERS_MOST && newest && was && !strcmp(newest, was)));

	(void)snprintf(s->tasks, sizeof(s->tasks), "%s", tasks ? tasks : "");
	return same && is_kernel_file("/proc/loadavg");
}

/* Is it not looked at this time? Those of families are, always: the end of one is told at once. Where thousands sleep,
 * they take turns. */
static bool sleeps_on(const struct sampler *s, const struct sample_proc *p, bool woke)
{
	uint32_t every = woke ? 1 : p->slept >= SLEEPS_LONG ? 16 : p->slept >= SLEEPS ? 4 : 1;

	if (p->kernel && s->count % 64)
		return true;
	if (p->slept)
		every = MAX(every, s->sleepers / (woke ? 4 * SLEEPERS_MOST : SLEEPERS_MOST));
	return !p->family && (s->count + (uint32_t)p->pid) % every;
}

/* Waiting jobs take turns among themselves. They do no work, so the first interval of one that begins starts at the
 * last sample, whether that has read it or not. */
static void sample_queued(struct sampler *s, int proc, struct sample_proc *p, uint64_t now_ns)
{
	bool has_turn = (s->count + (uint32_t)p->pid) % (1 + s->queued / SLEEPERS_MOST) == 0;

	if (has_turn && sample_known(s, proc, p, now_ns) < 0)
		return;
	p->seen = s->count;
	p->read_ns = now_ns;
	p->load_milli = p->cpu_milli = 0;
}

static void sample_again(struct sampler *s, int proc, struct sample_proc *p, bool woke, uint64_t now_ns)
{
	if (p->queued)
		sample_queued(s, proc, p, now_ns);
	else if (sleeps_on(s, p, woke) || sample_known(s, proc, p, now_ns) == 0)
		p->seen = s->count;
}

int sampler_step(struct sampler *s, uint64_t now_ns)
{
	_cleanup_closedir_ DIR *d = opendir("/proc");
	uint64_t interval = s->last_ns ? now_ns - s->last_ns : 0;
	size_t known = s->n_procs;
	struct sample_proc *p;
	struct dirent *ent;
	char loadavg[100];
	bool woke, lists;
	int r = 0;

	if (!d)
		return -errno;
	if (file_read_small("/proc/loadavg", loadavg, sizeof(loadavg)) <= 0)
		loadavg[0] = '\0';
	woke = somebody_woke(s, loadavg);
	s->count++;
	lists = !same_tasks(s, loadavg) || s->count % LISTS_EVERY == 0;
	for (size_t i = 0; !lists && i < known; i++)
		sample_again(s, dirfd(d), &s->procs[i], woke, now_ns);
	while (lists && r == 0 && (ent = readdir(d))) {
		if (!isdigit((unsigned char)ent->d_name[0]))
			continue;
		p = find_among(s, known, atoi(ent->d_name));
		if (!p)
			r = sample_new(s, dirfd(d), atoi(ent->d_name), now_ns);
		else
			sample_again(s, dirfd(d), p, woke, now_ns);
	}
	settle_sample(s, known);
	look_behind(s);
	s->last_ns = now_ns;
	if (s->count % LIMITS_EVERY == 1 || s->limits_old)
		read_limits(s);
	s->limits_old = false;
	sample_paging(s, interval);
	sampler_memory(s);
	return r;
}
