/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See measure.h. Only the launcher may read how many calls a process has made, so those counts come with its answer.
 * The daemon may not listen to the kernel's events of processes, so it finds new children in /proc.
 * Promise: a poll touches no process. Must not: interpret a figure.
 */
#include "measure.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include "base/file.h"
#include "base/hash.h"
#include "base/threads.h"
#include "node/core/launcher.h"
#include "node/core/node.h"
#include "node/core/planner.h"
#include "node/core/random.h"
#include "helpers.h"
#include "processes.h"
#include "sample.h"

constexpr unsigned COUNTS_MAX = 32; /* processes in one LAUNCH_CALLS */
constexpr unsigned THREADS_MAX = 64; /* A poll reads no more; the next sample tells of the rest. */
constexpr unsigned CHILDREN_MAX = 64; /* new ones, likewise */
constexpr unsigned DEPTH_MAX = 8;
constexpr unsigned POLLS_PER_CALL = 4; /* Further polls are a spin, unless the host says that they have cost time. */
constexpr uint64_t EXEC_NS = 10 * NSEC_PER_SEC; /* A caller of Register need not execute anything. */
constexpr uint64_t SMALL_BYTES = 8 << 20; /* Below this size, it does not matter what kind of memory a process has. */

/* ---- keys ------------------------------------------------------------------------------------------------------ */

static uint64_t hash_bytes(uint64_t h, const void *bytes, size_t n)
{
	h = hash_add_bytes(h, bytes, n);
	return h ? h : 1;
}

/* The kind keeps keys apart that are made of the same words. */
static uint64_t key_of(char kind, uid_t uid, const char *text, size_t n)
{
	return hash_bytes(hash_bytes(hash_bytes(HASH_START, &kind, 1), &uid, sizeof(uid)), text, n);
}

void measure_job_keys(uid_t uid, const char *directory, const char *command, uint64_t ret[static POLICY_KEYS])
{
	size_t one = strcspn(command, " "), two = command[one] ? one + 1 + strcspn(command + one + 1, " ") : one;

	memset(ret, 0, POLICY_KEYS * sizeof(*ret));
	if (!*command)
		return;
	ret[0] = hash_bytes(key_of('j', uid, command, strlen(command) + 1), directory, strlen(directory));
	ret[1] = key_of('2', uid, command, two);
	ret[2] = key_of('1', uid, command, one);
}

/* An interpreter's second word names its script, unless that is an option. */
static void read_keys(struct tracked *t, const char *comm)
{
	const struct tracked *root = tracked_find(t->node, t->family);
	uint64_t *keys = t->measured.keys, job[] = {(uint64_t)t->family, root ? root->start_time : 0};
	char line[1024];
	size_t second;
	ssize_t n;

	n = file_read_small(proc_path(t->pid, "cmdline"), line, sizeof(line));
	if (n <= 0)
		return;
	second = strlen(line) + 1;
	keys[0] = key_of('t', t->ruid, line, (size_t)n);
	keys[1] = 0;
	if (second < (size_t)n && line[second] != '-')
		keys[1] = key_of('s', t->ruid, line, second + strlen(line + second));
	keys[2] = hash_bytes(key_of('n', t->ruid, comm, strlen(comm)), job, sizeof(job));
}

/* ---- memory ---------------------------------------------------------------------------------------------------- */

static uint64_t undroppable_bytes(pid_t pid)
{
	_cleanup_free_ char *status = nullptr;
	uint64_t sum = 0, kib;

	if (proc_read_status_text(pid, &status) < 0)
		return 0;
	for (const char *const *field = (const char *const[]){"RssAnon", "RssShmem", "VmSwap", nullptr}; *field;
	     field++)
		sum += sample_parse_field(status, *field, &kib) == 0 ? kib << 10 : 0;
	return sum;
}

/* The daemon may not read smaps. A forked child owns what it has beyond its parent, or the pages that it has touched.
 */
static void measure_size(struct tracked *t, const struct proc_stat *st)
{
	uint64_t page = (uint64_t)t->node->sampler->page_size, rss = (uint64_t)MAX(st->rss_pages, 0) * page;
	struct measured *m = &t->measured;
	bool is_forked = st->flags & PROC_FORKED;

	if (rss != m->rss || is_forked)
		m->own_bytes = m->private_bytes = rss < SMALL_BYTES ? rss : undroppable_bytes(t->pid);
	if (is_forked && rss >= SMALL_BYTES)
		m->own_bytes = MAX(m->own_bytes - MIN(m->own_bytes, undroppable_bytes(st->ppid)),
				   MIN(m->own_bytes, st->minflt * page));
	m->rss = rss;
}

/* Until its host has sent figures, a process is as large as it left, or as the parent that has made it there. */
uint64_t measure_size_away(const struct tracked *t)
{
	const struct tracked *parent;
	struct proc_stat st;

	if (t->shepherd && t->shepherd->rss)
		return t->shepherd->rss + t->shepherd->spilling.absent;
	if (t->homecoming.left_bytes || proc_read_stat(t->pid, &st) < 0)
		return t->homecoming.left_bytes;
	parent = tracked_find(t->node, st.ppid);
	return parent && parent->host[0] && parent->shepherd ? parent->shepherd->rss : 0;
}

/* Memory that is still following guests of other nodes is not free. */
void measure_memory(struct node *n)
{
	struct policy_event ev = {.type = POLICY_EV_MEMORY, .now_ns = clock_mono_ns()};
	uint64_t following = n->sampler->mem_free - helpers_free_memory(n, UINT64_MAX);
	struct sampler now = *n->sampler;

	now.memory_limit = now.memory_kept = 0;
	sampler_memory(&now);
	ev.memory = (struct policy_memory){now.mem_total, now.mem_free - MIN(now.mem_free, following)};
	(void)policy_event(n, &ev, nullptr);
}

/* ---- reports --------------------------------------------------------------------------------------------------- */

static uint32_t flags_of(const struct tracked *t)
{
	const struct sample_proc *p = sampler_find(t->node->sampler, t->pid);
	bool is_stopped = t->host[0] ? t->shepherd && t->shepherd->stopped : p && p->state == 'T';
	bool is_being_released = t->shepherd && t->moves && clock_mono_ns() < t->arrived_ns + NSEC_PER_SEC &&
				 !pause_is_on(t);
	bool is_in_transit = t->move || (t->host[0] ? !t->shepherd : is_being_released);
	bool spills = t->protection.options & RUN_SPILL && t->treat != TREAT_ALONE;
	uint32_t flags = 0;

	flags |= is_stopped ? POLICY_TASK_STOPPED : 0;
	flags |= is_in_transit ? POLICY_TASK_LEAVING : 0;
	flags |= t->is_paused ? POLICY_TASK_PAUSED : 0;
	flags |= spills ? POLICY_TASK_SPILLS : 0;
	flags |= t->measured.is_parent ? POLICY_TASK_PARENT : 0;
	flags |= t->measured.old_comm[0] ? POLICY_TASK_BEFORE_EXEC : 0;
	flags |= t->automatic.is ? POLICY_TASK_ADOPTED : 0;
	flags |= t->automatic.is_unwanted ? POLICY_TASK_UNWANTED : 0;
	flags |= tracked_on_disk(t) ? POLICY_TASK_ON_DISK : 0;
	flags |= tracked_on_disk(t) && t->frozen_until == UNTIL_MOVED ? POLICY_TASK_KEPT_ON_DISK : 0;
	return flags;
}

static struct policy_event task_event(struct tracked *t)
{
	struct policy_event ev = {.type = POLICY_EV_TASK, .now_ns = clock_mono_ns()};
	const struct measured *m = &t->measured;
	struct policy_task *e = &ev.task;

	if (t->confined && ev.now_ns >= t->not_before_ns)
		t->confined = 0;
	*e = (struct policy_task){
	    .pid = t->pid,
	    .start_time = t->start_time,
	    .job = t->family,
	    .flags = flags_of(t),
	    .treat = policy_treat_flag(t->protection.options & RUN_SPILL ? TREAT_ALONE : t->treat),
	    .confined = program_must_stay(t->node, t->comm) ? REASON_PROGRAM : t->confined,
	    .cpu_us = m->home_cpu_us + t->away_cpu_us,
	    .rss = t->host[0] ? measure_size_away(t) : m->private_bytes,
	    .lost_us = m->lost_us,
	    .calls = m->calls,
	    .carried_bytes = m->carried_bytes,
	    .arrival = m->arrival};
	e->treat |= ev.now_ns < t->not_before_ns ? POLICY_PROC_BUSY : 0;
	e->own_bytes = t->host[0] ? e->rss : m->own_bytes;
	if (t->host[0] && (t->move || t->homecoming.is_expected || t->homecoming.is_judged))
		e->deputy_bytes = sample_status_bytes(t->pid, "RssAnon");
	memcpy(e->keys, m->keys, sizeof(e->keys));
	if (tracked_has_host(t))
		(void)snprintf(e->host, sizeof(e->host), "%s", t->host);
	return ev;
}

static bool is_reported(const struct tracked *t)
{
	return !t->measured.has_ended && !t->turn && (t->family || t->host[0] || t->moves);
}

void measure_report(struct tracked *t)
{
	struct policy_event ev;

	if (!is_reported(t))
		return;
	ev = task_event(t);
	(void)policy_event(t->node, &ev, nullptr);
}

void measure_ended(struct tracked *t)
{
	t->measured.has_ended = true;
	policy_process_gone(t);
}

static void check_end(struct node *n, struct tracked *t, void *arg)
{
	bool is_running_job = t->family == t->pid && !t->turn && !t->measured.has_ended && !t->host[0];

	if (is_running_job && kill(t->pid, 0) < 0 && errno == ESRCH)
		measure_ended(t);
}

void measure_ends(struct node *n)
{
	tracked_each(n, check_end, nullptr);
}

void measure_started(struct tracked *t)
{
	struct measured *m = &t->measured;

	memcpy(m->old_comm, t->comm, sizeof(m->old_comm));
	memset(m->keys, 0, sizeof(m->keys));
	m->started_ns = clock_mono_ns();
	m->has_ended = false;
	measure_report(t);
	measure_ask_counts(t); /* The launcher hears that a shepherd may be wanted. */
}

static uint64_t increase(uint64_t before, uint64_t now)
{
	return now - MIN(before, now);
}

void measure_away(struct tracked *t, const struct away_totals *now)
{
	struct away_totals *was = &t->shepherd->totals;
	uint64_t calls = increase(was->calls, now->calls), polls = MIN(increase(was->polls, now->polls), calls);

	t->measured.calls += calls - polls + MIN(polls, POLLS_PER_CALL * (calls - polls));
	t->measured.lost_us += increase(was->cost_us, now->cost_us);
	t->measured.carried_bytes += increase(was->bytes, now->bytes);
	*was = *now;
	measure_report(t);
}

/* ---- processes at home ----------------------------------------------------------------------------------------- */

static void read_cpu_time(struct tracked *t)
{
	struct timespec ts;
	clockid_t clock;

	if (clock_getcpuclockid(t->pid, &clock) == 0 && clock_gettime(clock, &ts) == 0)
		t->measured.home_cpu_us = (uint64_t)ts.tv_sec * 1'000'000 + (uint64_t)ts.tv_nsec / NSEC_PER_USEC;
}

/* Returns false if the process has ended. A forked child may execute a program of its parent's name. */
static bool read_process(struct tracked *t, struct proc_stat *ret)
{
	struct measured *m = &t->measured;

	if (proc_read_stat(t->pid, ret) < 0 || ret->start_time != t->start_time)
		return false;
	read_cpu_time(t);
	if (proc_has_ended(ret->state, ret->num_threads))
		return false;
	if (m->old_comm[0] && (strcmp(m->old_comm, ret->comm) != 0 || clock_mono_ns() > m->started_ns + EXEC_NS))
		m->old_comm[0] = '\0';
	if (strncmp(t->comm, ret->comm, sizeof(t->comm) - 1) != 0) {
		tracked_other_program(t);
		(void)snprintf(t->comm, sizeof(t->comm), "%.15s", ret->comm);
	}
	if (!m->old_comm[0] && (!m->keys[0] || m->is_forked != !!(ret->flags & PROC_FORKED)))
		read_keys(t, t->comm);
	m->is_forked = ret->flags & PROC_FORKED;
	measure_size(t, ret);
	return true;
}

struct children {
	pid_t new[CHILDREN_MAX];
	unsigned n;
};

/* Each thread has its own list of children. Returns the number of threads that want a processor. */
static uint32_t walk_threads(struct tracked *t, const struct proc_stat *of, struct children *ret)
{
	_cleanup_thread_walk_ struct thread_walk threads = {.pid = t->pid};
	bool has_threads = of->num_threads > 1;
	pid_t tid = has_threads ? thread_walk_next(&threads) : t->pid;
	uint32_t runnable = !has_threads && of->state == 'R';

	for (unsigned i = 0; tid && i < THREADS_MAX; i++, tid = has_threads ? thread_walk_next(&threads) : 0) {
		_cleanup_fclose_ FILE *children = proc_open_children(t->pid, tid);
		struct proc_stat st;

		runnable += has_threads && proc_read_thread_stat(t->pid, tid, &st) == 0 && st.state == 'R';
		for (pid_t pid; ret->n < CHILDREN_MAX && (pid = proc_next_child(children));) {
			t->measured.is_parent = true;
			if (!tracked_find(t->node, pid))
				ret->new[ret->n++] = pid;
		}
	}
	return runnable;
}

static void poll_tree(struct tracked *t, bool count_calls, uint64_t round_ns, unsigned depth)
{
	struct children children = {.n = 0};
	struct policy_event ev;
	struct proc_stat st;
	uint32_t runnable;

	if (!is_reported(t) || t->host[0] || t->measured.polled_ns == round_ns)
		return;
	t->measured.polled_ns = round_ns;
	if (!read_process(t, &st)) {
		measure_report(t);
		measure_ended(t);
		return;
	}
	runnable = walk_threads(t, &st, &children);
	ev = task_event(t);
	ev.task.flags |= POLICY_TASK_POLLED;
	ev.task.runnable = runnable;
	(void)policy_event(t->node, &ev, nullptr);
	if (count_calls && runnable)
		measure_ask_counts(t);
	for (unsigned i = 0; i < children.n && depth < DEPTH_MAX; i++) {
		struct tracked *child = family_child(t, children.new[i]);

		if (child)
			poll_tree(child, false, round_ns, depth + 1);
	}
}

void measure_poll(struct tracked *t, bool count_calls, uint64_t round_ns)
{
	poll_tree(t, count_calls, round_ns, 0);
}

/* ---- counts of calls ------------------------------------------------------------------------------------------- */

struct question {
	struct wire_process_id of[COUNTS_MAX];
	uint32_t n;
};

static void ask_launcher(struct node *n, struct question *q)
{
	struct wire_launch_calls m = {.processes = {.items = q->of, .count = q->n}};

	if (q->n)
		launcher_tell(n, NODE_FRAME(n, launch_calls, &m));
	q->n = 0;
}

void measure_ask_counts(struct tracked *t)
{
	ask_launcher(t->node, &(struct question){.of = {{.pid = t->pid}}, .n = 1});
}

void measure_counts_came(struct node *n, struct wire_list processes)
{
	struct wire_process_io one;

	while (wire_process_io_next(&processes, &one)) {
		struct tracked *t = tracked_find(n, (pid_t)one.pid);
		struct policy_event ev;

		if (!t || !is_reported(t) || t->measured.old_comm[0])
			continue;
		if (!t->host[0])
			read_cpu_time(t);
		ev = task_event(t);
		ev.task.flags |= POLICY_TASK_COUNTED | (one.shares ? POLICY_TASK_SHARES : 0);
		ev.task.io = (struct policy_io){.reads = one.reads,
						.writes = one.writes,
						.read_bytes = one.read_bytes,
						.written_bytes = one.written_bytes,
						.reads_others = one.others & 1,
						.writes_others = one.others & 2,
						.reads_files = one.others & 4,
						.writes_files = one.others & 8};
		(void)policy_event(n, &ev, nullptr);
	}
}

/* ---- once a second --------------------------------------------------------------------------------------------- */

static void report_sample(struct node *n, struct tracked *t, void *question)
{
	const struct sample_proc *p = sampler_find(n->sampler, t->pid);
	bool has_run = p && (!p->slept || !t->measured.keys[0]);
	struct question *q = question;
	struct policy_event ev;
	struct proc_stat st;

	if (!is_reported(t) || (!t->host[0] && has_run && !read_process(t, &st)))
		return;
	if (t->host[0] && !t->measured.keys[0])
		read_keys(t, t->comm);
	ev = task_event(t);
	if (p && p->measured) {
		ev.task.flags |= POLICY_TASK_SAMPLED;
		ev.task.demand_milli = p->load_milli;
		ev.task.cpu_milli = t->host[0] && t->shepherd ? t->shepherd->cpu_milli : p->cpu_milli;
	}
	(void)policy_event(n, &ev, nullptr);
	if (t->family && !t->host[0] && ev.task.demand_milli >= policy_params(n->policy)->idle_percent * 10)
		q->of[q->n++] = (struct wire_process_id){.pid = t->pid};
	if (q->n == COUNTS_MAX)
		ask_launcher(n, q);
}

void measure_second(struct node *n)
{
	struct question q = {.n = 0};

	tracked_each(n, report_sample, &q);
	ask_launcher(n, &q);
}

uint64_t measure_size_now(const struct tracked *t)
{
	if (t->host[0])
		return t->shepherd ? t->shepherd->rss : 0;
	/* The last sample will not do: a program may have grown since, and the target must know. */
	return sample_status_bytes(t->pid, "VmRSS") + sample_status_bytes(t->pid, "VmSwap");
}

static uint32_t own_speed(const struct node *n)
{
	if (n->settings.node_speed)
		return n->settings.node_speed;
	return n->speed ? n->speed : POLICY_SPEED_STANDARD;
}

void measure_config(const struct node *n, struct policy_config *c)
{
	*c = (struct policy_config){.port = n->port,
				    .incarnation = n->incarnation,
				    .seed = random_id(),
				    .cpus_milli = n->sampler->capacity_milli ? n->sampler->capacity_milli : 1000,
				    .logical_milli = n->sampler->cpus_milli,
				    .speed = own_speed(n),
				    .mem_total = n->sampler->mem_total,
				    .mem_free = n->sampler->mem_free};
	c->params = n->settings.policy;
	(void)snprintf(c->name, sizeof(c->name), "%s", n->name);
	(void)snprintf(c->address, sizeof(c->address), "%s", n->address);
	(void)snprintf(c->version, sizeof(c->version), "%s", GODWIT_VERSION);
}

void policy_reconfigure(struct node *n)
{
	struct policy_event ev = {.type = POLICY_EV_CONFIG, .now_ns = clock_mono_ns()};

	measure_config(n, &ev.config);
	(void)policy_event(n, &ev, nullptr);
}
