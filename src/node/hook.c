/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The program of [history] run: called for each process that has ended or was lost.
 * Promise: HOOKS_MAX at once, the others in order; who ends more than HOOKS_WAIT of them meanwhile has the rest left
 * out, which the log says. Must not: start anything itself; the launcher does, as the process's user.
 */
#include "hook.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "base/log.h"
#include "json.h"
#include "launcher.h"
#include "node.h"
#include "random.h"

#define HOOKS_MAX 4
#define HOOKS_WAIT 200
#define VALUES_MAX 16 /* as LAUNCH_HOOK has it */

struct hook {
	struct hooks *of;
	struct loop_watch *watch;
	struct launch *launch;
	int fd; /* pidfd of what the launcher has started; -1: nothing yet */
	bool busy;
};

struct hooks {
	struct node *node;
	json_t *waiting; /* events, the first first */
	struct hook run[HOOKS_MAX];
};

struct values {
	char text[VALUES_MAX][600];
	struct wire_hook_value v[VALUES_MAX];
	uint32_t n;
};

static void finish_hook(struct hook *h)
{
	loop_remove(take_ptr(h->watch));
	if (h->fd >= 0)
		(void)close(h->fd);
	*h = (struct hook){.of = h->of, .fd = -1};
}

static void on_hook_ended(void *arg, int fd, uint32_t events)
{
	struct hook *h = arg;

	finish_hook(h);
	hooks_go_on(h->of);
}

static void on_hook_started(struct node *n, void *arg, pid_t pid, const struct err *e)
{
	struct hook *h = arg;

	h->launch = NULL;
	h->fd = e->code ? -1 : (int)syscall(SYS_pidfd_open, pid, 0);
	h->watch = h->fd < 0 ? NULL : loop_add_fd(n->loop, h->fd, EPOLLIN, on_hook_ended, h);
	if (e->code)
		log_some(LOG_WARN_, "%s is not called: %s", n->settings.history_run.text, e->text);
	if (h->watch)
		return;
	finish_hook(h); /* it has ended already, or nobody can see it */
	hooks_go_on(h->of);
}

static void add_variable(struct values *s, const char *name, const json_t *value)
{
	char *text = s->text[s->n];

	if (json_is_string(value))
		(void)snprintf(text, sizeof(s->text[0]), "GODWIT_%s=%s", name, json_string_value(value));
	else if (json_is_integer(value))
		(void)snprintf(text, sizeof(s->text[0]), "GODWIT_%s=%lld", name, (long long)json_integer_value(value));
	else
		return;
	s->v[s->n++].text = wire_str(text);
}

static bool start_hook(struct hook *h, const json_t *event)
{
	static const struct {
		const char *name, *field;
	} given[] = {{"PID", "pid"},   {"USER", "user"},   {"COMMAND", "command"},
		     {"NODE", "node"}, {"MOVES", "moves"}, {"REASON", "reason"},
		     {"WHY", "why"},   {"EXIT", "exit"},   {"SIGNAL", "signal"}};
	struct node *n = h->of->node;
	const char *what = json_string_value(json_object_get(event, "event"));
	const char *user = json_string_value(json_object_get(event, "user"));
	struct values s = {.n = 0};
	struct err e = {0};
	json_t *home = json_string(n->name);

	add_variable(&s, "HOME_NODE", home);
	json_decref(home);
	for (size_t i = 0; i < ARRAY_SIZE(given); i++)
		add_variable(&s, given[i].name, json_object_get(event, given[i].field));

	struct wire_launch_hook m = {.id = random_id(),
				     .uid = (uint32_t)json_get_int(event, "uid", -1),
				     .user = wire_str(user ? user : ""),
				     .program = wire_str(n->settings.history_run.text),
				     .event = wire_str(what ? what : ""),
				     .values = {.items = s.v, .count = s.n}};

	h->busy = true;
	h->launch = launch_hook(n, &m, on_hook_started, h, &e);
	if (h->launch)
		return true;
	log_some(LOG_WARN_, "%s is not called: %s", n->settings.history_run.text, e.text);
	finish_hook(h);
	return false;
}

void hooks_go_on(struct hooks *k)
{
	if (!k || !launcher_there(k->node))
		return;
	if (!k->node->settings.history_run.text[0]) /* any more */
		(void)json_array_clear(k->waiting);
	for (size_t i = 0; i < HOOKS_MAX && json_array_size(k->waiting); i++) {
		json_t *event;

		if (k->run[i].busy)
			continue;
		event = json_incref(json_array_get(k->waiting, 0));
		(void)json_array_remove(k->waiting, 0);
		(void)start_hook(&k->run[i], event);
		json_decref(event);
	}
}

struct hooks *hooks_open(struct node *n)
{
	struct hooks *k = calloc(1, sizeof(*k));

	if (!k)
		return NULL;
	k->node = n;
	k->waiting = json_array();
	for (size_t i = 0; i < HOOKS_MAX; i++)
		k->run[i] = (struct hook){.of = k, .fd = -1};
	return k;
}

void hooks_close(struct hooks *k)
{
	if (!k)
		return;
	for (size_t i = 0; i < HOOKS_MAX; i++) {
		launch_forget(k->run[i].launch);
		finish_hook(&k->run[i]);
	}
	if (json_array_size(k->waiting))
		log_warn("%s is not called for %zu processes, as godwitd ends", k->node->settings.history_run.text,
			 json_array_size(k->waiting));
	json_decref(k->waiting);
	free(k);
}

void hooks_call(struct hooks *k, json_t *event)
{
	if (!k || !k->node->settings.history_run.text[0])
		return;
	if (json_array_size(k->waiting) >= HOOKS_WAIT) {
		log_some(LOG_WARN_, "%s is not called for everybody: too much ends at once",
			 k->node->settings.history_run.text);
		return;
	}
	(void)json_array_append(k->waiting, event);
	hooks_go_on(k);
}
