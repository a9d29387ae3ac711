/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The processes of this home that Godwit cares for: registered roots, their descendants, and what was moved by hand.
 * Promise: a process is known by pid and start time, so that a pid that is used again is another process; membership of
 * a family outlives its root and a restart of the daemon. Must not: start a move.
 */
#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>
#include "base/family_mark.h"
#include "base/file.h"
#include "base/log.h"
#include "base/threads.h"
#include "node/core/json.h"
#include "node/core/node.h"
#include "node/core/planner.h"
#include "helpers.h"
#include "processes.h"
#include "sample.h"
#include "shepherd_settings.h"
#include "usage.h"

#define ANCESTORS_MOST 32 /* So many generations may have been forked since the last sample. */
/* A reason that confines a process is shown for so long, unless the balancer checks again. */
#define SEEN_NS (10 * NSEC_PER_SEC)
#define SAVE_EVERY_NS (5 * NSEC_PER_SEC)

struct processes {
	struct tracked *by_pid[1024];
	uint64_t saved_ns; /* families.json was last written then. */
};

struct processes *processes_new(void)
{
	return calloc(1, sizeof(struct processes));
}

static struct tracked **bucket_of(struct node *n, pid_t pid)
{
	return &n->processes->by_pid[(unsigned)pid % ARRAY_SIZE(n->processes->by_pid)];
}

struct tracked *tracked_find(const struct node *n, pid_t pid)
{
	struct tracked *t;

	for (t = n->processes->by_pid[(unsigned)pid % ARRAY_SIZE(n->processes->by_pid)]; t && t->pid != pid;
	     t = t->next)
		;
	return t;
}

void tracked_read_user(struct tracked *t)
{
	uid_t uids[4];
	gid_t gids[4];

	if (proc_read_uids(t->pid, uids, gids) < 0) /* The next sample will find that the process has gone. */
		return;
	t->ruid = uids[0];
	t->suid = uids[2];
}

static struct tracked *tracked_new(struct node *n, pid_t pid, uint64_t start_time, const char *comm)
{
	struct tracked *t = calloc(1, sizeof(*t)), **b = bucket_of(n, pid);

	if (!t)
		return nullptr;
	*t = (struct tracked){.next = *b,
			      .pid = pid,
			      .start_time = start_time,
			      .ruid = (uid_t)-1,
			      .suid = (uid_t)-1,
			      .node = n,

			      .arrived_ns = clock_mono_ns()};
	tracked_read_user(t);
	(void)snprintf(t->comm, sizeof(t->comm), "%.15s", comm);
	n->hooks->process_added(t);
	*b = t;
	return t;
}

/* The record leaves the table before its move and its turn end, so that nothing new can start for it. */
static void tracked_free(struct tracked *t)
{
	struct tracked **p;

	for (p = bucket_of(t->node, t->pid); *p != t; p = &(*p)->next)
		assert(*p);
	*p = t->next;
	t->node->hooks->process_removed(t);
	policy_process_gone(t);
	free(t->say);
	free(t->call_counts.v);
	if (t->shepherd) { /* The shepherd sends HELPER_ENDED by itself. */
		t->shepherd->gone = t->pid;
		t->shepherd->pid = 0;
	}
	free(t);
}

int process_read_named(const struct node *n, pid_t pid, struct proc_stat *ret, struct err *e)
{
	if (pid <= 0 || proc_read_stat(pid, ret) < 0)
		return err_reason(e, REASON_NO_SUCH_PROCESS, -ESRCH, "there is no process %d on this node%s", pid,
				  sampler_hides(n->sampler));
	pid = ret->num_threads > 1 ? thread_process(pid) : pid;
	return pid == ret->pid
		   ? 0
		   : err_reason(e, REASON_NO_SUCH_PROCESS, -ESRCH, "%d is a thread; its process is %d", ret->pid, pid);
}

struct tracked *tracked_get(struct node *n, pid_t pid, struct err *e)
{
	struct tracked *t = tracked_find(n, pid);
	struct proc_stat st;

	if (process_read_named(n, pid, &st, e) < 0)
		return nullptr;
	if (t && t->start_time == st.start_time)
		return t;
	if (t)
		tracked_free(t);
	t = tracked_new(n, pid, st.start_time, st.comm);
	if (!t)
		(void)err_set(e, -ENOMEM, "out of memory");
	return t;
}

void tracked_each(struct node *n, void (*fn)(struct node *n, struct tracked *t, void *arg), void *arg)
{
	struct tracked *t, *next;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(n->processes->by_pid); i++) {
		for (t = n->processes->by_pid[i]; t; t = next) {
			next = t->next;
			fn(n, t, arg);
		}
	}
}

const char *tracked_place(const struct node *n, const struct tracked *t)
{
	return t->host[0] ? t->host : n->name;
}

bool tracked_on_disk(const struct tracked *t)
{
	return !strcmp(t->host, HOST_DISK);
}

bool tracked_has_host(const struct tracked *t)
{
	return t->host[0] && !tracked_on_disk(t);
}

bool pause_is_on(const struct tracked *t)
{
	return !t->host[0] && clock_mono_ns() < t->pause.until_ns;
}

void policy_process_id(const struct node *n, const struct tracked *t, struct policy_id *ret)
{
	*ret = (struct policy_id){.pid = t->pid, .start_time = t->start_time};
}

void policy_process_gone(struct tracked *t)
{
	struct policy_event ev = {.type = POLICY_EV_PROCESS_GONE, .now_ns = clock_mono_ns()};

	policy_process_id(t->node, t, &ev.id);
	(void)policy_event(t->node, &ev, nullptr);
}

int policy_register(struct tracked *t, enum policy_wait wait)
{
	struct policy_event ev = {.type = POLICY_EV_JOB, .now_ns = clock_mono_ns(), .job = t->request};

	ev.job.pid = t->pid;
	ev.job.start_time = t->start_time;
	ev.job.uid = t->ruid;
	ev.job.wait = wait;
	return policy_event(t->node, &ev, nullptr);
}

/* ---- how they want to be treated ----------------------------------------------------------------------------- */

static const char *const treat_words[] = {"auto", "cpu", "io", "alone"};

static_assert(ARRAY_SIZE(treat_words) == TREAT__MAX, "each way has a word");

const char *treat_word(enum process_treat treat)
{
	return treat < TREAT__MAX ? treat_words[treat] : "?";
}

int treat_find(const char *word, enum process_treat *ret)
{
	for (unsigned i = 0; i < TREAT__MAX; i++) {
		if (!strcmp(treat_words[i], word)) {
			*ret = (enum process_treat)i;
			return 0;
		}
	}
	return -ENOENT;
}

bool program_must_stay(const struct node *n, const char *comm)
{
	return words_match_program(&n->settings.programs_stay, comm);
}

enum process_treat tracked_treat(const struct tracked *t)
{
	if (program_must_stay(t->node, t->comm) || (t->protection.options & RUN_SPILL))
		return TREAT_ALONE;
	return t->family || t->treat == TREAT_IO ? t->treat : TREAT_ALONE;
}

/* ---- once a second ------------------------------------------------------------------------------------------ */

static void join_family(struct tracked *t, const struct tracked *above)
{
	t->family = above->family;
	t->automatic = (struct automatic){.is = above->automatic.is};
	if (t->treat == TREAT_AUTO) /* Otherwise the user has set it already. */
		t->treat = above->treat;
	t->patience = above->patience;
	t->protection = above->protection;
	t->node->families_dirty = true;
}

/* A process that `godwit auto` has taken passes its family on only to children that are forked on a host. */
static bool passes_family(const struct tracked *above, const struct tracked *child)
{
	return above->family && (!above->automatic.is || (child && child->host[0]));
}

void family_leave(struct tracked *t)
{
	struct sample_proc *p = sampler_find(t->node->sampler, t->pid);

	if (p)
		p->family = 0;
	t->family = 0;
	t->automatic = (struct automatic){0};
	t->not_before_ns = 0;
	t->node->families_dirty = true;
	policy_process_gone(t);
}

static bool is_root_or_same(uid_t a, uid_t b)
{
	return a == b || !a || !b;
}

/* Anybody can copy a mark, so one that names another user's family makes a family of its own. */
static void join_marked(struct tracked *t, const struct family_mark *m)
{
	const struct tracked *root = tracked_find(t->node, m->root);
	struct tracked ended = {.family = m->root, .treat = m->treat};

	if (m->patience >= PATIENCE_MIN && m->patience <= PATIENCE_MAX)
		ended.patience = m->patience;
	if (root && (root->start_time > t->start_time || !is_root_or_same(root->ruid, t->ruid)))
		ended.family = t->pid;
	join_family(t, root && root->family == ended.family ? root : &ended);
}

uint64_t family_mark_of(const struct tracked *root)
{
	static_assert(TREAT__MAX <= 4 && PATIENCE_MAX < 1 << 20, "they fit into a mark");
	return family_mark_encode((struct family_mark){root->family, root->treat, root->patience});
}

static const struct tracked *find_ancestor(const struct tracked *t)
{
	const struct tracked *above = nullptr;
	struct proc_stat st;
	int depth = 0;

	if (proc_read_stat(t->pid, &st) < 0)
		return nullptr;
	while (!(above && above->family) && st.ppid > 1 && depth++ < ANCESTORS_MOST &&
	       proc_read_stat(st.ppid, &st) == 0) {
		above = tracked_find(t->node, st.pid);
		above = above && above->start_time == st.start_time ? above : nullptr;
	}
	return above;
}

pid_t family_above(const struct tracked *t)
{
	const struct tracked *above = find_ancestor(t);

	return above && above->family != t->pid ? above->family : 0;
}

void family_find(struct tracked *t)
{
	const struct tracked *above = t->family ? nullptr : find_ancestor(t);
	struct family_mark mark;

	if (t->family)
		return;
	if (above && passes_family(above, t) && !sample_is_godwit(t->comm))
		join_family(t, above);
	else if (!sample_is_unmovable(t->comm) && family_mark_read(t->pid, &mark))
		join_marked(t, &mark);
}

struct tracked *family_child(struct tracked *above, pid_t pid)
{
	struct tracked *t = passes_family(above, nullptr) ? tracked_get(above->node, pid, nullptr) : nullptr;

	if (t)
		join_family(t, above);
	return t;
}

/* Lets the process take over its parent's family and treatment, if the parent has a family. Returns true if it did. */
static bool inherit_family(struct node *n, struct sample_proc *p)
{
	struct tracked *above;
	struct sample_proc *parent;
	struct tracked *t;

	if (p->family || p->kernel || p->godwit || p->ppid <= 1)
		return false;
	parent = sampler_find(n->sampler, p->ppid);
	if (!parent || !parent->family)
		return false;
	t = tracked_find(n, p->pid);
	above = tracked_find(n, parent->pid);
	if (above && !passes_family(above, t))
		return false;
	if (!t)
		t = tracked_new(n, p->pid, p->start_time, p->comm);
	if (!t)
		return false;
	if (above) {
		join_family(t, above);
		above->measured.is_parent = true;
	}
	t->family = p->family = parent->family;
	n->families_dirty = true;
	return true;
}

/* Returns true if the process's parent has ended, so that init or a subreaper of another session has it now. */
static bool is_orphan(struct node *n, const struct sample_proc *p)
{
	const struct sample_proc *parent = sampler_find(n->sampler, p->ppid);

	return p->ppid == 1 || (parent && parent->session != p->session);
}

/* A process in a nested pid namespace has the mark of another node on this machine, or cannot move anyway. */
static bool is_nested(pid_t pid)
{
	char ids[200];

	return proc_read_status(pid, "NSpid", ids, sizeof(ids)) >= 0 && strchr(ids + strspn(ids, "\t"), '\t');
}

/* After system("worker &"), the shell in between is gone before any sample. The worker has the family's mark. */
static void adopt_marked(struct node *n, struct sample_proc *p)
{
	struct family_mark mark;
	struct tracked *t;

	if (p->mark_read || p->family || p->kernel)
		return;
	p->mark_read = true;
	if (sample_is_unmovable(p->comm) || !family_mark_read(p->pid, &mark) || is_nested(p->pid))
		return;
	t = tracked_get(n, p->pid, nullptr);
	if (!t || t->family)
		return;
	join_marked(t, &mark);
	p->family = t->family;
}

/* A caller of Register need not take a mark. Its orphans are found as long as they stay in its process group. */
static void adopt_orphan(struct node *n, const struct sample_proc *p)
{
	struct tracked *leader = p->measured || p->godwit || p->pgrp == p->pid ? nullptr : tracked_find(n, p->pgrp);
	struct tracked *t = leader ? tracked_find(n, p->pid) : nullptr;
	struct family_mark mark;

	if (!leader || !leader->family || leader->shares_group || (t && t->family) ||
	    p->start_time < MAX(leader->start_time, leader->registered) || !is_orphan(n, p) ||
	    family_mark_read(p->pid, &mark))
		return;
	(void)family_child(leader, p->pid);
}

void tracked_comm(const struct tracked *t, char ret[static 16])
{
	struct proc_stat st;

	(void)snprintf(ret, 16, "%.15s", proc_read_stat(t->pid, &st) == 0 ? st.comm : t->comm);
}

bool tracked_ended_unseen(const struct tracked *t)
{
	return !t->host[0] && !t->shepherd && !sampler_find(t->node->sampler, t->pid) && kill(t->pid, 0) < 0 &&
	       errno == ESRCH;
}

void tracked_note_confined(struct tracked *t, unsigned reason)
{
	t->seen_confined = reason;
	t->seen_ns = clock_mono_ns();
}

unsigned tracked_confined(const struct tracked *t)
{
	return t->seen_confined && (t->confined || clock_mono_ns() < t->seen_ns + SEEN_NS) ? t->seen_confined : 0;
}

void tracked_other_program(struct tracked *t)
{
	tracked_read_user(t);
	usage_clear(&t->usage);
	memset(t->measured.keys, 0, sizeof(t->measured.keys));
	if (t->confined)
		t->not_before_ns = t->failures = t->confined = 0;
}

/* A new name is taken for a new program, although a process may have renamed itself. Calls at home are not counted. */
static void note_usage(struct node *n, struct tracked *t, const struct sample_proc *p)
{
	struct usage_totals now = {.cpu_us = p->cpu_us + t->away_cpu_us};

	if (t->shepherd) {
		now.calls = t->shepherd->calls;
		now.sent = t->shepherd->bytes_in;
		now.received = t->shepherd->bytes_out;
	}
	usage_add(&t->usage, &now, n->sampler->last_ns);
	if (t->family && t->ruid == 0) /* Root may become another user without executing a program. */
		tracked_read_user(t);
	if (strcmp(t->comm, p->comm) != 0)
		tracked_other_program(t);
}

/* Ends the record of a process that has gone, and refreshes those that are there. */
static void refresh_process(struct node *n, struct tracked *t, void *arg)
{
	struct sample_proc *p = sampler_find(n->sampler, t->pid);
	bool is_in_use = t->family || t->shepherd || t->move || t->moves || t->say || t->treat != TREAT_AUTO;

	/* The record was only made to answer a question. */
	if (!is_in_use && clock_mono_ns() > t->arrived_ns + NSEC_PER_SEC) {
		tracked_free(t);
		return;
	}
	if (p && p->start_time == t->start_time && !proc_has_ended(p->state, p->threads)) {
		p->family = t->family;
		if (t->turn)
			return;
		note_usage(n, t, p);
		tracked_tell_shepherd(t);
		(void)snprintf(t->comm, sizeof(t->comm), "%s", p->comm);
		return;
	}
	/* The shepherd will say in a moment whether the process has ended or was lost. */
	if (t->host[0] && t->shepherd && t->shepherd->fate < HELPER_END_DONE)
		return;
	/* A process that was registered since the sample is not in it yet. */
	if (!p && kill(t->pid, 0) == 0 && t->arrived_ns > n->sampler->last_ns)
		return;
	n->families_dirty |= t->family != 0;
	tracked_free(t);
}

void families_step(struct node *n)
{
	bool changed;
	size_t i;

	for (i = 0; i < n->sampler->n_procs; i++) /* A leader that has just ended is still known here. */
		adopt_orphan(n, &n->sampler->procs[i]);
	tracked_each(n, refresh_process, nullptr);
	/* Pids mostly ascend from parent to child, so that one walk finds nearly all; after a wrap it takes another. */
	do {
		changed = false;
		for (i = 0; i < n->sampler->n_procs; i++)
			changed |= inherit_family(n, &n->sampler->procs[i]);
	} while (changed);
	for (i = 0; i < n->sampler->n_procs; i++)
		adopt_marked(n, &n->sampler->procs[i]);
	families_save(n);
}

/* ---- registration --------------------------------------------------------------------------------------------- */

void families_register(struct tracked *t, enum process_treat treat)
{
	struct sample_proc *p = sampler_find(t->node->sampler, t->pid);
	struct tracked *leader = tracked_find(t->node, getpgid(t->pid));
	char comm[sizeof(t->comm)];

	tracked_comm(t, comm); /* The record may be older than the process's execve of godwit. */
	memcpy(t->comm, comm, sizeof(comm));
	if (leader && leader != t)
		leader->shares_group = true;
	t->registered = clock_boot_ns() / (NSEC_PER_SEC / (uint64_t)t->node->sampler->tick_hz);
	t->family = t->pid;
	t->automatic = (struct automatic){0};
	t->treat = treat;
	if (p && p->start_time == t->start_time)
		p->family = t->pid;
	families_save_soon(t->node);
}

void family_take_leader(struct tracked *root)
{
	struct proc_stat st;
	struct tracked *leader = proc_read_stat(root->pid, &st) == 0 && st.pgrp == st.ppid
				     ? tracked_get(root->node, st.ppid, nullptr)
				     : nullptr;

	if (!leader || leader->ruid != root->ruid)
		return;
	join_family(leader, root);
	leader->registered = root->registered;
	leader->shares_group = false;
}

/* ---- what a restart must not forget ---------------------------------------------------------------------------- */

static void families_path(const struct node *n, char *buf, size_t cap)
{
	(void)snprintf(buf, cap, "%s/families.json", n->cfg.state_dir);
}

/* Start times count from the boot, so they are worthless after another boot. */
static void boot_id(char *buf, size_t cap)
{
	if (file_read_small("/proc/sys/kernel/random/boot_id", buf, cap) < 0)
		buf[0] = '\0';
	buf[strcspn(buf, "\n")] = '\0';
}

static json_t *protection_json(const struct tracked *t)
{
	const uint64_t *outputs = t->protection.outputs;

	return json_pack("{s:i, s:i, s:i, s:[I, I, I, I]}", "checkpoints",
			 t->protection.has_share ? t->protection.percent : -1, "options", t->protection.options,
			 "frozen_until", t->frozen_until, "outputs", (json_int_t)outputs[0], (json_int_t)outputs[1],
			 (json_int_t)outputs[2], (json_int_t)outputs[3]);
}

void protection_set_outputs(struct protection *p, const json_t *list)
{
	for (size_t i = 0; i < ARRAY_SIZE(p->outputs); i++)
		p->outputs[i] = (uint64_t)json_integer_value(json_array_get(list, i));
}

static void protection_load(struct tracked *t, const json_t *v)
{
	json_int_t percent = json_get_int(v, "checkpoints", -1);

	t->protection = (struct protection){percent >= 0, (uint8_t)MIN(MAX(percent, 0), CHECKPOINT_PERCENT_MAX),
					    (uint8_t)json_get_int(v, "options", 0)};
	protection_set_outputs(&t->protection, json_object_get(v, "outputs"));
	t->frozen_until = json_get_int(v, "frozen_until", UNTIL_ROOM) == UNTIL_MOVED ? UNTIL_MOVED : UNTIL_ROOM;
}

static void save_one(struct node *n, struct tracked *t, void *arg)
{
	if (!t->turn && (t->family || t->treat != TREAT_AUTO || tracked_on_disk(t)))
		(void)json_array_append_new(
		    arg, json_pack("{s:i, s:I, s:i, s:s, s:i, s:I, s:b, s:b, s:I, s:i, s:b, s:o}", "pid", t->pid,
				   "start", (json_int_t)t->start_time, "family", t->family, "treat",
				   treat_word(t->treat), "patience", (int)t->patience, "registered",
				   (json_int_t)t->registered, "shares_group", t->shares_group, "auto", t->automatic.is,
				   "memory", (json_int_t)t->request.bytes, "cpus_milli", (int)t->request.cpus_milli,
				   "paused", t->is_paused, "protection", protection_json(t)));
}

void families_save(struct node *n)
{
	char path[300], boot[64];
	_cleanup_free_ char *text = nullptr;
	json_t *list, *doc;

	/* A make -j changes its family all the time; what the last seconds brought is found again by the parents. */
	if (!n->families_dirty || clock_mono_ns() < n->processes->saved_ns + SAVE_EVERY_NS)
		return;
	n->families_dirty = false;
	n->processes->saved_ns = clock_mono_ns();
	list = json_array();
	tracked_each(n, save_one, list);
	boot_id(boot, sizeof(boot));
	doc = json_pack("{s:s, s:o}", "boot", boot, "processes", list);
	text = doc ? json_dumps(doc, JSON_COMPACT) : nullptr;
	json_decref(doc);
	families_path(n, path, sizeof(path));
	if (text && file_write_until_boot(path, text, strlen(text), 0600) < 0)
		log_debug("%s could not be written", path);
}

static void load_one(struct node *n, const json_t *v)
{
	pid_t pid = (pid_t)json_get_int(v, "pid", 0);
	struct proc_stat st;
	struct tracked *t;
	char word[16] = "";

	if (pid <= 1 || proc_read_stat(pid, &st) < 0 || st.start_time != (uint64_t)json_get_int(v, "start", -1))
		return;
	t = tracked_get(n, pid, nullptr);
	if (!t)
		return;
	t->family = (pid_t)json_get_int(v, "family", 0);
	json_get_text(v, "treat", word, sizeof(word));
	if (treat_find(word, &t->treat) < 0)
		t->treat = TREAT_AUTO;
	t->patience = (uint32_t)json_get_int(v, "patience", 0);
	protection_load(t, json_object_get(v, "protection"));
	t->registered = (uint64_t)json_get_int(v, "registered", 0);
	t->shares_group = json_is_true(json_object_get(v, "shares_group"));
	t->automatic.is = json_is_true(json_object_get(v, "auto"));
	t->request.bytes = (uint64_t)json_get_int(v, "memory", 0);
	t->request.cpus_milli = (uint32_t)json_get_int(v, "cpus_milli", 0);
	t->is_paused = json_is_true(json_object_get(v, "paused"));
}

static void register_job(struct node *n, struct tracked *t, void *arg)
{
	if (t->family == t->pid && !t->turn && (t->request.bytes || t->request.cpus_milli || t->is_paused))
		(void)policy_register(t, t->is_paused ? POLICY_WAIT_PAUSED : POLICY_WAIT_OVER);
}

/* The new planner gives its own orders to pause. */
static void report_task(struct node *n, struct tracked *t, void *arg)
{
	t->is_paused = false;
	measure_poll(t, false, clock_mono_ns());
	measure_report(t);
}

void families_tell_planner(struct node *n)
{
	tracked_each(n, register_job, nullptr);
	tracked_each(n, report_task, nullptr);
}

void families_load(struct node *n)
{
	char path[300], boot[64], saved[64] = "";
	_cleanup_free_ char *text = nullptr;
	json_t *doc, *v;
	size_t i;

	families_path(n, path, sizeof(path));
	if (file_read_all(path, 16 << 20, &text, nullptr) < 0)
		return;
	doc = json_loads(text, 0, nullptr);
	boot_id(boot, sizeof(boot));
	json_get_text(doc, "boot", saved, sizeof(saved));
	if (doc && !strcmp(boot, saved)) {
		json_array_foreach(json_object_get(doc, "processes"), i, v) load_one(n, v);
	}
	json_decref(doc);
	families_tell_planner(n);
}

static void free_one(struct node *n, struct tracked *t, void *arg)
{
	tracked_free(t);
}

void families_free(struct node *n)
{
	tracked_each(n, free_one, nullptr);
}

void families_save_soon(struct node *n)
{
	n->families_dirty = true;
	n->processes->saved_ns = 0;
}

void families_save_now(struct node *n)
{
	n->processes->saved_ns = 0;
	families_save(n);
}
