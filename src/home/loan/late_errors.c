/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Errors of writes that the guest has been told were done, as after a disk has broken.
 * Promise: each is logged, and told once more: by the descriptor's next write, fsync or close, as on NFS, or else on
 * the owner's terminal and in the history. In that case the process does not end with status 0, wherever it ends
 * (task/follow.c). A write that fails for one writes nothing. Must not: fail a call on another file that has got the
 * same number.
 */
#include "late_errors.h"
#include "home/core/deputy.h"
#include "far_writes.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/tty_notice.h"
#include "home/core/daemon.h"

#include <linux/close_range.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sysexits.h>

#include "base/log.h"

#define COUNT_ARG 2 /* of every call that writes: bytes or pieces */

struct late_error {
	struct late_error *next;
	int fd, error;
};

/* Of errors that no call has reported. */
static struct {
	bool any;
	char for_daemon[300]; /* the first that it has not heard of; "": none */
} unreported;

static struct late_error **find(struct shepherd *s, int fd)
{
	struct late_error **at = &s->late_errors;

	while (*at && (*at)->fd != fd)
		at = &(*at)->next;
	return at;
}

bool late_errors_have(struct shepherd *s, int fd)
{
	return *find(s, fd);
}

static int take(struct late_error **at)
{
	_cleanup_free_ struct late_error *e = *at;

	*at = e->next;
	return e->error;
}

void late_errors_tell_daemon(struct shepherd *s)
{
	if (unreported.for_daemon[0] && shepherd_say_writes_lost(s, unreported.for_daemon))
		unreported.for_daemon[0] = '\0';
}

static void tell(struct shepherd *s, int fd, int error)
{
	unreported.any = true;
	tty_notice_owner(
	    s->pid, "some of what %s (process %d) wrote to descriptor %d on %s is lost: %s; it ends with a failure",
	    s->facts.comm, s->pid, fd, s->host, strerror(-error));
	if (!unreported.for_daemon[0])
		(void)snprintf(unreported.for_daemon, sizeof(unreported.for_daemon),
			       "some of what it wrote to descriptor %d is lost: %s", fd, strerror(-error));
	late_errors_tell_daemon(s);
}

bool late_errors_spoil_end(const struct shepherd *s)
{
	return unreported.any || s->late_errors;
}

uint64_t late_errors_status(uint64_t status)
{
	return status & 0xff ? status : EX_IOERR;
}

void late_errors_note(struct shepherd *s, int fd, int error)
{
	struct late_error **at = find(s, fd);

	undo_note_effect(s, EFFECT_WRITE_FAILED, nullptr);
	log_warn("process %d: what it wrote ahead by descriptor %d is lost: %s", s->pid, fd, strerror(-error));
	if (*at)
		return;
	*at = malloc(sizeof(**at));
	if (*at)
		**at = (struct late_error){.fd = fd, .error = error};
	else
		tell(s, fd, error);
}

static bool ends_process(const struct deputy *d)
{
	return sysc_ends_process(d->call.m.nr, d->call.m.args, d->s->threads_n == 1);
}

/* Calls that close a descriptor and report no error of that: dup(2), close_range(2). */
static bool closes_silently(const struct deputy *d, uint32_t fd)
{
	const uint64_t *args = d->call.m.args;

	switch (call_is(&d->call.m)) {
	case SYSC_IS_REPLACE:
		return (uint32_t)args[1] == fd && (uint32_t)args[0] != fd;
	case SYSC_IS_CLOSE_RANGE:
		return (uint32_t)args[0] <= fd && fd <= (uint32_t)args[1] && !(args[2] & CLOSE_RANGE_CLOEXEC);
	default:
		return ends_process(d);
	}
}

void late_errors_before(struct deputy *d)
{
	for (struct late_error **at = &d->s->late_errors; *at;) {
		int fd = (*at)->fd;

		if (sysc_transfer(d->call.m.nr).writes && (int)d->call.m.args[0] == fd)
			d->call.args[COUNT_ARG] = 0;
		if (closes_silently(d, (uint32_t)fd))
			tell(d->s, fd, take(at));
		else
			at = &(*at)->next;
	}
	if (ends_process(d) && (unreported.any || far_writes_are_lost(d->s->run_dir, d->s->pid)))
		d->call.args[0] = late_errors_status(d->call.m.args[0]);
}

/* A write that another thread had under way when the error came has done its work. */
static bool reports(const struct deputy *d, int64_t ret)
{
	enum sysc_meaning is = call_is(&d->call.m);

	if (is == SYSC_IS_CLOSE) /* the descriptor is gone even if it fails */
		return !image_is_restart(ret);
	return ret == 0 && (sysc_transfer(d->call.m.nr).writes || is == SYSC_IS_SYNC_FILE);
}

int64_t late_errors_result(struct deputy *d, int64_t ret)
{
	struct late_error **at = find(d->s, (int)d->call.m.args[0]);

	return *at && reports(d, ret) ? take(at) : ret;
}

void late_errors_tell_owner(struct shepherd *s)
{
	while (s->late_errors) {
		int fd = s->late_errors->fd;

		tell(s, fd, take(&s->late_errors));
	}
}

void late_errors_forget(struct shepherd *s)
{
	while (s->late_errors)
		(void)take(&s->late_errors);
	memset(&unreported, 0, sizeof(unreported));
}
