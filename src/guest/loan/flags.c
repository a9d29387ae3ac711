/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What libraries ask about a file that they have just opened: its attributes, its flags, its position, its path, and
 * whether it is a terminal. Each question would double the trips of a program that goes through many small files.
 * Promise: home would give the same answer. Must not: keep a file for long that home lent before it was written.
 *
 * Such a file is on trial (FILE_NEW). Home has looked at the free space only at the open(), and cannot offer direct or
 * temporary files while writes may be ahead. So the file goes back unless its first writes follow at once.
 */
#include "lent.h"
#include "guest/core/forward.h"
#include "guest/core/link.h"
#include "guest/core/memory.h"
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
	for (size_t i = 0; i < a->threads_n; i++) {
		const struct agent_call *c = &a->threads[i]->call;
		uint64_t flags;

		if (c->phase != CALL_AT_HOME || c->seq != seq || !sysc_opens(c->nr, c->args, &flags))
			continue;
		f->touched = false;
		f->cloexec = flags & O_CLOEXEC;
		if (!(flags & ~(uint64_t)(FLAGS_KEPT | FLAGS_SPENT)))
			f->flags = (int)(flags & FLAGS_KEPT) | LARGE_FILE; /* the kernel adds that to each */
	}
}

void opens_begin_trial(struct guest_file *f)
{
	f->trial = FILE_OFTEN;
}

bool opens_trial_has_expired(const struct guest_file *f)
{
	return f->trial && clock_mono_ns() - f->moment.ns > TRIAL_NS;
}

/* Also by a lock, which the shepherd's copy of the descriptor would hold for a moment after the process is killed. */
bool opens_trial_ends_by(const struct guest_file *f, unsigned nr, const uint64_t args[6])
{
	return f->trial && (f->touched || ((int)args[0] != f->fd && sysc_has_path(nr)));
}

static int answer_call(struct agent *a, const struct seccomp_notif *req, int64_t ret)
{
	int r = agent_answer(a, req->id, ret, 0);

	return r < 0 ? r : 1;
}

static bool names_nothing(struct agent *a, uint64_t path)
{
	char first;

	return agent_read_argument(a, path, &first, 1) == 0 && !first;
}

/* Others may change the attributes, in spite of a lease. Without a mode they are not as the guest would see them. */
static bool attributes_hold(const struct agent *a, const struct guest_file *f)
{
	return ((const struct stat *)f->attributes)->st_mode && files_are_undisturbed(a, &f->moment) &&
	       epoch_is_recent(a, (int64_t)(clock_mono_ns() - f->moment.ns), MOMENT_NS);
}

static int serve_attributes(struct agent *a, const struct seccomp_notif *req, struct guest_file *f, uint64_t to)
{
	if (!attributes_hold(a, f) || agent_mem_write(a, to, f->attributes, sizeof(f->attributes)) < 0)
		return 0;
	return answer_call(a, req, 0);
}

int file_statx(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_file_statx m;

	if (wire_file_statx_decode(&m, body, n) < 0 || m.attributes.len != sizeof(a->files->statx.attributes))
		return -EPROTO;
	a->files->statx.file = m.file;
	a->files->statx.mask = m.mask;
	memcpy(a->files->statx.attributes, m.attributes.data, m.attributes.len);
	return 0;
}

static int serve_statx(struct agent *a, const struct seccomp_notif *req, struct guest_file *f)
{
	const __u64 *args = req->data.args;
	const struct files *all = a->files;

	if (!all->statx.mask || all->statx.file != f->id || all->statx.mask != (uint32_t)args[3] ||
	    (uint32_t)args[2] != AT_EMPTY_PATH || !names_nothing(a, args[1]) || !attributes_hold(a, f) ||
	    agent_mem_write(a, args[4], all->statx.attributes, sizeof(all->statx.attributes)) < 0)
		return 0;
	return answer_call(a, req, 0);
}

int file_path(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_file_path m;

	if (wire_file_path_decode(&m, body, n) < 0 || !m.path.len)
		return -EPROTO;
	a->files->path.file = m.file;
	a->files->path.len = m.path.len;
	memcpy(a->files->path.text, m.path.data, m.path.len);
	return 0;
}

/* clang asks for the true name of each header. */
int opens_serve_path(struct agent *a, const struct seccomp_notif *req)
{
	const struct files *all = a->files;
	const struct guest_file *f = all->path.len ? lent_by_id(a, all->path.file) : NULL;
	char link[FILE_LINK_SIZE], asked[FILE_LINK_SIZE];
	struct sysc_question q;
	size_t n;

	if (!f)
		return 0;
	q = sysc_question((unsigned)req->data.nr, (const uint64_t *)req->data.args);
	if (q.asks != SYSC_ASKS_LINK || q.size < all->path.len || !attributes_hold(a, f))
		return 0;
	n = (size_t)snprintf(link, sizeof(link), FILE_LINK, f->fd) + 1;
	if (agent_read_argument(a, q.path, asked, n) < 0 || memcmp(asked, link, n) != 0 ||
	    agent_mem_write(a, q.out, all->path.text, all->path.len) < 0)
		return 0;
	return answer_call(a, req, all->path.len);
}

/* As gawk, Tcl, ffmpeg and binutils do after each open(). Home sets the flag before the next call, so before any
 * execve(). */
static int set_cloexec(struct agent *a, const struct seccomp_notif *req, struct guest_file *f)
{
	int r = f->cloexec ? 0 : wire_file_cloexec_encode(&(struct wire_file_cloexec){(uint32_t)f->fd}, link_out(a->link));

	f->cloexec = true;
	return r < 0 ? r : answer_call(a, req, 0);
}

/* By fcntl(), or ioctl(FIOCLEX). */
static int serve_flags(struct agent *a, const struct seccomp_notif *req, struct guest_file *f)
{
	if (!f->flags || f->touched) /* ioctl(FIONBIO) and F_SETFD need not take the file home */
		return 0;
	if (req->data.nr == SYS_ioctl)
		return set_cloexec(a, req, f);
	switch (req->data.args[1]) {
	case F_GETFL:
		return answer_call(a, req, f->flags);
	case F_GETFD:
		return answer_call(a, req, f->cloexec ? FD_CLOEXEC : 0);
	case F_SETFD:
		return req->data.args[2] == FD_CLOEXEC ? set_cloexec(a, req, f) : 0;
	default:
		return 0;
	}
}

/* Until its first write or other seek, the position is 0, or the end to which a library goes before it appends. */
static int serve_seek(struct agent *a, const struct seccomp_notif *req, struct guest_file *f)
{
	uint64_t size = (uint64_t)((const struct stat *)f->attributes)->st_size, whence = req->data.args[2];
	int r;

	if (f->trial != FILE_OFTEN || req->data.args[1])
		return 0;
	if (whence == SEEK_CUR)
		return answer_call(a, req, (int64_t)f->position);
	if (whence != SEEK_END || size > AT_MOST || !attributes_hold(a, f))
		return 0;
	r = positions_set(a, f, size);
	if (r == 0)
		r = answer_call(a, req, (int64_t)size);
	writes_send_soon(a);
	return r;
}

int opens_serve(struct agent *a, const struct seccomp_notif *req, struct guest_file *f)
{
	const __u64 *args = req->data.args;

	switch (req->data.nr) {
	case SYS_fstat:
		return serve_attributes(a, req, f, args[1]);
	case SYS_newfstatat:
		return args[3] == AT_EMPTY_PATH && names_nothing(a, args[1]) ? serve_attributes(a, req, f, args[2]) : 0;
	case SYS_statx:
		return serve_statx(a, req, f);
	case SYS_ioctl:
		if ((uint32_t)args[1] == FIOCLEX)
			return serve_flags(a, req, f);
		if (!sysc_asks_terminal(SYS_ioctl, (const uint64_t *)args) ||
		    f->pipe.heard_ns) /* that may be a terminal */
			return 0;
		return f->written ? answer_call(a, req, -ENOTTY) : reads_answer(a, req, f, f->position, -ENOTTY);
	case SYS_fcntl:
		return serve_flags(a, req, f);
	case SYS_lseek:
		return serve_seek(a, req, f);
	case SYS_fadvise64: /* content comes ahead anyway */
		return !f->written && !args[1] && !args[2] && args[3] == POSIX_FADV_SEQUENTIAL ? answer_call(a, req, 0)
											       : 0;
	default:
		return 0;
	}
}
