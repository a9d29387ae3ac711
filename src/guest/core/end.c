/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The agent's exit.
 * Promise: godwitd and the log learn why the agent ends. Must not: wait for anything, or return.
 */
#include "agent.h"
#include "daemon.h"
#include "family.h"
#include "threads.h"

#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "image/ending.h"

/* Any step may fail for a guest that has just been killed on this host. Without this message, home would conclude that
 * the host itself has failed. */
static void report_if_killed(struct agent *a)
{
	bool has_guest = a->link && a->state >= AGENT_READY && a->guest.threads_n;
	struct err e = {0};

	if (!has_guest || !ending_thread(main_tracee(a)->pid))
		return;
	if (wire_guest_died_encode(&(struct wire_guest_died){.status = SIGKILL}, link_out(a->link)) == 0)
		(void)!link_flush(a->link, &e);
}

static void report_end(struct agent *a, int status, const char *text)
{
	struct wire_helper_ended m = {.pid = a->guest.home_pid,
				      .sentence = wire_str(text),
				      .process = status ? HELPER_END_LOST : HELPER_END_HOME};
	struct buf b;

	if (a->daemon->fd < 0 || a->daemon->link_only)
		return;
	buf_init(&b, DAEMON_MESSAGE_MAX);
	if (wire_helper_ended_encode(&m, &b) == 0)
		(void)!daemon_send(a, &b);
	buf_release(&b);
}

void agent_end(struct agent *a, int status, const char *fmt, ...)
{
	char text[400];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	family_leave(a);
	if (status)
		report_if_killed(a);
	report_end(a, status, text);
	if (status)
		log_line(LOG_WARN_, "%s", text);
	else /* A trial has no home, and its end is not worth a line in the log. */
		log_line(a->home[0] ? LOG_INFO_ : LOG_DEBUG_, "%s", text);
	/* PTRACE_O_EXITKILL kills the guest. The init of its namespace notices when the last agent has gone. */
	_exit(status);
}
