/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A line on the terminal of a process.
 * Promise: a shepherd writes it, which may do that as the process's user, and only to a terminal; it costs the process
 * nothing. Lines wait in their order while it has none, or moves. Must not: know what is said.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "base/file.h"
#include "base/log.h"
#include "helpers.h"
#include "node/core/launcher.h"
#include "node/core/node.h"
#include "tty_notice.h"
#include "processes.h"

#define ASK_AGAIN_NS (5 * NSEC_PER_SEC) /* a shepherd that has not come by then will not */
#define WAITING_MAX 8192 /* bytes of lines for one terminal */

static void on_launched(struct node *n, void *arg, pid_t pid, const struct err *e)
{
	if (e->code)
		log_debug("nobody can tell a user what he should know: %s", e->text);
}

void tty_notice_line(struct tracked *t, const char *fmt, ...)
{
	char text[ERR_TEXT_MAX], *all;
	bool asked = t->say;
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	for (char *end = text; (end = strchr(end, '\n'));)
		*end = '?';
	if ((asked && strlen(t->say) > WAITING_MAX) || asprintf(&all, "%s%s\n", asked ? t->say : "", text) < 0)
		return;
	free(t->say);
	t->say = all;
	if (t->shepherd && t->host[0])
		tty_notice_now(t);
	else if (!asked || clock_mono_ns() > t->say_asked_ns + ASK_AGAIN_NS)
		tty_notice_ask(t);
}

struct say_address tty_notice_address_of(pid_t pid)
{
	struct proc_stat st;

	if (proc_read_stat(pid, &st) < 0)
		return (struct say_address){.pid = pid};
	return (struct say_address){.pid = pid, .parent = st.ppid, .session = st.session};
}

static bool can_pass_on(pid_t pid, pid_t session)
{
	struct proc_stat st;

	return pid > 1 && proc_read_stat(pid, &st) == 0 && (!session || st.session == session) &&
	       !proc_has_ended(st.state, st.num_threads) && !(st.flags & (PROC_EXITING | PROC_SIGNALED));
}

static bool has_terminal(pid_t pid)
{
	struct proc_stat st;

	return pid > 0 && proc_read_stat(pid, &st) == 0 && st.tty_nr;
}

struct letter {
	struct node *node;
	struct say_address to;
	char text[ERR_TEXT_MAX];
};

static void deliver_letter(void *arg)
{
	_cleanup_free_ struct letter *l = arg;
	/* A script often ends with its child, whereas a session's leader lasts as long as the terminal. */
	const pid_t near[] = {l->to.pid, has_terminal(l->to.session) ? l->to.session : 0, l->to.parent};
	struct tracked *t = nullptr;

	for (size_t i = 0; !t && i < ARRAY_SIZE(near); i++)
		if (can_pass_on(near[i], l->to.session))
			t = tracked_get(l->node, near[i], nullptr);
	if (t)
		tty_notice_line(t, "%s", l->text);
}

/* The loop delivers it, as to look a process up may end the record of another. */
void tty_notice_near(struct node *n, struct say_address to, const char *fmt, ...)
{
	struct letter *l = malloc(sizeof(*l));
	va_list ap;

	if (!l)
		return;
	*l = (struct letter){.node = n, .to = to};
	va_start(ap, fmt);
	(void)vsnprintf(l->text, sizeof(l->text), fmt, ap);
	va_end(ap);
	if (!loop_add_timer(n->loop, clock_mono_ns(), deliver_letter, l))
		free(l);
}

void tty_notice_ask(struct tracked *t)
{
	struct err e = {0};

	/* One that is there has an order, or is about to end. */
	if (!t->say || t->shepherd || t->move)
		return;
	t->say_asked_ns = clock_mono_ns();
	(void)launch_shepherd(t->node, t->pid, on_launched, nullptr, &e);
}

/* At home a shepherd ends after one line, and tty_notice_ask() gets the next. */
void tty_notice_now(struct tracked *t)
{
	while (t->say && (t->host[0] || !t->move)) {
		char *end = strchr(t->say, '\n');
		struct wire_helper_tell m;

		*end = '\0';
		m.sentence = wire_str(t->say);
		(void)!helper_send(t->shepherd, NODE_FRAME(t->node, helper_tell, &m), -1);
		memmove(t->say, end + 1, strlen(end + 1) + 1);
		if (!*t->say)
			free(take_ptr(t->say));
		if (!t->host[0])
			return;
	}
}
