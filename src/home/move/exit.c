/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Exits the shepherd.
 * Promise: godwitd gets the last figures, the result of a move under way, and HELPER_ENDED. Must not: keep godwitd
 * waiting for what the shepherd has left to do.
 */
#include "exit.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/daemon.h"
#include "home/host/status.h"
#include "linger.h"
#include "pause.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "wire/reasons.h"

#define LINGER_NS (10 * NSEC_PER_SEC)

/* godwitd logs a refused move itself, and a dry run is not worth a line. */
static enum log_level level_of_end(const struct shepherd *s, enum helper_end how)
{
	if (how == HELPER_END_LOST)
		return LOG_ERROR_;
	return how == HELPER_END_HOME && !s->link && s->orders->started_ns ? LOG_DEBUG_ : LOG_INFO_;
}

/* KILL may still be queued behind megabytes of a file. No other process should wait for that, so the shepherd first
 * closes its connection to godwitd, and the process's files with their locks and leases. */
static void linger(struct link *link)
{
	unsigned fd = (unsigned)link_fd(link);

	if (fd > 0)
		(void)close_range(0, fd - 1, 0);
	(void)close_range(fd + 1, ~0U, 0);
	link_linger(link, clock_mono_ns() + LINGER_NS);
}

void shepherd_end(struct shepherd *s, enum helper_end how, unsigned reason, const char *fmt, ...)
{
	struct wire_helper_ended m = {.pid = s->pid, .reason = reason, .process = (uint8_t)how};
	char text[400];
	struct buf b;
	va_list ap;

	pause_release(s);
	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	m.sentence = wire_str(text);
	/* What the process has done since the last report would otherwise be lost. */
	shepherd_say_status(s);
	if (s->orders->mig) {
		struct err e = {0};

		(void)err_reason(&e, how == HELPER_END_DONE ? REASON_NO_SUCH_PROCESS : reason, -ESRCH, "%s", text);
		shepherd_say_moved(s, &e, 0);
	}
	buf_init(&b, DAEMON_MESSAGE_MAX);
	if (wire_helper_ended_encode(&m, &b) == 0)
		(void)!shepherd_say(s, &b);
	log_line(level_of_end(s, how), "%s", text);
	undo_end(s);
	undo_drop_images(s);
	if (how == HELPER_END_HOME) {
		if (s->orders->helper >= 0)
			(void)close(s->orders->helper); /* godwitd need not wait for what is left to do. */
		linger_finish(s);
	}
	if (s->link && how != HELPER_END_LOST && link_is_backed_up(s->link))
		linger(s->link);
	_exit(how == HELPER_END_LOST);
}
