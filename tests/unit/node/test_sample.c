/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sampling: the parsers of /proc text, and one real sample of this machine. */
#include <errno.h>
#include <ftw.h>
#include <grp.h>
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>
#include <cmocka.h>
#include "base/clock.h"
#include "base/file.h"
#include "node/process/sample.h"

static void schedstat_is_parsed(void **state)
{
	uint64_t run = 7, wait = 7;

	assert_int_equal(sample_parse_schedstat("123456789 42 17\n", &run, &wait), 0);
	assert_int_equal(run, 123456789);
	assert_int_equal(wait, 42);
	assert_int_equal(sample_parse_schedstat("0 0 0\n", &run, &wait), 0);
	assert_int_equal(run, 0);
	assert_int_equal(sample_parse_schedstat("18446744073709551615 1 1", &run, &wait), 0);
	assert_true(run == UINT64_MAX);
}

static void bad_schedstat_changes_nothing(void **state)
{
	static const char *const bad[] = {
	    "", "\n", "x", "1", "1 ", "1 x", "-1 2 3", "1 -2 3", "99999999999999999999999 1 1", "1  2 3", "1 2x"};
	uint64_t run = 7, wait = 8;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(bad); i++)
		assert_int_equal(sample_parse_schedstat(bad[i], &run, &wait), -EINVAL);
	assert_int_equal(run, 7);
	assert_int_equal(wait, 8);
}

static void meminfo_is_in_bytes(void **state)
{
	uint64_t total = 0, avail = 0;

	assert_int_equal(
	    sample_parse_meminfo("MemTotal:       1024 kB\nMemFree:  1 kB\nMemAvailable:    512 kB\n", &total, &avail),
	    0);
	assert_int_equal(total, 1024 * 1024);
	assert_int_equal(avail, 512 * 1024);
	assert_int_equal(sample_parse_meminfo("MemTotal: 1 kB\n", &total, &avail), -EINVAL);
	assert_int_equal(
	    sample_parse_meminfo("MemTotal: 99999999999999999999 kB\nMemAvailable: 1 kB\n", &total, &avail), -EINVAL);
	assert_int_equal(total, 1024 * 1024);
}

static void cpu_quota_is_in_thousandths(void **state)
{
	uint32_t milli = 0;

	assert_int_equal(sample_parse_cpu_max("max 100000\n", &milli), 0);
	assert_true(milli == UINT32_MAX);
	assert_int_equal(sample_parse_cpu_max("150000 100000\n", &milli), 0);
	assert_int_equal(milli, 1500);
	assert_int_equal(sample_parse_cpu_max("1 1000000\n", &milli), 0);
	assert_int_equal(milli, 1); /* never nothing at all */
	assert_int_equal(sample_parse_cpu_max("0 100000\n", &milli), -EINVAL);
	assert_int_equal(sample_parse_cpu_max("5\n", &milli), -EINVAL);
	assert_int_equal(sample_parse_cpu_max("", &milli), -EINVAL);
}

static void processors_of_a_list_are_counted(void **state)
{
	assert_int_equal(sample_parse_cpus("0\n"), 1);
	assert_int_equal(sample_parse_cpus("0-2,5,8-9\n"), 6);
	assert_int_equal(sample_parse_cpus("\n"), 0);
	assert_int_equal(sample_parse_cpus("none"), 0);
	assert_int_equal(sample_parse_cpus("7-3,"), 0);
}

static void fields_are_found_by_whole_name(void **state)
{
	uint64_t v = 0;

	assert_int_equal(sample_parse_field("file_dirty 1\nfile 2\n", "file", &v), 0);
	assert_int_equal(v, 2);
	assert_int_equal(sample_parse_field("file_dirty 1\n", "file", &v), -ENOENT);
	assert_int_equal(sample_parse_field("file x\n", "file", &v), -EINVAL);
}

/* A second of work in this process is one task's worth of load between two samples. */
static void a_busy_process_is_load(void **state)
{
	struct sampler s;
	struct sample_proc *p;
	uint64_t until;

	sampler_init(&s);
	assert_int_equal(sampler_step(&s, clock_mono_ns()), 0);
	until = clock_mono_ns() + 200 * NSEC_PER_MSEC;
	while (clock_mono_ns() < until)
		;
	assert_int_equal(sampler_step(&s, clock_mono_ns()), 0);
	p = sampler_find(&s, getpid());
	assert_non_null(p);
	assert_int_equal(p->ppid, getppid());
	assert_false(p->kernel);
	assert_true(p->load_milli >= p->cpu_milli);
	assert_in_range(p->load_milli, 500, 1500); /* it ran or waited all the time */
	assert_true(s.load_milli >= p->load_milli);
	assert_in_range(s.cpus_milli, 1, 1000000);
	assert_in_range(s.capacity_milli, s.cpus_milli / 4, s.cpus_milli);
	assert_in_range(s.threads, s.cpus_milli / 1000, s.cpus_milli / 1000 + 1);
	assert_true(s.mem_total > 0 && s.mem_free <= s.mem_total);
	assert_null(sampler_find(&s, 0));
	sampler_release(&s);
}

static void one_that_has_ended_is_no_load(void **state)
{
	struct sampler s;
	siginfo_t info;
	int go[2];
	pid_t pid;
	char c;

	assert_int_equal(pipe(go), 0);
	pid = fork();
	assert_true(pid >= 0);
	if (pid == 0) {
		(void)close(go[1]);
		(void)!read(go[0], &c, 1);
		for (uint64_t until = clock_mono_ns() + 50 * NSEC_PER_MSEC; clock_mono_ns() < until;)
			;
		_exit(0);
	}
	sampler_init(&s);
	assert_int_equal(sampler_step(&s, clock_mono_ns()), 0);
	assert_int_equal(close(go[0]) | close(go[1]), 0);
	assert_int_equal(waitid(P_PID, (id_t)pid, &info, WEXITED | WNOWAIT), 0);
	assert_int_equal(sampler_step(&s, clock_mono_ns()), 0);
	assert_int_equal(waitpid(pid, nullptr, 0), pid);
	assert_int_equal(sampler_find(&s, pid)->load_milli, 0);
	sampler_release(&s);
}

static void compute_until_sample(struct sampler *s)
{
	for (uint64_t until = clock_mono_ns() + 50 * NSEC_PER_MSEC; clock_mono_ns() < until;)
		;
	assert_int_equal(sampler_step(s, clock_mono_ns()), 0);
}

/* One that lives on after all is not overlooked for ever. */
static void a_dying_one_is_no_load_for_one_sample(void **state)
{
	struct sampler s;

	sampler_init(&s);
	assert_int_equal(sampler_step(&s, clock_mono_ns()), 0);
	sampler_find(&s, getpid())->dying = true;
	compute_until_sample(&s);
	assert_int_equal(sampler_find(&s, getpid())->load_milli, 0);
	compute_until_sample(&s);
	assert_true(sampler_find(&s, getpid())->load_milli > 0);
	sampler_release(&s);
}

static void *compute(void *arg)
{
	for (volatile bool ever = true; ever;)
		;
	return arg;
}

static void *compute_a_while(void *arg)
{
	for (uint64_t until = clock_cpu_ns() + 200 * NSEC_PER_MSEC; clock_cpu_ns() < until;)
		;
	return arg;
}

/* Else the next thread would seem to do all that work at once. */
static void threads_that_have_ended_still_count(void **state)
{
	uint64_t deadline = clock_mono_ns() + 20 * NSEC_PER_SEC;
	struct sampler s;
	pthread_t thread;

	sampler_init(&s);
	assert_int_equal(sampler_step(&s, clock_mono_ns()), 0);
	assert_true(pthread_create(&thread, nullptr, compute_a_while, nullptr) == 0 &&
		    pthread_join(thread, nullptr) == 0);
	do
		assert_int_equal(sampler_step(&s, clock_mono_ns()), 0);
	while (sampler_find(&s, getpid())->threads && clock_mono_ns() < deadline);
	assert_true(sampler_find(&s, getpid())->cpu_us > clock_cpu_ns() / NSEC_PER_USEC + 100000);
	sampler_release(&s);
}

/* The first thread sleeps, as it does beside a pool. Four others share one CPU. */
static void threads_that_wait_are_load(void **state)
{
	uint64_t deadline = clock_mono_ns() + 20 * NSEC_PER_SEC, until;
	const char *preload = getenv("LD_PRELOAD");
	uint32_t load = 0;
	struct sampler s;
	pid_t pid;

	if (preload && strstr(preload, "vgpreload")) {
		print_message("under valgrind only one thread at a time is ready to run\n");
		skip();
	}
	pid = fork();
	assert_true(pid >= 0);
	if (pid == 0) {
		pthread_t thread;
		cpu_set_t one = {0};

		CPU_SET(sched_getcpu(), &one);
		(void)sched_setaffinity(0, sizeof(one), &one);
		for (int i = 0; i < 4; i++)
			(void)pthread_create(&thread, nullptr, compute, nullptr);
		_exit(pause());
	}
	sampler_init(&s);
	while ((load < 3500 || load > 4500) && clock_mono_ns() < deadline) {
		for (until = clock_mono_ns() + 300 * NSEC_PER_MSEC; clock_mono_ns() < until;)
			;
		load = sampler_step(&s, clock_mono_ns()) == 0 ? sampler_find(&s, pid)->load_milli : 0;
	}
	assert_int_equal(kill(pid, SIGKILL), 0);
	assert_int_equal(waitpid(pid, nullptr, 0), pid);
	sampler_release(&s);
	assert_in_range(load, 3500, 4500);
}

/* Of many that sleep few are looked at, and one that wakes up is noticed. */
static void who_sleeps_is_left_alone(void **state)
{
	enum { SLEEPERS = 200, SAMPLES = 100 };
	pid_t pids[SLEEPERS];
	struct sampler s;
	uint64_t now = clock_mono_ns(), until;
	unsigned looked = 0, i, k;
	bool woke = false;
	int fds[2];

	assert_int_equal(pipe(fds), 0);
	for (i = 0; i < SLEEPERS; i++) {
		pids[i] = fork();
		if (pids[i] == 0) {
			(void)!read(fds[0], &i, 1); /* one of them gets something */
			while (true)
				;
		}
	}
	sampler_init(&s);
	for (k = 0; k < SAMPLES; k++) {
		s.load_milli = 1000000; /* whatever else this machine does */
		assert_int_equal(sampler_step(&s, now += NSEC_PER_SEC), 0);
		for (i = 0; i < SLEEPERS && k >= SAMPLES / 2; i++)
			looked += sampler_find(&s, pids[i])->read_ns == now;
	}
	assert_true(looked < SLEEPERS * SAMPLES / 2 / 4 + SLEEPERS);
	assert_int_equal(write(fds[1], "", 1), 1);
	until = clock_mono_ns() + 200 * NSEC_PER_MSEC;
	while (clock_mono_ns() < until)
		;
	for (k = 0; k < 17 && !woke; k++) {
		assert_int_equal(sampler_step(&s, now += NSEC_PER_SEC), 0);
		for (i = 0; i < SLEEPERS; i++)
			woke |= sampler_find(&s, pids[i])->load_milli > 0;
	}
	assert_true(woke);
	for (i = 0; i < SLEEPERS; i++) {
		assert_int_equal(kill(pids[i], SIGKILL), 0);
		assert_int_equal(waitpid(pids[i], nullptr, 0), pids[i]);
	}
	sampler_release(&s);
	(void)close(fds[0]);
	(void)close(fds[1]);
}

static void load_of_the_machine_is_in_thousandths(void **state)
{
	uint32_t milli = 7;

	assert_int_equal(sample_parse_loadavg("12.34 5.00 0.01 3/456 789\n", &milli), 0);
	assert_int_equal(milli, 12340);
	assert_int_equal(sample_parse_loadavg("x", &milli), -EINVAL);
	assert_int_equal(sample_parse_loadavg("9999999.00 1 1", &milli), -EINVAL);
	assert_int_equal(milli, 12340);
	assert_int_equal(sample_parse_running("12.34 5.00 0.01 3/456 789\n", &milli), 0);
	assert_int_equal(milli, 3);
	assert_int_equal(sample_parse_running("12.34", &milli), -EINVAL);
}

/* Where /proc shows a user only his own processes, the machine's load counts. */
static void hidden_processes_are_noticed(void **state)
{
	struct sampler s;
	int status;
	pid_t pid = fork();

	assert_true(pid >= 0);
	if (pid == 0) {
		sampler_init(&s);
		if (unshare(CLONE_NEWNS) < 0 || mount("", "/", "", MS_REC | MS_PRIVATE, nullptr) < 0 ||
		    mount("proc", "/proc", "proc", 0, "hidepid=2") < 0)
			_exit(77);
		if (sampler_step(&s, clock_mono_ns()) < 0 || s.hidden)
			_exit(1);
		if (setgroups(0, nullptr) < 0 || setresgid(65534, 65534, 65534) < 0 ||
		    setresuid(65534, 65534, 65534) < 0)
			_exit(77);
		_exit(sampler_step(&s, clock_mono_ns()) < 0 || !s.hidden);
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFEXITED(status));
	if (WEXITSTATUS(status) == 77) {
		print_message("only root may mount /proc\n");
		skip();
	}
	assert_int_equal(WEXITSTATUS(status), 0);
}

/* Below the group whose limit binds, they are counted there. */
static void memory_of_guests_counts_once(void **state)
{
	struct sampler s = {.memory_dir = "/sys/fs/cgroup/system.slice"};

	sampler_guests(&s, "/sys/fs/cgroup/system.slice/godwit-guests-x", 100);
	assert_int_equal(s.beside, 0);
	sampler_guests(&s, "/sys/fs/cgroup/system.slice2/godwit-guests-x", 100);
	assert_int_equal(s.beside, 100);
	s.memory_dir[0] = '\0';
	sampler_guests(&s, "/sys/fs/cgroup/godwit-guests-x", 100);
	assert_int_equal(s.beside, 100);
}

static void an_agents_cache_is_free(void **state)
{
	struct sample_proc procs[] = {{.comm = "python3", .rss = 20 << 20},
				      {.comm = "godwit-agent", .rss = 4ULL << 30}};
	struct sampler s = {.cgroup_memory = UINT64_MAX, .memory_limit = 100 << 20, .procs = procs, .n_procs = 2};

	sampler_memory(&s);
	assert_in_range(s.mem_free, 40 << 20, 80 << 20);
}

static void pressure_is_its_total(void **state)
{
	static const char *const bad[] = {"", "full avg10=0.00 avg60=0.00 avg300=0.00 total=7\n", "some avg10=0.00\n",
					  "some avg10=0.00 avg60=0.00 avg300=0.00 total=\n", "some total=-1\n"};
	uint64_t us = 5;

	for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
		assert_int_equal(sample_parse_pressure(bad[i], &us), -EINVAL);
		assert_int_equal(us, 5);
	}
	assert_int_equal(sample_parse_pressure("some avg10=0.00 avg60=0.10 avg300=0.00 total=1114964\n"
					       "full avg10=0.00 avg60=0.00 avg300=0.00 total=119225\n",
					       &us),
			 0);
	assert_int_equal(us, 1114964);
}

static void limits_of_the_command_line_hold(void **state)
{
	struct sampler s;

	sampler_init(&s);
	sampler_limits(&s, 100, 64 << 20, 0, 0);
	assert_int_equal(sampler_step(&s, clock_mono_ns()), 0);
	assert_in_range(s.cpus_milli, 1, 100);
	assert_int_equal(s.threads, 1);
	assert_int_equal(s.capacity_milli, s.cpus_milli);
	assert_true(s.mem_total <= 64 << 20);
	assert_true(s.mem_free <= s.mem_total);
	sampler_release(&s);
}

static int make_directory(void **state)
{
	static char dir[32];

	strcpy(dir, "/tmp/godwit-sample-XXXXXX");
	*state = mkdtemp(dir);
	return *state ? 0 : -1;
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *at)
{
	return remove(path);
}

static int remove_directory(void **state)
{
	return nftw(*state, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

static void put_file(const char *dir, const char *folder, const char *name, const char *text)
{
	char path[256];

	(void)snprintf(path, sizeof(path), "%s/%s", dir, folder);
	assert_int_equal(file_mkdir_p(path, 0700), 0);
	(void)snprintf(path, sizeof(path), "%s/%s/%s", dir, folder, name);
	assert_int_equal(file_write_until_boot(path, text, strlen(text), 0600), 0);
}

static unsigned cores_of(const char *dir, unsigned mask)
{
	cpu_set_t allowed = {};

	for (unsigned cpu = 0; mask >> cpu; cpu++)
		if (mask >> cpu & 1)
			CPU_SET(cpu, &allowed);
	return sample_count_cores(dir, &allowed);
}

static void hardware_threads_share_a_core(void **state)
{
	static const char *const siblings[] = {"0,2\n", "1,3\n", "0,2\n", "1,3\n", "4-5\n", "4-5\n", "6\n"};
	char folder[32];

	for (unsigned cpu = 0; cpu < ARRAY_SIZE(siblings); cpu++) {
		(void)snprintf(folder, sizeof(folder), "cpu%u/topology", cpu);
		put_file(*state, folder, "core_cpus_list", siblings[cpu]);
	}
	assert_int_equal(cores_of(*state, 0b1111111), 4);
	assert_int_equal(cores_of(*state, 0b0101), 1);
	assert_int_equal(cores_of(*state, 0b1100), 2); /* Their siblings are not allowed. */
	assert_int_equal(cores_of(*state, 0b110000000), 2); /* Nothing is known of these. */
	assert_int_equal(sample_capacity(16000, 8), 10000);
	assert_int_equal(sample_capacity(12000, 8), 9000);
	assert_int_equal(sample_capacity(8000, 8), 8000);
	assert_int_equal(sample_capacity(250, 8), 250);
}

static void cached_names_of_a_group_are_free(void **state)
{
	put_file(
	    *state, ".", "memory.stat",
	    "anon 400\ninactive_file 100\nactive_file 20\nslab_reclaimable 300\nslab_unreclaimable 50\nslab 350\n");
	assert_int_equal(sample_without_cache(*state, false, 1000), 580);
	assert_int_equal(sample_without_cache(*state, false, 400), 0);
}

static void version_1_counts_what_must_be_cache(void **state)
{
	static const char meminfo[] =
	    "SReclaimable: 500 kB\nSUnreclaim: 60 kB\nKernelStack: 10 kB\nPageTables: 30 kB\n";
	const uint64_t used = 1ULL << 60;

	assert_int_equal(sample_kernel_cache(meminfo, 300 << 10), 200 << 10);
	assert_int_equal(sample_kernel_cache(meminfo, 90 << 10), 0);
	assert_int_equal(sample_kernel_cache(meminfo, 900 << 10), 500 << 10); /* The rest may be in pipes. */
	assert_int_equal(sample_kernel_cache("SReclaimable: 500 kB\n", 300 << 10), 0);
	put_file(*state, ".", "memory.stat", "total_inactive_file 100\ntotal_active_file 20\n");
	assert_int_equal(sample_without_cache(*state, true, used), used - 120);
	put_file(*state, ".", "memory.kmem.usage_in_bytes", "1125899906842624\n");
	assert_true(sample_without_cache(*state, true, used) < used - 120); /* Every machine has cached some names. */
}

static void the_cache_of_zfs_is_free_above_its_minimum(void **state)
{
	assert_int_equal(sample_parse_arc("9 1 0x01 147 39984 5 6\nname    type data\nc       4    9000000000\n"
					  "c_min   4    1000000000\ndata_size 4  7\nsize    4    8000000000\n"),
			 7000000000);
	assert_int_equal(sample_parse_arc("name type data\nc_min 4 1000\nsize 4 900\n"), 0);
	assert_int_equal(sample_parse_arc("name type data\nsize 4 900\n"), 0);
	assert_int_equal(sample_parse_arc("name type data\nc_min 4 1\nsize 4\n"), 0);
	assert_int_equal(sample_parse_arc(""), 0);
}

/* Stops so many waiting jobs at once. Returns how many of the stops the next sample sees; `samples` see all. */
static unsigned stops_seen_at_once(unsigned jobs, unsigned samples)
{
	_cleanup_free_ pid_t *pids = calloc(jobs, sizeof(*pids));
	unsigned first = 0, stopped = 0, stale = 0;
	uint64_t now = clock_mono_ns();
	struct sampler s;
	int ends[2];

	assert_non_null(pids);
	assert_int_equal(pipe(ends), 0);
	for (unsigned i = 0; i < jobs; i++) {
		pids[i] = fork();
		assert_true(pids[i] >= 0);
		if (pids[i] == 0)
			_exit(close(ends[1]) < 0 || read(ends[0], &i, 1) < 0);
	}
	sampler_init(&s);
	assert_int_equal(sampler_step(&s, now), 0);
	for (unsigned i = 0; i < jobs; i++) {
		struct sample_proc *p = sampler_find(&s, pids[i]);

		p->family = p->pid;
		p->queued = true;
		p->slept = p->load_milli = 1000;
	}
	assert_int_equal(sampler_step(&s, now += NSEC_PER_SEC), 0);
	for (unsigned i = 0; i < jobs; i++)
		assert_true(kill(pids[i], SIGSTOP) == 0 && waitpid(pids[i], nullptr, WUNTRACED) == pids[i]);
	for (unsigned k = 0; k < samples; k++) {
		assert_int_equal(sampler_step(&s, now += NSEC_PER_SEC), 0);
		stopped = 0;
		for (unsigned i = 0; i < jobs; i++) {
			const struct sample_proc *p = sampler_find(&s, pids[i]);

			stopped += p->state == 'T';
			stale += p->load_milli || p->read_ns != now;
		}
		first = k ? first : stopped;
	}
	for (unsigned i = 0; i < jobs; i++)
		assert_true(kill(pids[i], SIGKILL) == 0 && waitpid(pids[i], nullptr, 0) == pids[i]);
	sampler_release(&s);
	assert_int_equal(close(ends[0]) | close(ends[1]), 0);
	assert_int_equal(stopped, jobs);
	assert_int_equal(stale, 0);
	return first;
}

static void many_waiting_jobs_take_turns(void **state)
{
	assert_int_equal(stops_seen_at_once(5, 1), 5);
	assert_in_range(stops_seen_at_once(300, 3), 1, 200);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(schedstat_is_parsed),
	    cmocka_unit_test(who_sleeps_is_left_alone),
	    cmocka_unit_test(load_of_the_machine_is_in_thousandths),
	    cmocka_unit_test(hidden_processes_are_noticed),
	    cmocka_unit_test(memory_of_guests_counts_once),
	    cmocka_unit_test(an_agents_cache_is_free),
	    cmocka_unit_test(bad_schedstat_changes_nothing),
	    cmocka_unit_test(meminfo_is_in_bytes),
	    cmocka_unit_test(cpu_quota_is_in_thousandths),
	    cmocka_unit_test(processors_of_a_list_are_counted),
	    cmocka_unit_test(fields_are_found_by_whole_name),
	    cmocka_unit_test(a_busy_process_is_load),
	    cmocka_unit_test(one_that_has_ended_is_no_load),
	    cmocka_unit_test(a_dying_one_is_no_load_for_one_sample),
	    cmocka_unit_test(threads_that_have_ended_still_count),
	    cmocka_unit_test(threads_that_wait_are_load),
	    cmocka_unit_test(pressure_is_its_total),
	    cmocka_unit_test_setup_teardown(hardware_threads_share_a_core, make_directory, remove_directory),
	    cmocka_unit_test_setup_teardown(cached_names_of_a_group_are_free, make_directory, remove_directory),
	    cmocka_unit_test_setup_teardown(version_1_counts_what_must_be_cache, make_directory, remove_directory),
	    cmocka_unit_test(the_cache_of_zfs_is_free_above_its_minimum),
	    cmocka_unit_test(many_waiting_jobs_take_turns),
	    cmocka_unit_test(limits_of_the_command_line_hold),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
