/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A read or a write of a file that is too long for one message (src/guest/loan/long_calls.c). We make it in parts, by
 * the guest's own open file; the deputy has no share in it, and home needs no memory for it. Promise: the call does all
 * that the kernel would have done, or is refused, and the process makes it at home. Must not: make one by a position
 * that another process shares, or that appends, as those rely on one whole call.
 *
 * The position moves to the call's end at once, so that other threads read behind it. It moves back if the
 * call ends early.
 */
#include "lent.h"
#include "direct.h"
#include "home/checkpoint/undo/effects.h"
#include "home/checkpoint/undo/inputs.h"
#include "home/transport/link.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/daemon.h"
#include "reply.h"
#include "home/transport/stats.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "wire/direct.h"

struct long_call {
	struct wire_call m;
	struct sysc_transfer is;
	uint64_t started_ns;
	int own;
	uint64_t at, bytes; /* in the file */
	uint64_t done, asked;
};

void long_call_forget(struct shepherd *s)
{
	if (s->loans->long_call)
		cleanup_closep(&s->loans->long_call->own);
	free(take_ptr(s->loans->long_call));
}

static int refuse_call(struct shepherd *s, uint64_t seq, bool stream)
{
	int r = wire_long_refused_encode(&(struct wire_long_refused){seq, stream}, link_out(s->link));

	long_call_forget(s);
	return r < 0 ? r : shepherd_send(s);
}

static int finish_call(struct shepherd *s, const struct long_call *c, int64_t ret)
{
	const struct wire_call m = c->m;

	call_count(s, &m);
	*(c->is.writes ? &s->bytes_in : &s->bytes_out) += c->done;
	if (s->trace)
		shepherd_say_call(s, &m, c->started_ns, ret, (struct wire_bytes){0});
	long_call_forget(s);
	return call_reply(s, &m, ret, (struct wire_bytes){0});
}

/* To where the call began. False: another thread has moved it. */
static bool move_back(const struct long_call *c)
{
	return c->is.at ||
	       (lseek(c->own, 0, SEEK_CUR) == (off_t)(c->at + c->bytes) && lseek(c->own, (off_t)c->at, SEEK_SET) >= 0);
}

/* At home, the kernel decides how far the call gets, and which signal is due. */
static int fail_call(struct shepherd *s, const struct long_call *c, int error)
{
	if (move_back(c))
		return refuse_call(s, c->m.seq, false);
	return finish_call(s, c, c->done ? (int64_t)c->done : error);
}

static int ask_ahead(struct shepherd *s, struct long_call *c)
{
	int r = 0;

	for (; r == 0 && c->asked < MIN(c->bytes, c->done + LONG_AHEAD); c->asked += LONG_PART_BYTES)
		r = wire_long_ask_encode(&(struct wire_long_ask){c->m.seq}, link_out(s->link));
	return r < 0 ? r : shepherd_send(s);
}

/* Would the deputy have something else to do first? */
static bool is_behind(struct shepherd *s, int fd)
{
	return deferred_names(s, fd) || s->late_errors || loans_need_stop(s);
}

static bool suits_write(const struct shepherd *s, const struct long_call *c, struct stat *ret)
{
	return writes_cannot_fail(s, c->own, ret) && writes_have_space(c->own, c->bytes) &&
	       !(fcntl(c->own, F_GETFL) & O_APPEND);
}

static bool suits_read(const struct long_call *c, struct stat *ret)
{
	int flags = fcntl(c->own, F_GETFL), mode = flags & O_ACCMODE;

	return (mode == O_RDONLY || mode == O_RDWR) && !(flags & (O_DIRECT | O_PATH)) && fstat(c->own, ret) == 0 &&
	       S_ISREG(ret->st_mode) && file_leases_tell_all(c->own);
}

static bool suits_call(struct shepherd *s, const struct long_call *c, int fd, struct stat *ret)
{
	return (c->is.writes ? suits_write(s, c, ret) : suits_read(c, ret)) &&
	       (c->is.at || direct_is_own(s, fd) ||
		sharers_find(s, (struct sharers_question){fd, .duplicates = true, .urgent = true}) == SHARERS_NONE);
}

/* Takes its range of the file, and moves the position. False: the call is refused. */
static bool find_place(struct long_call *c, uint64_t size)
{
	off_t at = c->is.at ? (off_t)c->m.args[3] : lseek(c->own, 0, SEEK_CUR);

	if (at < 0 || (uint64_t)at > INT64_MAX - c->bytes)
		return false;
	if (c->is.reads)
		c->bytes = MIN(c->bytes, size - MIN(size, (uint64_t)at));
	if (!c->is.at) /* as one step */
		at = lseek(c->own, (off_t)c->bytes, SEEK_CUR) - (off_t)c->bytes;
	c->at = (uint64_t)at;
	return at >= 0;
}

static int begin_call(struct shepherd *s, struct long_call *c)
{
	int fd = (int)c->m.args[0], r;
	mode_t type = lent_type(s, fd);
	struct stat st;

	if (type != S_IFREG || shepherd_moves(s) || !loans_are_allowed(s) || is_behind(s, fd))
		return refuse_call(s, c->m.seq, type == S_IFIFO || type == S_IFSOCK);
	c->own = lent_is_plain(s, fd) ? proc_copy_fd(s->pid, fd) : -1;
	if (c->own < 0 || !suits_call(s, c, fd, &st) || !find_place(c, (uint64_t)st.st_size))
		return refuse_call(s, c->m.seq, false);
	if (c->is.reads)
		inputs_note_descriptor(s, fd);
	if (!c->is.at)
		undo_note_seek(s, fd);
	if (c->is.reads)
		return c->bytes ? 0 : finish_call(s, c, 0);
	r = file_is_in_memory(c->own) ? writes_make_pages(s, fd, c->at, c->bytes) : 0;
	if (r > 0)
		return fail_call(s, c, -ENOMEM);
	return r < 0 ? r : ask_ahead(s, c);
}

int long_called(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_long_call m;
	struct sysc_transfer is;
	struct long_call *c;
	int r;

	if (wire_long_call_decode(&m, body, n) < 0 || s->loans->long_call || !m.bytes || m.bytes > INT32_MAX)
		return -EPROTO;
	is = sysc_transfer(m.nr);
	if (!(is.reads || is.writes) || is.flags || !threads_find(s, (pid_t)m.tid))
		return -EPROTO;
	c = s->loans->long_call = malloc(sizeof(*c));
	if (!c)
		return refuse_call(s, m.seq, false);
	*c = (struct long_call){.m = {.seq = m.seq, .tid = m.tid, .nr = m.nr},
				.is = is,
				.started_ns = clock_mono_ns(),
				.own = -1,
				.bytes = m.bytes};
	memcpy(c->m.args, m.args, sizeof(m.args));
	r = deferred_make_soon(s);
	return r < 0 ? r : begin_call(s, c);
}

/* nullptr: it is over, and the host does not know yet. */
static struct long_call *call_of(const struct shepherd *s, uint64_t seq)
{
	return s->loans->long_call && s->loans->long_call->m.seq == seq ? s->loans->long_call : nullptr;
}

/* Appends a LONG_PART. Returns its bytes, or -errno. */
static ssize_t read_part(struct shepherd *s, const struct long_call *c, uint32_t bytes)
{
	struct wire_long_part m = {.seq = c->m.seq};
	struct buf *out = link_out(s->link);
	size_t before = out->len;
	uint8_t *to;
	ssize_t got = wire_long_part_encode_reserve(&m, bytes, out, &to);

	if (got < 0)
		return got;
	got = pread(c->own, to, bytes, (off_t)(c->at + c->done));
	if (got == bytes)
		return got;
	out->len = before;
	return -EIO;
}

int long_asked(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_long_ask m;
	int r = wire_long_ask_decode(&m, body, n);
	struct long_call *c = r < 0 ? nullptr : call_of(s, m.seq);
	ssize_t got;

	if (!c)
		return r;
	if (!c->is.reads)
		return -EPROTO;
	got = read_part(s, c, (uint32_t)MIN(c->bytes - c->done, LONG_PART_BYTES));
	if (got < 0)
		return fail_call(s, c, (int)got);
	c->done += (uint64_t)got;
	return c->done == c->bytes ? finish_call(s, c, (int64_t)c->done) : shepherd_send(s);
}

int long_part(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_long_part m;
	int r = wire_long_part_decode(&m, body, n);
	struct long_call *c = r < 0 ? nullptr : call_of(s, m.seq);

	if (!c)
		return r;
	if (!c->is.writes || m.content.len > c->bytes - c->done)
		return -EPROTO;
	effects_before_write(s, (int)c->m.args[0], (int64_t)(c->at + c->done));
	r = m.content.len ? direct_put(c->own, m.content.data, m.content.len, c->at + c->done) : -EFAULT;
	if (r < 0)
		return fail_call(s, c, r);
	effects_after_write(s, (int)c->m.args[0], (int64_t)(c->at + c->done), m.content.len);
	c->done += m.content.len;
	return c->done == c->bytes ? finish_call(s, c, (int64_t)c->done) : ask_ahead(s, c);
}
