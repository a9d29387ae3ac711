/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The program of [history] run: called for each process that has ended or was lost.
 * Promise: HOOKS_SHARED at once, and beyond these one for each user who has none; a user's are called in order. When
 * more than HOOKS_WAIT wait, the user with the most has the rest left out, which the log says.
 * Must not: start anything itself; the launcher does, as the process's user.
 */
#include "hook.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "base/log.h"
#include "node/core/json.h"
#include "node/core/launcher.h"
#include "node/core/node.h"
#include "node/core/random.h"

#define HOOKS_SHARED 4
#define HOOKS_MAX 32
#define HOOKS_WAIT 200
#define VALUES_MAX 16 /* as LAUNCH_HOOK has it */

struct hook {
	struct hooks *of;
	struct loop_watch *watch;
	struct launch *launch;
	int fd; /* pidfd of what the launcher has started; -1: nothing yet */
	bool busy;
	int64_t uid;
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

	h->launch = nullptr;
	h->fd = e->code ? -1 : (int)syscall(SYS_pidfd_open, pid, 0);
	h->watch = h->fd < 0 ? nullptr : loop_add_fd(n->loop, h->fd, EPOLLIN, on_hook_ended, h);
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
	h->uid = json_get_int(event, "uid", -1);
	h->launch = launch_hook(n, &m, on_hook_started, h, &e);
	if (h->launch)
		return true;
	log_some(LOG_WARN_, "%s is not called: %s", n->settings.history_run.text, e.text);
	finish_hook(h);
	return false;
}

static int64_t waiting_uid(const struct hooks *k, size_t i)
{
	return json_get_int(json_array_get(k->waiting, i), "uid", -1);
}

/* Whose turn it is: the first event of the user who has the fewest running. False: nobody's. */
static bool next_turn(const struct hooks *k, size_t *ret)
{
	unsigned fewest = HOOKS_MAX, all = 0;

	for (size_t i = 0; i < HOOKS_MAX; i++)
		all += k->run[i].busy;
	for (size_t w = 0; w < json_array_size(k->waiting) && fewest; w++) {
		int64_t uid = waiting_uid(k, w);
		unsigned own = 0;

		for (size_t i = 0; i < HOOKS_MAX; i++)
			own += k->run[i].busy && k->run[i].uid == uid;
		if (own < fewest) {
			fewest = own;
			*ret = w;
		}
	}
	return fewest < HOOKS_MAX && (!fewest || all < HOOKS_SHARED);
}

/* The last event of the user who has the most waiting. */
static size_t most_waiting(const struct hooks *k)
{
	size_t n = json_array_size(k->waiting), most = 0, last = 0;
	int64_t uids[HOOKS_WAIT + 1];

	for (size_t w = 0; w < n && w < ARRAY_SIZE(uids); w++) {
		size_t own = 1;

		uids[w] = waiting_uid(k, w);
		for (size_t i = 0; i < w; i++)
			own += uids[i] == uids[w];
		if (own >= most) {
			most = own;
			last = w;
		}
	}
	return last;
}

void hooks_go_on(struct hooks *k)
{
	if (!k || !launcher_there(k->node))
		return;
	if (!k->node->settings.history_run.text[0]) /* any more */
		(void)json_array_clear(k->waiting);
	for (size_t i = 0; i < HOOKS_MAX && json_array_size(k->waiting); i++) {
		json_t *event;
		size_t turn = 0;

		if (k->run[i].busy)
			continue;
		if (!next_turn(k, &turn))
			return;
		event = json_incref(json_array_get(k->waiting, turn));
		(void)json_array_remove(k->waiting, turn);
		(void)start_hook(&k->run[i], event);
		json_decref(event);
	}
}

struct hooks *hooks_open(struct node *n)
{
	struct hooks *k = calloc(1, sizeof(*k));

	if (!k)
		return nullptr;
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
	(void)json_array_append(k->waiting, event);
	if (json_array_size(k->waiting) > HOOKS_WAIT) {
		log_some(LOG_WARN_, "%s is not called for everybody: too much ends at once",
			 k->node->settings.history_run.text);
		(void)json_array_remove(k->waiting, most_waiting(k));
	}
	hooks_go_on(k);
}
