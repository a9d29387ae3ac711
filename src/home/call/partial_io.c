/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Completes calls that a move has cut short, such as a blocking write() of which a pipe has taken only a part.
 * Promise: the program sees what it would have seen without the move. The call returns when all is done, or when the
 * kernel has its own reason to end it. Must not: do any part twice, hold up the process for it, or delay its next move
 * for longer than the call lasts.
 *
 * The ptrace stop for a move makes the kernel return the count so far, which is recorded in d->part. On a host the
 * guest repeats the call, and the deputy does only the rest. At home the task does the rest while it is still traced,
 * because the last piece's result is not that of the whole call. The shepherd has by then reported that the process is
 * home, and stays only for this: move/linger.c.
 */
#include "partial_io.h"
#include "home/core/deputy.h"
#include "home/signal/ignored_signals.h"

#include <errno.h>
#include <linux/major.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <termios.h>
#include <unistd.h>

#include "base/file.h"

static int read_memory(void *ctx, uint64_t addr, void *p, size_t n)
{
	return tracee_read(ctx, addr, p, n);
}

static int next_piece(struct deputy *d, unsigned nr, const uint64_t args[6], uint64_t done, struct sysc_piece *ret)
{
	const struct sysc_memory mem = {read_memory, nullptr, &d->t};

	return sysc_rest(nr, args, done, &mem, ret);
}

static bool is_stream_socket(const struct shepherd *s, int fd)
{
	_cleanup_close_ int copy = proc_copy_fd(s->pid, fd);
	int type = 0;
	socklen_t n = sizeof(type);

	return copy >= 0 && getsockopt(copy, SOL_SOCKET, SO_TYPE, &type, &n) == 0 && type == SOCK_STREAM;
}

/* Under SO_PEEK_OFF, each peek advances the offset of the next. Such a call cannot restart, and returns what it has. */
static bool restarts_whole(const struct shepherd *s, unsigned nr, const uint64_t args[6], int64_t ret)
{
	_cleanup_close_ int copy = -1;
	int offset;
	socklen_t n = sizeof(offset);

	if (!sysc_begins_anew(nr, args, ret))
		return false;
	if (nr != SYS_recvfrom)
		return true;
	copy = proc_copy_fd(s->pid, (int)args[0]);
	return getsockopt(copy, SOL_SOCKET, SO_PEEK_OFF, &offset, &n) < 0 || offset < 0;
}

/* Returns true if the kernel would have continued the call on this descriptor. */
static bool goes_on(const struct shepherd *s, unsigned nr, const uint64_t args[6])
{
	enum sysc_on on = sysc_goes_on(nr, args);
	struct stat st;

	if (on == SYSC_ON_NOTHING)
		return false;
	if (stat(proc_path(s->pid, "fd/%d", (int)args[sysc_target(nr)]), &st) < 0)
		return false;
	if (on == SYSC_ON_ANY) /* A pipe gets only what has arrived and fits. The rest might wait for ever. */
		return !S_ISFIFO(st.st_mode);
	if (on == SYSC_ON_SOCKET)
		return S_ISSOCK(st.st_mode) && is_stream_socket(s, (int)args[0]);
	if (on == SYSC_ON_SOURCE)
		return S_ISCHR(st.st_mode) && major(st.st_rdev) == MEM_MAJOR; /* These are /dev/zero and its like. */
	return S_ISFIFO(st.st_mode) || S_ISSOCK(st.st_mode) || S_ISCHR(st.st_mode);
}

/* `args` describe the buffers in the task's memory now, and `own` are the arguments that the process has passed. */
static bool note_partial(struct deputy *d, unsigned nr, const uint64_t args[6], const uint64_t own[6], uint64_t done)
{
	struct sysc_piece piece;

	if (!done || !goes_on(d->s, nr, own) || next_piece(d, nr, args, done, &piece) <= 0)
		return false;
	d->part.bytes = done;
	d->part.nr = nr;
	memcpy(d->part.args, own, sizeof(d->part.args));
	return true;
}

void partial_freeze(struct deputy *d)
{
	struct regs *g = &d->image->regs;
	const uint64_t args[6] = REG_ARGS(g);

	d->part.bytes = 0;
	if ((int64_t)REG_CALL(g) < 0 || (int64_t)REG_RESULT(g) <= 0 || d->s->head.stopped)
		return;
	if (restarts_whole(d->s, (unsigned)REG_CALL(g), args, (int64_t)REG_RESULT(g)))
		REG_RESULT(g) = (uint64_t)-ERESTARTNOINTR_;
	else if (REG_CALL(g) == SYS_rt_sigtimedwait && ignored_came(d, (int)REG_RESULT(g)))
		REG_RESULT(g) = (uint64_t)-ERESTARTNOHAND_;
	else
		(void)!note_partial(d, (unsigned)REG_CALL(g), args, args, REG_RESULT(g));
}

void partial_for_host(struct deputy *d)
{
	if (d->part.bytes)
		REG_RESULT(&d->image->regs) = (uint64_t)-ERESTARTNOINTR_;
}

void partial_for_home(const struct deputy *d, struct regs *regs)
{
	if (d->part.bytes && REG_CALL(regs) == d->part.nr && image_is_restart((int64_t)REG_RESULT(regs)))
		REG_RESULT(regs) = d->part.bytes;
}

void partial_forget(struct deputy *d)
{
	if (d->part.nr != d->call.m.nr || memcmp(d->part.args, d->call.m.args, sizeof(d->part.args)) != 0)
		d->part.bytes = 0;
}

int partial_take_up(struct deputy *d)
{
	d->call.had = d->call.sum = d->part.bytes;
	d->part.bytes = 0;
	memcpy(d->call.whole, d->call.args, sizeof(d->call.whole));
	return d->call.sum ? partial_next(d) : 1;
}

int partial_next(struct deputy *d)
{
	struct sysc_piece piece;
	int r = next_piece(d, d->call.m.nr, d->call.whole, d->call.sum, &piece);

	if (r <= 0)
		return 0;
	d->call.nr = piece.nr;
	d->call.piece = piece.len;
	memcpy(d->call.args, piece.args, sizeof(d->call.args));
	return 1;
}

/* A socket reports a reset or a timeout once, and a clean end afterwards. The whole call would have left that error for
 * the next one, but a piece has taken it. It must become the call's result, in place of the count so far. */
static bool took_socket_error(const struct deputy *d, unsigned nr, const uint64_t args[6], int64_t ret)
{
	bool is_of_call = ret == -EINTR || ret == -EAGAIN || ret == -EFAULT || ret == -ENOMEM || image_is_restart(ret);

	if (ret >= 0 || ret == -EPIPE || is_of_call)
		return false;
	return is_stream_socket(d->s, (int)args[0]) || is_stream_socket(d->s, (int)args[sysc_target(nr)]);
}

bool partial_add(struct deputy *d, int64_t *ret)
{
	bool whole = *ret > 0 && (uint64_t)*ret == d->call.piece;

	if (d->call.sum && took_socket_error(d, d->call.m.nr, d->call.m.args, *ret))
		d->call.had = d->call.sum = 0;
	if (!d->call.sum)
		return false;
	d->call.sum += *ret > 0 ? (uint64_t)*ret : 0;
	*ret = (int64_t)d->call.sum;
	return whole;
}

bool partial_after(struct deputy *d, int64_t ret)
{
	bool ours = (d->call.met & CALL_MET_HANDLER) || ((d->call.met & CALL_MET_ASIDE) && ret > 0);
	bool by_signal = ret == -EINTR && !d->call.cut && !(d->call.met & CALL_MET_ASIDE);

	if (!ours && !by_signal)
		return false;
	if (ignored_waiting(d) < (ours ? 0 : 1))
		return false;
	d->call.undisturbed = true;
	if (sysc_did_nothing(d->call.m.nr, ret))
		return true; /* The call restarts unchanged. */
	if (ret <= 0 || !goes_on(d->s, d->call.m.nr, d->call.m.args))
		return false;
	d->call.sum = (uint64_t)ret;
	if (partial_next(d))
		return true;
	d->call.sum = 0;
	return false;
}

void partial_cut(struct deputy *d, int64_t *ret)
{
	/* A lasting error is left for the next call to find. */
	bool ended = *ret < 0 && *ret != -EINTR && !image_is_restart(*ret);
	bool whole = partial_add(d, ret);

	if (*ret <= 0 || d->signal || d->call.cut || (ended && !whole))
		return;
	if (restarts_whole(d->s, d->call.m.nr, d->call.m.args, *ret))
		*ret = -ERESTARTNOINTR_;
	else
		(void)!note_partial(d, d->call.m.nr, d->call.whole, d->call.m.args, (uint64_t)*ret);
}

/* Has the task at home make the next piece with its own syscall instruction. Returns 0 if no piece is left. */
static int go_on(struct deputy *d)
{
	struct regs regs = d->image->regs;
	struct sysc_piece piece;
	int r = next_piece(d, d->part.nr, d->part.args, d->part.bytes, &piece);

	if (r <= 0 || (d->filtered && piece.nr != d->part.nr))
		return 0;
	d->call.piece = piece.len;
	regs_set_call(&regs, REG_IP(&regs) - SYSCALL_SIZE, piece.nr, piece.args);
	r = tracee_set_regs(&d->t, &regs);
	if (r == 0)
		r = ignored_block(d);
	if (r == 0)
		r = tracee_resume(&d->t, TRACEE_TO_SYSCALL, 0);
	return r < 0 ? r : 1;
}

int partial_resume_at_home(struct deputy *d, const struct regs *regs, uint64_t deadline)
{
	int r;

	if (!d->part.bytes || REG_RESULT(regs) != d->part.bytes || d->signal || d->t.stop == TRACEE_GROUP)
		return 0;
	r = tracee_settle(&d->t, regs, deadline);
	ignored_forget(d->s); /* The process may have changed its signal actions at home. */
	/* The task has the registers of the piece, so it must not outlive the shepherd. */
	if (r == 0)
		r = tracee_exitkill(&d->t, true);
	if (r < 0)
		return r;
	d->image->regs = *regs;
	r = go_on(d);
	if (r > 0)
		d->state = DEPUTY_FINISHES;
	return r;
}

/* Gives the task the call's result, and detaches from it. `sig` is the signal of its delivery stop, or 0. */
static void let_go(struct deputy *d, int sig)
{
	struct regs regs = d->image->regs;

	REG_RESULT(&regs) = d->part.bytes;
	if (tracee_set_regs(&d->t, &regs) == 0)
		(void)!tracee_detach(&d->t, sig);
	d->state = DEPUTY_NONE;
}

void partial_stopped(struct deputy *d)
{
	struct regs regs;
	int64_t ret;
	int r = 0;

	switch (d->t.stop) {
	case TRACEE_ENDED:
		tracee_let_end(&d->t);
		d->state = DEPUTY_NONE;
		break;
	case TRACEE_EXIT:
		r = tracee_get_regs(&d->t, &regs);
		ret = (int64_t)REG_RESULT(&regs);
		if (r == 0 && ret > 0)
			d->part.bytes += (uint64_t)ret;
		if (r == 0 && took_socket_error(d, d->part.nr, d->part.args, ret))
			d->part.bytes = (uint64_t)ret;
		if (r < 0 || ret <= 0 || (uint64_t)ret != d->call.piece || go_on(d) <= 0)
			let_go(d, 0);
		break;
	case TRACEE_SIGNAL: /* The signal has arrived before the piece started. */
	case TRACEE_GROUP:
		let_go(d, d->t.stop == TRACEE_SIGNAL ? d->t.sig : 0);
		break;
	default:
		(void)!tracee_resume(&d->t, TRACEE_TO_SYSCALL, 0);
		break;
	}
}
