/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A line on the terminal of a process that is at home.
 * Promise: a shepherd writes it, which may do that as the process's user, and only to a terminal; it costs the process
 * nothing. One that moves meanwhile has nothing more to be told. Must not: know what is said.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "base/log.h"
#include "helpers.h"
#include "launcher.h"
#include "node.h"
#include "say.h"
#include "processes.h"

static void on_launched(struct node *n, void *arg, pid_t pid, const struct err *e)
{
	if (e->code)
		log_debug("nobody can tell a user what he should know: %s", e->text);
}

void say_line(struct tracked *t, const char *fmt, ...)
{
	char text[ERR_TEXT_MAX];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	free(t->say);
	t->say = strdup(text);
	say_ask(t);
}

void say_ask(struct tracked *t)
{
	struct err e = {0};

	/* One that is there has an order, or is about to end. */
	if (t->say && !t->shepherd && !t->move)
		(void)launch_shepherd(t->node, t->pid, on_launched, NULL, &e);
}

void say_now(struct tracked *t)
{
	char *text = take_ptr(t->say);
	struct wire_helper_tell m = {.sentence = wire_str(text ? text : "")};

	if (text && !t->move)
		(void)!helper_send(t->shepherd, NODE_FRAME(t->node, helper_tell, &m), -1);
	free(text);
}
