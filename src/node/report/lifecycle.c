/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the daemon notes of its own node's processes; see lifecycle.h.
 *
 * The end of a process is told by a pidfd. How it ended, nobody but its parent and its tracer may ask, until Linux 6.15
 * says it to who has a pidfd, once the parent has heard it. So an end is noted when that has happened, or a second
 * later.
 */
#include "lifecycle.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>
#include "base/file.h"
#include "base/log.h"
#include "node/core/config.h"
#include "node/process/helpers.h"
#include "hook.h"
#include "node/core/json.h"
#include "node/core/node.h"
#include "node/process/processes.h"
#include "node/process/tty_notice.h"
#include "node/core/users.h"
#include "node/process/sample.h"
#include "accounts.h"

#define DAY_US (24 * 3600 * 1000000ULL)
#define STEP_US 1000000 /* less may be a delay between two readings of clocks */
#define WRITES_LOST "writes_lost"
#define COMMAND_MAX 256
#define PARENT_NS NSEC_PER_SEC /* for it to ask how the process ended, and for the shepherd to tell */
#define KILL_NS (200 * NSEC_PER_MSEC) /* until a process that has been sent SIGKILL shows that */
#define SHEPHERD_WORDS "the process that looks after it here was ended"

/* pidfd(2), PIDFD_GET_INFO: its first version, which has what we need. */
struct exit_info {
	uint64_t mask, cgroup;
	uint32_t ids[11];
	int32_t status;
};
#define EXIT_INFO_GET _IOWR(0xff, 11, struct exit_info)
#define EXIT_INFO_STATUS 8U

/* A process whose end is to be told. */
struct life {
	struct life *next;
	struct node *node;
	pid_t pid;
	uint64_t start;
	uid_t uid;
	pid_t family; /* pid of its root; 0: none */
	char *user, *command;
	bool called; /* its user has said how the command is called; else it is read again for each event */
	uint64_t begun_us; /* since when it is known */
	uint64_t boot_us; /* by the clock that begun_us is of */
	char place[NODE_NAME_MAX + 1]; /* node's name */
	char host[NODE_NAME_MAX + 1]; /* the last one that was not home; "": none yet */
	unsigned moves;
	uint64_t home_us, away_us; /* its CPU time at home and on hosts that has been added to `used` */
	json_t *used; /* microseconds of CPU time by node */
	int fd;
	struct loop_watch *watch;
	uint64_t ended_us, ended_ns; /* by the clocks of the day and of the loop; 0: it lives */
	uint64_t noted_us; /* its last event */
	unsigned refused; /* the reason that was noted last since it has moved, and where it was to go */
	char refused_to[NODE_NAME_MAX + 1];
	bool told; /* its shepherd has seen its end */
	uint64_t bereft_ns; /* when its shepherd died, while it is not known whether it has outlived that; else 0 */
	struct say_address terminal; /* then */
	json_t *stays; /* the refusal of the move that this has cut short, which is true if it lives on; or nullptr */
};

struct follower {
	struct follower *next;
	struct node *node;
	struct request *req;
	pid_t pid;
};

struct lives {
	struct history *history;
	struct life *all;
	struct follower *followers;
	struct hooks *hooks;
	int trouble; /* that was in the log */
};

static uint64_t now_us(void)
{
	return clock_real_ns() / NSEC_PER_USEC;
}

/* A pidfd wakes us while the parent removes the process from /proc. If we take its processor, a lookup there spins
 * until our time slice ends (shrink_dcache_parent() in fs/dcache.c), and the parent's wait(2) returns that much later.
 */
static bool read_stat(pid_t pid, uint64_t start, struct proc_stat *ret)
{
	if (kill(pid, 0) < 0 && errno == ESRCH)
		return false;
	return proc_read_stat(pid, ret) == 0 && ret->start_time == start;
}

static bool is_running(pid_t pid, uint64_t start)
{
	struct proc_stat st;

	return read_stat(pid, start, &st) && !proc_has_ended(st.state, st.num_threads);
}

static struct life *find_life(const struct node *n, pid_t pid)
{
	struct life *l;

	for (l = n->lives ? n->lives->all : nullptr; l && l->pid != pid; l = l->next)
		;
	return l;
}

static void life_free(struct life *l)
{
	struct life **p;

	for (p = &l->node->lives->all; *p != l; p = &(*p)->next)
		;
	*p = l->next;
	loop_remove(l->watch);
	if (l->fd >= 0)
		(void)close(l->fd);
	json_decref(l->used);
	json_decref(l->stays);
	free(l->user);
	free(l->command);
	free(l);
}

/* ---- events --------------------------------------------------------------------------------------------------- */

void lifecycle_add_short(json_t *event)
{
	char reason[32];

	json_get_text(event, "reason", reason, sizeof(reason));
	(void)json_object_set_new(event, "short", json_string(reason_why_there(reason_find(reason))));
	accounts_explain(event);
}

static void tell_followers(struct node *n, uid_t uid, pid_t pid, json_t *event)
{
	struct lives *v = n->lives;
	int trouble;

	if (history_add(v->history, event, now_us()) < 0)
		log_some(LOG_WARN_, "an event of process %d is missing in the history", pid);
	trouble = history_trouble(v->history);
	if (trouble && trouble != v->trouble)
		log_warn("the history in %s cannot be written: %s", n->cfg.state_dir, strerror(-trouble));
	v->trouble = trouble;
	lifecycle_add_short(event);
	for (struct follower *f = v->followers; f; f = f->next)
		if ((f->req->uid == 0 || f->req->uid == uid) && (!f->pid || f->pid == pid))
			req_continue(f->req, json_pack("{s:[O]}", "events", event));
}

static void add_used(struct life *l, const char *node, uint64_t us)
{
	if (us)
		(void)json_object_set_new(l->used, node, json_integer(json_get_int(l->used, node, 0) + (json_int_t)us));
}

/* How it is called now, with spaces between; cut at COMMAND_MAX. What registers itself executes its command only then.
 * Of one that has ended, the last name stays. */
static void name_it(struct life *l)
{
	char text[COMMAND_MAX];
	char *command;
	ssize_t n;

	n = l->called || !is_running(l->pid, l->start)
		? 0
		: file_read_small(proc_path(l->pid, "cmdline"), text, sizeof(text));
	for (ssize_t i = 0; i + 1 < n; i++)
		text[i] = text[i] ? text[i] : ' ';
	command = n > 0 ? strdup(text) : nullptr;
	if (!command)
		return;
	free(l->command);
	l->command = command;
}

/* What it has used by now; the last figures of a host come after the process. */
static void account_usage(struct life *l)
{
	const struct tracked *t = tracked_find(l->node, l->pid);
	const struct sample_proc *p = sampler_find(l->node->sampler, l->pid);
	uint64_t home = p && p->start_time == l->start ? p->cpu_us : 0;
	struct proc_stat st;

	if (read_stat(l->pid, l->start, &st))
		home = (st.utime + st.stime) * clock_tick_ns() / NSEC_PER_USEC;
	if (home > l->home_us) {
		add_used(l, l->node->name, home - l->home_us);
		l->home_us = home;
	}
	if (t && t->start_time == l->start && t->away_cpu_us > l->away_us && l->host[0]) {
		add_used(l, l->host, t->away_cpu_us - l->away_us);
		l->away_us = t->away_cpu_us;
	}
}

/* The name service may have been late when the process began. */
static json_t *user_of(const struct life *l)
{
	return json_text(l->user[strspn(l->user, "0123456789")] ? l->user : user_to_show(l->uid).name);
}

/* The clock of the day when the machine was started. */
static uint64_t boot_us(void)
{
	struct timespec up = {0};

	(void)clock_gettime(CLOCK_BOOTTIME, &up);
	return now_us() - (uint64_t)up.tv_sec * 1000000 - (uint64_t)up.tv_nsec / NSEC_PER_USEC;
}

/* Readers take the time since its beginning for how long it has run. */
static void follow_clock(struct life *l)
{
	int64_t step = (int64_t)(boot_us() - l->boot_us);

	if (llabs(step) < STEP_US)
		return;
	l->begun_us += (uint64_t)step;
	l->boot_us += (uint64_t)step;
}

/* Root may have begun it for somebody else. What a user has begun stays theirs, also through sudo. */
static void follow_user(struct life *l)
{
	const struct tracked *t = tracked_find(l->node, l->pid);
	bool other = l->uid == 0 && t && t->start_time == l->start && t->ruid != 0;
	char *user = other ? strdup(user_to_show(t->ruid).name) : nullptr;

	if (!user)
		return;
	free(l->user);
	l->user = user;
	l->uid = t->ruid;
}

static json_t *event_of(struct life *l, const char *what, uint64_t time_us, unsigned reason, const char *why)
{
	follow_user(l);
	account_usage(l);
	name_it(l);
	follow_clock(l);
	return json_pack("{s:I, s:s, s:i, s:I, s:i, s:I, s:o, s:o, s:I, s:s, s:i, s:O, s:s, s:o}", "time_us",
			 (json_int_t)time_us, "event", what, "pid", l->pid, "start", (json_int_t)l->start, "family",
			 l->family, "uid", (json_int_t)l->uid, "user", user_of(l), "command", json_text(l->command),
			 "begun_us", (json_int_t)l->begun_us, "node", l->place, "moves", (int)l->moves, "used", l->used,
			 "reason", reason_word(reason), "why",
			 json_text(why && *why ? why
				   : reason    ? reason_sentence(reason)
					       : ""));
}

/* Takes over the event. */
static void note_event(struct life *l, json_t *event)
{
	if (event)
		tell_followers(l->node, l->uid, l->pid, event);
	json_decref(event);
}

/* The last event of a process. status: of wait(2), or -1 when nobody knows. */
static void finish_life(struct life *l, const char *what, uint64_t time_us, int status, unsigned reason,
			const char *why)
{
	json_t *event = event_of(l, what, time_us, reason, why), *report = accounts_close(l->node, l->pid);

	if (report)
		(void)json_object_set_new(event, "report", report);
	if (status >= 0 && WIFEXITED(status))
		(void)json_object_set_new(event, "exit", json_integer(WEXITSTATUS(status)));
	if (status >= 0 && WIFSIGNALED(status))
		(void)json_object_set_new(event, "signal", json_integer(WTERMSIG(status)));
	hooks_call(l->node->lives->hooks, event);
	note_event(l, event);
	life_free(l);
}

/* ---- the end -------------------------------------------------------------------------------------------------- */

static int status_of(const struct life *l)
{
	struct exit_info info = {.mask = EXIT_INFO_STATUS};

	if (l->fd < 0 || ioctl(l->fd, EXIT_INFO_GET, &info) < 0 || !(info.mask & EXIT_INFO_STATUS))
		return -1;
	return info.status;
}

/* Linux before 6.13 knows no such request, so there is no status to wait for. */
static bool status_may_come(const struct life *l)
{
	return ioctl(l->fd, EXIT_INFO_GET, &(struct exit_info){}) == 0 || errno != ENOTTY;
}

/* `godwit run --retry` tells it by itself. */
static void tell_lost(const struct life *l)
{
	struct say_address to = {.parent = l->terminal.parent, .session = l->terminal.session};
	struct proc_stat parent;

	if (proc_read_stat(to.parent, &parent) == 0 && !strcmp(parent.comm, "godwit"))
		return;
	tty_notice_near(l->node, to,
			"%.*s (process %d) was lost: " SHEPHERD_WORDS
			". `godwit run --retry 3` begins such a program again.",
			(int)MIN(strcspn(l->command, " "), 100), l->command, l->pid);
}

static void note_ended(struct life *l)
{
	int status = status_of(l);

	if (!l->bereft_ns || (status >= 0 && !(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL))) {
		finish_life(l, "ended", l->ended_us, status, REASON_NONE, nullptr);
		return;
	}
	tell_lost(l);
	finish_life(l, "lost", l->ended_us, -1, REASON_INTERNAL, SHEPHERD_WORDS);
}

static void end_begins(struct life *l)
{
	l->ended_us = now_us();
	l->ended_ns = clock_mono_ns();
	account_usage(l); /* while it can still be seen */
}

static bool is_away(const struct life *l)
{
	return strcmp(l->place, l->node->name) != 0;
}

struct untold {
	pid_t family;
	bool any;
};

static void look_for_untold(struct node *n, struct tracked *t, void *arg)
{
	struct untold *u = arg;

	u->any |= (t->family == u->family || t->pid == u->family) && t->shepherd && !t->shepherd->fate &&
		  !is_running(t->pid, t->start_time);
}

/* Has it ended, or one of its family, and the shepherd has yet to say whether that was lost? `godwit run
 * --retry` takes the end of a root for the last word. */
static bool awaits_word(const struct life *l)
{
	struct untold u = {.family = l->pid};
	struct tracked *own = tracked_find(l->node, l->pid);

	if (l->family == l->pid)
		tracked_each(l->node, look_for_untold, &u);
	else if (own)
		look_for_untold(l->node, own, &u);
	for (const struct life *other = l->node->lives->all; other; other = other->next)
		u.any |= other != l && other->family == l->pid && other->bereft_ns;
	return !l->bereft_ns && (u.any || (is_away(l) && !l->told));
}

/* The shepherd of the process has had its last word, for which its own end or that of its root may have waited. */
static void note_awaited(struct node *n, pid_t pid)
{
	struct life *l = find_life(n, pid);

	if (l && l->ended_us && l->fd >= 0 && !l->watch && !awaits_word(l))
		note_ended(l);
}

/* EPOLLIN: it has ended; EPOLLHUP, since Linux 6.15: and its parent knows. Whether the host of one that was away was
 * lost, its shepherd says. */
static void pidfd_event(void *arg, int fd, uint32_t events)
{
	struct life *l = arg;
	struct node *n = l->node;
	pid_t root = l->bereft_ns ? l->family : 0;

	if (!l->ended_us)
		end_begins(l);
	if (!(events & EPOLLHUP) && status_may_come(l))
		(void)!loop_set_events(l->watch, 0);
	else if (awaits_word(l))
		loop_remove(take_ptr(l->watch)); /* it would tell the same again and again */
	else
		note_ended(l);
	note_awaited(n, root);
}

static bool is_traced(pid_t pid)
{
	char tracer[16];

	return proc_read_status(pid, "TracerPid", tracer, sizeof(tracer)) < 0 || strtol(tracer, nullptr, 10);
}

/* A tracer that dies sends its SIGKILL before it lets go: exit_ptrace() in kernel/ptrace.c. */
static bool has_outlived_shepherd(const struct life *l)
{
	const struct tracked *t = tracked_find(l->node, l->pid);
	struct proc_stat st;

	return clock_mono_ns() > l->bereft_ns + KILL_NS && ((t && t->shepherd) || !is_traced(l->pid)) &&
	       read_stat(l->pid, l->start, &st) && !(st.flags & (PROC_EXITING | PROC_SIGNALED));
}

/* Its shepherd has ended without a word, or while no daemon listened. */
static void note_if_home(struct life *l)
{
	const char *why = l->bereft_ns ? "its shepherd was ended just then" : "while godwitd did not run";
	const struct tracked *t = tracked_find(l->node, l->pid);
	char from[NODE_NAME_MAX + 1];
	json_t *event;

	if (l->bereft_ns && !has_outlived_shepherd(l))
		return;
	l->bereft_ns = 0;
	if (l->stays && !is_away(l)) {
		(void)json_object_set_new(l->stays, "time_us", json_integer((json_int_t)now_us()));
		note_event(l, take_ptr(l->stays));
	}
	json_decref(take_ptr(l->stays));
	if (!is_away(l) || (t && (t->shepherd || t->move || t->host[0])) || is_traced(l->pid) ||
	    !is_running(l->pid, l->start))
		return;
	memcpy(from, l->place, sizeof(from));
	(void)snprintf(l->place, sizeof(l->place), "%s", l->node->name);
	l->moves++;
	event = event_of(l, "home", now_us(), REASON_NONE, why);
	(void)json_object_set_new(event, "from", json_string(from));
	(void)json_object_set_new(event, "freeze_us", json_integer(0));
	note_event(l, event);
}

void lifecycle_second(struct node *n)
{
	struct life *l, *next;

	if (!n->lives)
		return;
	for (l = n->lives->all; l; l = next) { /* before the roots of their families */
		next = l->next;
		if (l->ended_us && l->bereft_ns)
			note_ended(l);
	}
	for (l = n->lives->all; l; l = next) {
		next = l->next;
		if (l->ended_us && clock_mono_ns() > l->ended_ns + PARENT_NS)
			note_ended(l);
		else if (!l->ended_us && l->fd < 0 && !is_running(l->pid, l->start) && !proc_is_hidden(l->pid))
			end_begins(l);
		else if (!l->ended_us)
			note_if_home(l);
	}
	hooks_go_on(n->lives->hooks);
	history_limit(n->lives->history, n->settings.history_size, n->settings.history_days * DAY_US, now_us());
}

/* ---- the beginning -------------------------------------------------------------------------------------------- */

static struct life *life_new(struct node *n, pid_t pid, uint64_t start, uid_t uid)
{
	struct life *l = calloc(1, sizeof(*l));

	if (!l)
		return nullptr;
	*l = (struct life){.next = n->lives->all,
			   .node = n,
			   .pid = pid,
			   .start = start,
			   .uid = uid,
			   .user = strdup(user_to_show(uid).name),
			   .begun_us = boot_us() + start * clock_tick_ns() / NSEC_PER_USEC,
			   .boot_us = boot_us(),
			   .used = json_object(),
			   .fd = (int)syscall(SYS_pidfd_open, pid, 0)};
	(void)snprintf(l->place, sizeof(l->place), "%s", n->name);
	/* Without a descriptor it is looked at each second. */
	l->watch = l->fd < 0 ? nullptr : loop_add_fd(n->loop, l->fd, EPOLLIN, pidfd_event, l);
	if (l->fd >= 0 && !l->watch) {
		(void)close(l->fd);
		l->fd = -1;
	}
	n->lives->all = l;
	return l;
}

static struct life *life_begin(const struct tracked *t, const char *command)
{
	struct life *l = life_new(t->node, t->pid, t->start_time, t->ruid);

	if (!l)
		return nullptr;
	l->family = t->family;
	l->called = *command;
	l->command = *command ? strndup(command, COMMAND_MAX) : strdup(t->comm);
	if (l->user && l->command && l->used)
		return l;
	life_free(l);
	return nullptr;
}

static void set_host(struct life *l, const char *host)
{
	(void)snprintf(l->place, sizeof(l->place), "%s", host);
	memcpy(l->host, l->place, sizeof(l->host));
}

/* Its record, made when there is none. nullptr: no history, or no memory. */
static struct life *life_of(struct tracked *t, const char *command)
{
	struct life *l = find_life(t->node, t->pid);

	if (l && l->start == t->start_time)
		l->family = t->family;
	if (!t->node->lives || (l && l->start == t->start_time))
		return l;
	if (l && !l->ended_us)
		end_begins(l);
	if (l)
		note_ended(l); /* its number is used again */
	/* What is told of one that has ended, its last event has said. */
	return is_running(t->pid, t->start_time) ? life_begin(t, command) : nullptr;
}

void lifecycle_begun(struct tracked *t, const char *command, pid_t retry_of)
{
	const struct life *before = find_life(t->node, t->pid);
	bool known = before && before->start == t->start_time;
	struct life *l = life_of(t, command);
	char *again = l && known && *command ? strndup(command, COMMAND_MAX) : nullptr;
	json_t *event;

	if (again) { /* what was begun begins something else, as with godwit run in a script */
		free(l->command);
		l->command = again;
		l->called = true;
	}
	if (!l || known)
		return;
	event = event_of(l, "begun", now_us(), REASON_NONE, nullptr);
	if (retry_of)
		(void)json_object_set_new(event, "retry_of", json_integer(retry_of));
	note_event(l, event);
}

bool lifecycle_was_retried(const struct node *n, const json_t *lost)
{
	const struct history *h = lifecycle_history(n);
	char field[40];

	/* The last field of its line. No text of a user's has a bare quote. */
	(void)snprintf(field, sizeof(field), "\"retry_of\":%lld}", (long long)json_get_int(lost, "family", 0));
	for (size_t i = h ? history_count(h) : 0; i-- > 0;) {
		const struct history_line *line = history_at(h, i);

		if (line->pid == json_get_int(lost, "pid", 0) &&
		    line->start == (uint64_t)json_get_int(lost, "start", 0))
			return false;
		if ((line->uid == 0 || line->uid == json_get_int(lost, "uid", -1)) && strstr(line->text, field))
			return true;
	}
	return false;
}

uint64_t lifecycle_away_us(const struct node *n, pid_t pid, uint64_t start)
{
	const struct life *l = find_life(n, pid);

	return l && l->start == start ? l->away_us : 0;
}

void lifecycle_known(struct tracked *t)
{
	struct life *l = find_life(t->node, t->pid) ? nullptr : life_of(t, "");

	if (l && t->host[0])
		set_host(l, t->host);
}

void lifecycle_placed(struct tracked *t, unsigned reason, const char *why, uint64_t freeze_us)
{
	const char *to = tracked_place(t->node, t);
	struct life *l = life_of(t, "");
	char from[NODE_NAME_MAX + 1], by_call[ERR_TEXT_MAX];
	json_t *event;

	if (!l || !strcmp(l->place, to))
		return;
	if (reason == REASON_CALL_HOME && t->call_counts.last_home[0]) {
		(void)snprintf(by_call, sizeof(by_call), "%s: %s", reason_sentence(reason), t->call_counts.last_home);
		why = by_call;
	}
	account_usage(l);
	memcpy(from, l->place, sizeof(from));
	(void)snprintf(l->place, sizeof(l->place), "%s", to);
	if (tracked_has_host(t))
		memcpy(l->host, l->place, sizeof(l->host));
	l->moves++;
	l->refused = 0;
	event = event_of(l, t->host[0] ? "moved" : "home", now_us(), reason, why);
	(void)json_object_set_new(event, "from", json_string(from));
	(void)json_object_set_new(event, "freeze_us", json_integer((json_int_t)freeze_us));
	if (reason == REASON_WENT_BACK && tracked_on_disk(t))
		(void)json_object_set_new(event, "repeated_us", json_integer((json_int_t)t->repeated_us));
	note_event(l, event);
}

void lifecycle_lost(struct node *n, pid_t pid, unsigned reason, const char *why)
{
	struct tracked *t = tracked_find(n, pid);
	struct life *l = find_life(n, pid);

	if (!l && t && t->host[0] && n->lives && (l = life_begin(t, ""))) /* it was born there */
		set_host(l, t->host);
	if (l)
		finish_life(l, "lost", l->ended_us ? l->ended_us : now_us(), -1, reason, why);
	if (t)
		note_awaited(n, t->family);
}

void lifecycle_exited(struct node *n, pid_t pid)
{
	const struct tracked *t = tracked_find(n, pid);
	struct life *l = find_life(n, pid);

	if (l) {
		l->told = true;
		account_usage(l);
	}
	note_awaited(n, pid);
	if (t)
		note_awaited(n, t->family);
}

void lifecycle_shepherd_gone(const struct helper *h)
{
	struct node *n = h->node;
	pid_t pid = h->pid ? (pid_t)h->pid : h->gone, root;
	const struct tracked *t = tracked_find(n, pid);
	struct life *l = find_life(n, pid);

	if (h->fate == HELPER_END_HOME) { /* it may have ended there already */
		note_awaited(n, pid);
		note_awaited(n, t ? t->family : 0);
	}
	if (h->fate || !n->lives || (t && t->shepherd != h))
		return;
	if (!l && t && (t->host[0] || t->move) && (l = life_begin(t, "")) && t->host[0])
		set_host(l, t->host);
	if (!l || (h->start_time && l->start != h->start_time))
		return;
	root = l->family;
	l->bereft_ns = clock_mono_ns();
	l->terminal = h->terminal;
	if (is_running(l->pid, l->start))
		return;
	if (!l->ended_us)
		end_begins(l);
	note_ended(l);
	note_awaited(n, root);
}

void lifecycle_writes_lost(struct node *n, pid_t pid, uid_t uid, const char *command, const char *why)
{
	struct life *l = find_life(n, pid);
	struct proc_stat st = {0};
	bool known = l && (uid == l->uid || !l->uid);

	if (!known && n->lives) { /* a record for this event alone */
		(void)!proc_read_stat(pid, &st);
		l = life_new(n, pid, st.start_time, uid);
		if (l)
			l->command = strndup(command, COMMAND_MAX);
	}
	if (l && l->user && l->command)
		note_event(l, event_of(l, WRITES_LOST, now_us(), REASON_NONE, why));
	if (l && !known)
		life_free(l);
}

/* The same refusal again and again is one. */
void lifecycle_refused(struct tracked *t, const char *to, const struct err *why)
{
	struct life *l = life_of(t, "");
	json_t *event;

	if (!l || (l->refused == why->reason && !strcmp(l->refused_to, to)))
		return;
	l->refused = why->reason;
	(void)snprintf(l->refused_to, sizeof(l->refused_to), "%s", to);
	event = event_of(l, "refused", now_us(), why->reason, why->text);
	(void)json_object_set_new(event, "to", json_string(to));
	if (!l->bereft_ns) {
		note_event(l, event);
		return;
	}
	json_decref(l->stays);
	l->stays = event;
}

void lifecycle_paused(struct tracked *t)
{
	struct life *l = life_of(t, "");

	if (l)
		note_event(l, event_of(l, t->is_paused ? "paused" : "resumed", now_us(), REASON_NONE,
				       t->is_paused ? "it waits until there is room for it" : ""));
}

/* ---- after a restart ------------------------------------------------------------------------------------------ */

static int compare_lives(const void *a, const void *b)
{
	const struct history_line *x = *(const struct history_line *const *)a;
	const struct history_line *y = *(const struct history_line *const *)b;

	if (x->pid != y->pid)
		return x->pid < y->pid ? -1 : 1;
	if (x->start != y->start)
		return x->start < y->start ? -1 : 1;
	return x < y ? -1 : x > y; /* the order of the history */
}

/* Goes on with a process whose last event this is. */
static void take_up(struct node *n, const struct history_line *line)
{
	json_t *event = json_loadb(line->text, line->len, 0, nullptr);
	char what[16] = "", user[65] = "", command[COMMAND_MAX + 1] = "";
	const char *node;
	struct life *l;
	json_t *us;

	json_get_text(event, "event", what, sizeof(what));
	l = !strcmp(what, "ended") || !strcmp(what, "lost") ? nullptr : life_new(n, line->pid, line->start, line->uid);
	if (!l) {
		json_decref(event);
		return;
	}
	json_get_text(event, "user", user, sizeof(user));
	json_get_text(event, "command", command, sizeof(command));
	json_get_text(event, "node", l->place, sizeof(l->place));
	free(l->user);
	l->user = strdup(user);
	l->command = strdup(command);
	l->begun_us = (uint64_t)json_get_int(event, "begun_us", (json_int_t)line->time_us);
	l->noted_us = line->time_us;
	l->family = (pid_t)json_get_int(event, "family", 0);
	l->moves = (unsigned)json_get_int(event, "moves", 0);
	json_object_foreach(json_object_get(event, "used"), node, us)
	{
		add_used(l, node, (uint64_t)json_integer_value(us));
		*(strcmp(node, n->name) ? &l->away_us : &l->home_us) += (uint64_t)json_integer_value(us);
	}
	if (is_away(l))
		memcpy(l->host, l->place, sizeof(l->host));
	json_decref(event);
	if (!l->user || !l->command)
		life_free(l);
}

/* The last event of each process, before any new one is noted. */
static void take_up_all(struct node *n)
{
	const struct history *h = n->lives->history;
	size_t k = history_count(h);
	_cleanup_free_ const struct history_line **lines = k ? calloc(k, sizeof(*lines)) : nullptr;
	size_t kept = 0;

	for (size_t i = 0; lines && i < k; i++) /* these may be of a process that has ended, or that we do not follow */
		if (!strstr(history_at(h, i)->text, "\"event\":\"" WRITES_LOST "\""))
			lines[kept++] = history_at(h, i);
	k = kept;
	if (lines)
		qsort(lines, k, sizeof(*lines), compare_lives);
	for (size_t i = 0; lines && i < k; i++)
		if (i + 1 == k || lines[i]->pid != lines[i + 1]->pid || lines[i]->start != lines[i + 1]->start)
			take_up(n, lines[i]);
}

/* Those that have ended meanwhile: how, nobody knows any more. */
static void settle_ended(struct node *n)
{
	uint64_t boot = boot_us();
	struct life *l, *next;

	for (l = n->lives->all; l; l = next) {
		next = l->next;
		note_if_home(l);
		if (is_running(l->pid, l->start) || (l->noted_us >= boot && proc_is_hidden(l->pid)))
			continue;
		if (l->noted_us < boot)
			finish_life(l, "lost", boot, -1, REASON_NONE, "its machine was shut down or started anew");
		else
			finish_life(l, "ended", now_us(), -1, REASON_NONE, "while godwitd did not run");
	}
}

void lifecycle_open(struct node *n)
{
	char path[300];

	(void)snprintf(path, sizeof(path), "%s/history", n->cfg.state_dir);
	n->lives = calloc(1, sizeof(*n->lives));
	if (!n->lives || history_open(&n->lives->history, path, n->settings.history_size,
				      n->settings.history_days * DAY_US, now_us()) < 0) {
		free(take_ptr(n->lives));
		log_warn("no history is kept: out of memory");
		return;
	}
	n->lives->hooks = hooks_open(n);
	take_up_all(n);
	settle_ended(n);
}

void lifecycle_close(struct node *n)
{
	if (!n->lives)
		return;
	while (n->lives->all)
		life_free(n->lives->all);
	hooks_close(n->lives->hooks);
	history_free(n->lives->history);
	free(take_ptr(n->lives));
}

const struct history *lifecycle_history(const struct node *n)
{
	return n->lives ? n->lives->history : nullptr;
}

/* ---- who looks on --------------------------------------------------------------------------------------------- */

static void follower_gone(struct request *req, void *arg)
{
	struct follower *f = arg, **p;

	for (p = &f->node->lives->followers; *p != f; p = &(*p)->next)
		;
	*p = f->next;
	free(f);
	req_reply(req, nullptr);
}

int lifecycle_follow(struct node *n, struct request *req, pid_t pid)
{
	struct follower *f = calloc(1, sizeof(*f));

	if (!f)
		return -ENOMEM;
	*f = (struct follower){.next = n->lives->followers, .node = n, .req = req, .pid = pid};
	n->lives->followers = f;
	req->gone = follower_gone;
	req->gone_arg = f;
	return 0;
}
