/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Judges calls by the column `undo=` of syscalls.tbl, and by what their descriptors refer to.
 * Promise: in doubt, a call is an effect. A foreseeable effect is recorded before it happens. Must not: cost a call
 * anything while no checkpoint holds or is wanted.
 */
#include "effects.h"
#include "inputs.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "image/tracee.h"

/* A socket or a file reports a pending error only once. These errors are never pending; ETIMEDOUT may be. */
static bool took_nothing(int64_t ret)
{
	return image_is_restart(ret) || ret == -EINTR || ret == -EAGAIN || ret == -ECHILD || ret == -ESPIPE ||
	       ret == -EBADF;
}

static bool moves_position(unsigned nr, const uint64_t args[6])
{
	if (sysc_is(nr, args) == SYSC_IS_SEEK)
		return args[1] || (int)args[2] != SEEK_CUR;
	return !sysc_transfer_made(nr, args).at;
}

static int64_t place_of(const struct wire_call *m)
{
	return sysc_transfer(m->nr).at ? (int64_t)m->args[3] : AT_POSITION;
}

static bool opens_to_read(unsigned nr, const uint64_t args[6])
{
	uint64_t flags;

	return sysc_opens(nr, args, &flags) && !(flags & (O_ACCMODE | O_CREAT | O_TRUNC));
}

void effects_before_write(struct shepherd *s, int fd, int64_t at)
{
	switch (undo_is_idle(s) ? UNDO_SINK : undo_kind_of(s, fd)) {
	case UNDO_FILE:
		undo_before_append(s, fd, at);
		break;
	case UNDO_TERMINAL:
		undo_note_repeated(s);
		break;
	case UNDO_SINK:
		break;
	default:
		undo_note_output(s, fd, EFFECT_OUTPUT);
	}
}

void effects_after_write(struct shepherd *s, int fd, int64_t at, uint64_t bytes)
{
	if (undo_holds(s))
		undo_after_append(s, fd, at, bytes);
}

/* Judges what can be known without the call's result. */
static void judge_ahead(struct shepherd *s, unsigned nr, const uint64_t args[6])
{
	int fd = (int)args[0];
	bool fine = true;

	switch (sysc_undo(nr, args)) {
	case SYSC_UNDO_NEVER:
		fine = false;
		break;
	case SYSC_UNDO_WAIT: /* MSG_WAITALL consumes a part, and keeps sleeping. */
		fine = sysc_goes_on(nr, args) == SYSC_ON_NOTHING;
		break;
	case SYSC_UNDO_POSITION:
		if (moves_position(nr, args))
			undo_note_seek(s, fd);
		inputs_note_descriptor(s, fd);
		break;
	case SYSC_UNDO_OPEN:
		fine = opens_to_read(nr, args);
		break;
	case SYSC_UNDO_CLOSE:
		fine = undo_before_close(s, fd);
		break;
	case SYSC_UNDO_CLOEXEC:
		fine = !undo_is_old(s, fd);
		break;
	default:
		break;
	}
	if (!fine)
		undo_note_effect(s, EFFECT_CALL, sysc_name(nr));
}

void effects_of_deferred(struct shepherd *s, unsigned nr, const uint64_t args[6])
{
	if (!undo_is_idle(s))
		judge_ahead(s, nr, args);
}

void effects_before_call(struct deputy *d)
{
	const struct wire_call *m = &d->call.m;

	d->call.appends = false;
	if (undo_is_idle(d->s))
		return;
	judge_ahead(d->s, m->nr, m->args);
	if (sysc_undo(m->nr, m->args) != SYSC_UNDO_APPEND)
		return;
	effects_before_write(d->s, (int)m->args[0], place_of(m));
	d->call.appends = true;
}

static bool has_taken(struct deputy *d, int64_t ret)
{
	const struct wire_call *m = &d->call.m;

	switch (sysc_undo(m->nr, m->args)) {
	case SYSC_UNDO_WAIT:
		return !took_nothing(ret);
	case SYSC_UNDO_FLUSH: /* EINVAL says that the descriptor has nothing to flush. */
		return ret < 0 && ret != -EINVAL && !took_nothing(ret);
	case SYSC_UNDO_POLL:
		return ret && !took_nothing(ret);
	case SYSC_UNDO_POSITION:
		return !took_nothing(ret) && !undo_is_plain(d->s, (int)m->args[0]);
	case SYSC_UNDO_OPEN:
		return ret >= 0 && !undo_may_close_new(d->s, (int)ret);
	default:
		return false;
	}
}

void effects_after_call(struct deputy *d, int64_t ret)
{
	const struct wire_call *m = &d->call.m;
	bool appended = d->call.appends;

	d->call.appends = false;
	if (undo_is_idle(d->s))
		return;
	if (appended && ret < 0 && !took_nothing(ret))
		undo_note_effect(d->s, EFFECT_WRITE_FAILED, nullptr);
	else if (appended)
		effects_after_write(d->s, (int)m->args[0], place_of(m), ret > 0 ? (uint64_t)ret : 0);
	else if (has_taken(d, ret))
		undo_note_effect(d->s, sysc_transfer(m->nr).reads ? EFFECT_INPUT : EFFECT_CALL, sysc_name(m->nr));
	inputs_note_call(d, ret);
}
