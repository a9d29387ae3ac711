/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The texts of other verbs in godwit top: what godwit why prints, run as a child, and a trace.
 * Promise: no child outlives its text. Must not: word them anew.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#include "cli/core/out.h"
#include "live.h"

#define TRACE_MS 500
#define TEXT_MAX (64U << 10)

void live_text_close(struct live *l)
{
	if (l->child > 0) {
		(void)kill(l->child, SIGTERM);
		(void)close(l->child_fd);
		(void)waitpid(l->child, nullptr, 0);
	}
	l->child = 0;
	l->child_fd = -1;
	watch_end(&l->watch);
	free(l->t.text);
	l->t.text = nullptr;
}

void live_why_open(struct live *l)
{
	const json_t *p = live_target_or_lost(l);
	char pid[24], at[300];
	int fds[2];

	if (!p || pipe2(fds, O_CLOEXEC) < 0)
		return;
	live_text_close(l);
	(void)snprintf(pid, sizeof(pid), "%.0f", out_num(p, "pid"));
	(void)snprintf(at, sizeof(at), "--at=%s", l->cx->at ? l->cx->at : "");
	l->child = fork();
	if (l->child == 0) {
		int null = open("/dev/null", O_RDONLY);

		(void)dup2(null, 0);
		(void)dup2(fds[1], 1);
		(void)dup2(fds[1], 2);
		(void)execl("/proc/self/exe", "godwit", "why", pid, l->cx->at ? at : nullptr, nullptr);
		_exit(127);
	}
	(void)close(fds[1]);
	(void)fcntl(fds[0], F_SETFL, O_NONBLOCK);
	l->child_fd = fds[0];
	l->t.mode = MODE_WHY;
	l->t.at = 0;
	l->t.text = strdup("");
}

void live_trace_show(struct live *l)
{
	free(l->t.text);
	l->t.text = watch_text(&l->watch);
	l->trace_ms = now_ms() + TRACE_MS;
	l->dirty = true;
}

void live_trace_open(struct live *l)
{
	const json_t *p = live_target(l);
	struct err e = {0};

	if (!p)
		return;
	live_text_close(l);
	if (watch_start(&l->watch, l->cx->at, p, &e) < 0) {
		live_say(l, true, e.text);
		watch_end(&l->watch);
		return;
	}
	l->t.mode = MODE_TRACE;
	l->t.at = 0;
	live_trace_show(l);
}

void live_text_came(struct live *l)
{
	char buf[8192];
	ssize_t n = read(l->child_fd, buf, sizeof(buf) - 1);
	size_t old = l->t.text ? strlen(l->t.text) : 0;
	char *more;

	if (n <= 0) {
		if (n == 0 || errno != EAGAIN) {
			(void)close(l->child_fd);
			l->child_fd = -1;
		}
		return;
	}
	buf[n] = '\0';
	more = old + (size_t)n > TEXT_MAX ? nullptr : realloc(l->t.text, old + (size_t)n + 1);
	if (!more)
		return;
	memcpy(more + old, buf, (size_t)n + 1);
	l->t.text = more;
	l->dirty = true;
}
