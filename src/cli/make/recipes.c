/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The recipes of a build: which of them runs where, and when.
 * Promise: they begin in the order of their coming, as there is room. Must not: know what a recipe means, or run one.
 *
 * make begins no more recipes than may run: its jobserver is ours (jobs.c), and has a token for each CPU here and
 * for each recipe that runs elsewhere. Tools that know no jobserver get a -j that is as large as the cluster, and their
 * recipes wait here. See messages.h for what recipes say, and preload.c for how they come here.
 */
#include <errno.h>
#include <fnmatch.h>
#include <math.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/pidfd.h>
#include <unistd.h>
#include "base/loop.h"
#include "base/sock.h"
#include "cli/core/cli.h"
#include "make.h"

enum job_state { JOB_NEW, JOB_WAITING, JOB_RUNNING };

struct job {
	struct job *next; /* in the order of their coming */
	struct build *build;
	struct loop_watch *watch;
	int fd; /* its socket; once it runs here: its process */
	enum job_state state;
	bool here, gone;
	int node;
	uint64_t begin_ns;
	char command[MAKE_TEXT_MAX];
};

/* ---- how many run ----------------------------------------------------------------------------------------------- */

unsigned make_cpus_here(const struct build *b)
{
	double cpus = ceil(b->nodes.list[0].cpus);

	return cpus < 1 ? 1 : (unsigned)cpus;
}

static void on_token(void *arg, int fd, uint32_t events);

bool make_tokens_are_places(const struct build *b)
{
	return b->tokens.fd >= 0 && b->is_make;
}

/* How many may run beside those here: those that do, and one more as long as there is a place for it. */
static unsigned jobs_elsewhere(const struct build *b)
{
	unsigned n = 0, most;

	for (const struct make_node *node = b->nodes.list + 1; node < b->nodes.list + b->nodes.n; node++)
		n += make_tokens_are_places(b) || !node->usable ? node->running : (unsigned)ceil(node->cpus);
	return n + (make_tokens_are_places(b) && b->spreads &&
		    make_nodes_choose(&b->nodes, false, clock_mono_ns(), &most) > 0);
}

void make_set_tokens(struct build *b)
{
	unsigned n;

	if (b->tokens.fd < 0)
		return;
	n = make_cpus_here(b) + jobs_elsewhere(b);
	if (b->most && n > b->most)
		n = b->most;
	if (make_jobs_set(&b->tokens, n))
		loop_remove(take_ptr(b->tokens_watch));
	else if (!b->tokens_watch)
		b->tokens_watch = loop_add_fd(b->loop, b->tokens.fd, EPOLLIN, on_token, b);
}

static void on_token(void *arg, int fd, uint32_t events)
{
	make_set_tokens(arg);
}

/* ---- recipes ----------------------------------------------------------------------------------------------------- */

static void job_free(struct job *j)
{
	struct job **p;

	for (p = &j->build->jobs; *p != j; p = &(*p)->next)
		;
	*p = j->next;
	loop_remove(j->watch);
	if (j->fd >= 0)
		(void)close(j->fd);
	free(j);
}

static void record(struct job *j, int status, bool again, uint64_t cpu_us)
{
	struct make_history *h = &j->build->history;
	struct make_node *node = &j->build->nodes.list[j->node];
	size_t cap = h->cap ? 2 * h->cap : 256;
	uint64_t now = clock_mono_ns();
	struct make_record *list;

	node->done += !again;
	node->wall_ns += now - j->begin_ns;
	node->cpu_us += cpu_us;
	if (h->n == h->cap) {
		list = realloc(h->list, cap * sizeof(*list));
		if (!list)
			return;
		h->list = list;
		h->cap = cap;
	}
	h->list[h->n] = (struct make_record){.command = strdup(j->command),
					     .node = j->node,
					     .status = status,
					     .begin_ns = j->begin_ns,
					     .end_ns = now,
					     .cpu_us = cpu_us,
					     .again = again};
	h->n += h->list[h->n].command != nullptr;
}

/* It runs no more where it ran. */
static void job_stop(struct job *j, int status, bool again, uint64_t cpu_us)
{
	if (j->state != JOB_RUNNING)
		return;
	record(j, status, again, cpu_us);
	make_nodes_end(&j->build->nodes, j->node, clock_mono_ns());
	if (status == 0 && !again)
		j->build->nodes.list[j->node].failures = 0;
	j->state = JOB_NEW;
}

/* Its process has ended, which ran here. */
static void ended_here(void *arg, int fd, uint32_t events);

static void failed(struct job *j, const struct make_note *m)
{
	struct build *b = j->build;

	if (*m->text && make_nodes_failed(&b->nodes, j->node, clock_mono_ns()))
		make_say(b, b->nodes.list[j->node].name, m->text, "the command runs again");
	job_stop(j, m->status, true, m->cpu_us);
}

/* From here on the process is what is followed: it is about to become the command. */
static void follow(struct job *j, pid_t pid)
{
	int fd = pid > 0 || sock_peer_cred(j->fd, &pid, nullptr, nullptr) == 0 ? pidfd_open(pid, 0) : -1;

	loop_remove(take_ptr(j->watch));
	(void)close(take_fd(&j->fd));
	j->fd = fd;
	if (fd >= 0)
		j->watch = loop_add_fd(j->build->loop, fd, EPOLLIN, ended_here, j);
	if (!j->watch)
		j->gone = true;
}

static void ended_here(void *arg, int fd, uint32_t events)
{
	struct job *j = arg;
	struct build *b = j->build;

	job_stop(j, -1, false, 0);
	job_free(j);
	make_schedule(b);
}

static void again(void *arg)
{
	make_schedule(arg);
}

/* Does the command match a pattern of --local or --remote? */
static bool matches(const struct build *b, const char *option, const char *command)
{
	size_t n = strlen(option);

	for (char **w = b->cx->words; w < b->cx->argv; w++) {
		const char *pattern;

		if (!strcmp(*w, option) && w + 1 < b->cx->argv)
			pattern = *++w;
		else if (!strncmp(*w, option, n) && (*w)[n] == '=')
			pattern = *w + n + 1;
		else
			continue;
		if (fnmatch(pattern, command, 0) == 0)
			return true;
	}
	return false;
}

/* By its text. It may still have to stay for its input, which says nothing about the next one. */
static bool may_leave(struct build *b, const struct make_note *m)
{
	if (matches(b, "--local", m->text))
		return false;
	if (m->stays == MAKE_LEAVES || (m->stays == MAKE_STAYS && matches(b, "--remote", m->text)))
		return true;
	make_stays_add(&b->stays, m);
	return false;
}

/* The last of the list; fd is its own from then on. nullptr: out of memory. */
static struct job *job_new(struct build *b, int fd)
{
	struct job *j = calloc(1, sizeof(*j)), **p;

	if (!j)
		return nullptr;
	*j = (struct job){.build = b, .fd = fd};
	for (p = &b->jobs; *p; p = &(*p)->next)
		;
	*p = j;
	return j;
}

/* make has begun it itself. */
static void begun_here(struct build *b, const struct make_note *m)
{
	struct job *j = job_new(b, -1);

	if (!j)
		return;
	(void)snprintf(j->command, sizeof(j->command), "%s", m->text);
	make_stays_add(&b->stays, m);
	j->node = 0;
	j->begin_ns = clock_mono_ns();
	j->state = JOB_RUNNING;
	b->spreads = m->stays == MAKE_LEAVES;
	make_nodes_begin(&b->nodes, 0, j->begin_ns);
	follow(j, m->pid);
	if (!j->gone)
		return;
	job_stop(j, -1, false, 0);
	job_free(j);
}

/* Would a recipe that may leave be the only one, and run here? */
static bool is_alone_here(const struct build *b)
{
	const struct job *j = b->jobs;
	unsigned most;

	while (j && j->state == JOB_NEW)
		j = j->next;
	return !j && make_nodes_choose(&b->nodes, false, clock_mono_ns(), &most) == 0;
}

static void job_event(void *arg, int fd, uint32_t events)
{
	struct job *j = arg;
	struct build *b = j->build;
	struct make_note m;
	int r = make_receive(j->fd, &m);

	if (r == -EAGAIN)
		return;
	if (r == 1 && m.kind == MAKE_BEGIN && j->state == JOB_NEW) {
		(void)snprintf(j->command, sizeof(j->command), "%s", m.text);
		b->spreads = may_leave(b, &m);
		j->here = !b->spreads || m.here;
		j->state = JOB_WAITING;
	} else if (r == 1 && m.kind == MAKE_HERE && j->state == JOB_NEW) {
		begun_here(b, &m);
	} else if (r == 1 && m.kind == MAKE_ALONE) {
		(void)!make_send(j->fd, &(struct make_note){.kind = is_alone_here(b) ? MAKE_GO : MAKE_BUSY});
	} else if (r == 1 && m.kind == MAKE_FAILED) {
		failed(j, &m);
	} else if (r == 1 && m.kind == MAKE_BUSY && j->state == JOB_RUNNING) {
		make_nodes_end(&b->nodes, j->node, clock_mono_ns());
		make_nodes_busy(&b->nodes, j->node, m.running, clock_mono_ns());
		j->state = JOB_NEW;
		(void)loop_add_timer(b->loop, clock_mono_ns() + MAKE_BUSY_NS, again, b);
	} else { /* its end, or the recipe's */
		job_stop(j, r == 1 ? m.status : SIGKILL, false, r == 1 ? m.cpu_us : 0);
		job_free(j);
	}
	make_schedule(b);
}

void make_schedule(struct build *b)
{
	struct make_note m = {.kind = MAKE_GO};
	uint64_t now = clock_mono_ns();
	struct job *j, *next;

	for (j = b->jobs; j; j = next) {
		int i = j->state == JOB_WAITING ? make_nodes_choose(&b->nodes, j->here, now, &m.most) : -1;

		next = j->next;
		if (i < 0 && j->state == JOB_WAITING && make_tokens_are_places(b))
			i = 0; /* it has the token of a CPU here */
		if (i < 0)
			continue;
		j->node = i;
		j->begin_ns = now;
		j->state = JOB_RUNNING;
		make_nodes_begin(&b->nodes, i, now);
		(void)snprintf(m.node, sizeof(m.node), "%s", i ? b->nodes.list[i].name : "");
		m.vouched = matches(b, "--remote", j->command);
		(void)snprintf(m.text, sizeof(m.text), "%s", b->control);
		if (make_send(j->fd, &m) < 0)
			j->gone = true;
		else if (i == 0)
			follow(j, 0);
		if (j->gone) {
			job_stop(j, -1, false, 0);
			job_free(j);
		}
	}
	make_set_tokens(b);
}

void make_accept_recipe(void *arg, int fd, uint32_t events)
{
	struct build *b = arg;
	struct job *j;
	uid_t uid;
	int s = accept4(fd, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);

	if (s < 0)
		return;
	j = sock_peer_cred(s, nullptr, &uid, nullptr) < 0 || uid != geteuid() ? nullptr : job_new(b, s);
	if (!j) { /* the recipe runs here, then */
		(void)close(s);
		return;
	}
	j->watch = loop_add_fd(b->loop, s, EPOLLIN, job_event, j);
	if (!j->watch)
		job_free(j);
}

void make_forget_recipes(struct build *b)
{
	while (b->jobs)
		job_free(b->jobs);
}
