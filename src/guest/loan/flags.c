/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What libraries ask about a file that they have just opened: its flags, its position, and
 * whether it is a terminal. Each question would double the trips of a program that goes through many small files.
 * Promise: home would give the same answer. Must not: keep a file for long that home lent before it was written.
 *
 * Such a file is on trial. Home has looked at the free space only at the open(), and cannot offer direct or
 * temporary files while writes may be ahead. So the file goes back unless its first writes follow at once.
 */
#include "lent.h"
#include "guest/cache/cache.h"
#include "guest/core/link.h"
#include "guest/memory/access.h"
#include "guest/core/threads.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "syscalls/question.h"
#include "wire/names.h"

#define TRIAL_NS (25 * NSEC_PER_MSEC)
/* Flags of open() that the file keeps, and those that it does not: do_dentry_open() in fs/open.c. */
#define FLAGS_KEPT (O_ACCMODE | O_APPEND | O_NONBLOCK | O_NOFOLLOW | O_NOATIME | LARGE_FILE)
#define FLAGS_SPENT (O_CREAT | O_EXCL | O_NOCTTY | O_TRUNC | O_CLOEXEC)

void opens_note(const struct agent *a, struct guest_file *f, uint64_t seq)
{
	f->touched = true; /* unless it is new */
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		const struct agent_call *c = &a->guest.threads[i]->call;
		uint64_t flags;

		if (c->phase != CALL_AT_HOME || c->seq != seq || !sysc_opens(c->nr, c->args, &flags))
			continue;
		f->touched = false;
		f->cloexec = flags & O_CLOEXEC;
		if (!(flags & ~(uint64_t)(FLAGS_KEPT | FLAGS_SPENT)))
			f->flags = (int)(flags & FLAGS_KEPT) | LARGE_FILE; /* the kernel adds that to each */
	}
}

bool opens_trial_has_expired(const struct guest_file *f)
{
	return f->trial && clock_mono_ns() - f->used_ns > TRIAL_NS;
}

/* Also by a lock, which the shepherd's copy of the descriptor would hold for a moment after the process is killed. */
bool opens_trial_ends_by(const struct guest_file *f, unsigned nr, const uint64_t args[6])
{
	return f->trial && (f->touched || ((int)args[0] != f->loan.fd && sysc_has_path(nr)));
}

/* As gawk, Tcl, ffmpeg and binutils do after each open(). Home sets the flag before the next call, so before any
 * execve(). */
static int set_cloexec(struct agent *a, const struct seccomp_notif *req, struct guest_file *f)
{
	const struct wire_loan_sync m = {.loan = f->loan.id, .what = LOAN_SYNC_CLOEXEC};
	int r = f->cloexec ? 0 : wire_loan_sync_encode(&m, link_out(a->link));

	f->cloexec = true;
	return r < 0 ? r : answer_value(&a->guest, req->id, 0);
}

static int serve_flags(struct agent *a, const struct seccomp_notif *req, struct guest_file *f, enum sysc_meaning is)
{
	if (!f->flags || f->touched) /* ioctl(FIONBIO) and F_SETFD need not take the file home */
		return CALL_PASSES;
	if (is == SYSC_IS_GET_FLAGS)
		return answer_value(&a->guest, req->id, f->flags);
	if (is == SYSC_IS_GET_CLOEXEC)
		return answer_value(&a->guest, req->id, f->cloexec ? FD_CLOEXEC : 0);
	return is == SYSC_IS_CLOEXEC_ON || req->data.args[2] == FD_CLOEXEC ? set_cloexec(a, req, f) : CALL_PASSES;
}

/* Until its first write or other seek, the position is 0, or the end to which a library goes before it appends. */
static int serve_seek(struct agent *a, const struct seccomp_notif *req, struct guest_file *f)
{
	uint64_t size, whence = req->data.args[2];
	int r;

	if (f->trial != FILE_OFTEN || req->data.args[1])
		return 0;
	if (whence == SEEK_CUR)
		return answer_value(&a->guest, req->id, (int64_t)f->position);
	if (whence != SEEK_END || !cache_size_of(a, f->loan.fd, &size) || size > AT_MOST)
		return 0;
	r = positions_set(a, f, size);
	if (r == 0)
		r = answer_value(&a->guest, req->id, (int64_t)size);
	writes_send_soon(a);
	return r;
}

int opens_serve(struct agent *a, const struct seccomp_notif *req, struct guest_file *f)
{
	const uint64_t *args = call_args(req);
	bool leased = f->loan.kind == LOAN_READ;

	switch (call_is(req)) {
	case SYSC_IS_ISATTY:
		return leased ? reads_answer(a, req, f, f->position, -ENOTTY)
			      : answer_value(&a->guest, req->id, -ENOTTY);
	case SYSC_IS_GET_FLAGS:
	case SYSC_IS_GET_CLOEXEC:
	case SYSC_IS_SET_CLOEXEC:
	case SYSC_IS_CLOEXEC_ON:
		return serve_flags(a, req, f, call_is(req));
	case SYSC_IS_SEEK:
		return serve_seek(a, req, f);
	case SYSC_IS_ADVISE: /* content comes ahead anyway */
		return leased && !args[1] && !args[2] && args[3] == POSIX_FADV_SEQUENTIAL
			   ? answer_value(&a->guest, req->id, 0)
			   : CALL_PASSES;
	default:
		return CALL_PASSES;
	}
}
