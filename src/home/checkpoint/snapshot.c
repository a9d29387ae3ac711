/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records the deputy's descriptors, mappings and signal masks at a checkpoint, and restores them. undo/undo.c keeps the
 * journal in between.
 * Promise: after snapshot_restore(), home is as if the process had only been stopped since the checkpoint. Must not:
 * release or prolong a lock.
 */
#include "snapshot.h"
#include "home/core/buffers.h"
#include "home/core/deputy.h"
#include "home/core/mailbox.h"
#include "home/loan/loans.h"
#include "undo/appends.h"
#include "undo/inputs.h"
#include "undo/undo.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/sock.h"

/* The search for other users of file positions may take this long. The remaining files count as shared. */
#define SEARCH_NS (200 * NSEC_PER_MSEC)

void snapshot_check(struct shepherd *s)
{
	if (undo_holds(s) && !loans_sharers_sleep(s))
		undo_note_effect(s, EFFECT_POSITION, nullptr);
	appends_check(s);
	inputs_check(s, INPUTS_SOME);
}

static int each_descriptor(struct shepherd *s, int (*fn)(struct shepherd *s, int fd))
{
	_cleanup_closedir_ DIR *dir = nullptr;
	const struct dirent *e;
	int r = 0;

	dir = opendir(proc_path(s->pid, "fdinfo"));
	if (!dir)
		return -errno;
	while (r == 0 && (e = readdir(dir)))
		r = e->d_name[0] == '.' ? 0 : fn(s, (int)strtol(e->d_name, nullptr, 10));
	return r;
}

static int note_descriptor(struct shepherd *s, int fd)
{
	struct undo *u = s->undo;
	struct undo_descriptor x = undo_describe(s, fd), *v = u->fds;
	struct proc_fd info = {0};
	int r = x.kind == UNDO_FILE ? proc_read_fd(s->pid, fd, &info) : 0;

	if (r == 0 && (size_t)fd >= u->fds_n)
		v = reallocarray(v, (size_t)fd + 1, sizeof(*v));
	if (r < 0 || !v)
		return r < 0 ? r : -ENOMEM;
	for (u->fds = v; u->fds_n <= (size_t)fd;)
		v[u->fds_n++] = (struct undo_descriptor){.copy = -1};
	x.state = FD_OLD;
	x.position = info.position;
	x.read_only = !(info.flags & O_ACCMODE);
	x.cloexec = info.flags & O_CLOEXEC;
	x.locked = info.locked;
	x.own = x.kind == UNDO_FILE && !(info.flags & O_PATH) &&
		loans_position_is_own(s, fd, clock_mono_ns() < u->taken_ns + SEARCH_NS);
	v[fd] = x;
	return 0;
}

static int note_mappings(struct shepherd *s)
{
	struct image_maps *m = &s->undo->files;
	int r = undo_read_mappings(s, m);
	size_t n = 0;

	for (size_t i = 0; r == 0 && i < m->n; i++) {
		if ((m->v[i].file || (m->v[i].flags & VMA_NAMELESS)) && m->v[i].start - MAILBOX_AT >= mailbox_size(s))
			m->v[n++] = m->v[i];
	}
	m->n = n;
	return r;
}

/* Other processes cannot write to a file that the process maps shared and writable: memory/leases.c. */
static void note_mapped_inputs(struct shepherd *s)
{
	const struct image_maps *m = &s->undo->files;

	for (size_t i = 0; undo_holds(s) && i < m->n; i++) {
		const struct image_vma *v = &m->v[i];
		bool writes = (v->flags & VMA_SHARED) && (v->prot & PROT_WRITE);

		if (v->file && !writes && (i == 0 || v->file != v[-1].file))
			inputs_note_mapping(s, v);
	}
}

int snapshot_take(struct shepherd *s, struct err *e)
{
	int r;

	undo_release(s);
	s->undo->taken_ns = clock_mono_ns();
	loans_forget_sharers(s);
	r = each_descriptor(s, note_descriptor);
	if (r == 0)
		r = note_mappings(s);
	if (r < 0) {
		undo_release(s);
		return err_set(e, r, "its descriptors and mappings cannot be read: %s", strerror(-r));
	}
	undo_note_masks(s);
	s->undo->state = UNDO_HOLDS;
	note_mapped_inputs(s);
	return undo_holds(s) ? 0 : err_set(e, -ENOMEM, "the files that it maps cannot be watched");
}

/* Injects a call into the main thread. Returns its result, or -errno. */
static int inject(struct shepherd *s, unsigned nr, uint64_t a0, uint64_t a1, uint64_t a2, uint64_t a3)
{
	int64_t v;
	int r = tracee_syscall(main_tracee(s), &v, nr, a0, a1, a2, a3, 0, 0);

	return r < 0 ? r : (int)v;
}

static int close_new(struct shepherd *s, int fd)
{
	return undo_is_old(s, fd) ? 0 : inject(s, SYS_close, (uint64_t)fd, 0, 0, 0);
}

struct parcel {
	struct msghdr m;
	struct iovec v;
	uint8_t control[CMSG_SPACE(sizeof(int))] __attribute__((aligned(8)));
	int pair[2];
	char byte;
};

/* The deputy may not take a descriptor from the shepherd, so it makes a socket pair to receive it. Returns its number
 * in the deputy. */
static int pass_to_deputy(struct shepherd *s, int own)
{
	_cleanup_close_ int end = -1;
	struct parcel p = {0};
	uint64_t at;
	int fd, r = buffers_aside(s->threads[0], &at);

	if (r < 0)
		return r;
	p.v = (struct iovec){(void *)(at + offsetof(struct parcel, byte)), 1};
	p.m = (struct msghdr){.msg_iov = (void *)(at + offsetof(struct parcel, v)),
			      .msg_iovlen = 1,
			      .msg_control = (void *)(at + offsetof(struct parcel, control)),
			      .msg_controllen = sizeof(p.control)};
	r = tracee_write(main_tracee(s), at, &p, sizeof(p));
	if (r == 0)
		r = inject(s, SYS_socketpair, AF_UNIX, SOCK_DGRAM, 0, at + offsetof(struct parcel, pair));
	if (r == 0)
		r = tracee_read(main_tracee(s), at, &p, sizeof(p));
	if (r == 0)
		end = proc_copy_fd(s->pid, p.pair[1]);
	if (r == 0)
		r = end < 0 ? end : (int)sock_send_fd(end, "", 1, own);
	if (r >= 0)
		r = inject(s, SYS_close, (uint64_t)p.pair[1], 0, 0, 0);
	if (r >= 0)
		r = inject(s, SYS_recvmsg, (uint64_t)p.pair[0], at, MSG_DONTWAIT, 0);
	if (r >= 0)
		r = inject(s, SYS_close, (uint64_t)p.pair[0], 0, 0, 0);
	if (r >= 0)
		r = tracee_read(main_tracee(s), at, &p, sizeof(p));
	memcpy(&fd, p.control + CMSG_LEN(0), sizeof(fd));
	if (r < 0)
		return r;
	return p.m.msg_flags & MSG_CTRUNC ? -EMFILE : fd;
}

static int put_back(struct shepherd *s, int fd, const struct undo_descriptor *x)
{
	int got = pass_to_deputy(s, x->copy), r = got;

	if (r >= 0 && got != fd)
		r = inject(s, SYS_dup3, (uint64_t)got, (uint64_t)fd, 0, 0);
	if (r >= 0 && got != fd)
		r = inject(s, SYS_close, (uint64_t)got, 0, 0, 0);
	return r < 0 ? r : inject(s, SYS_fcntl, (uint64_t)fd, F_SETFD, x->cloexec ? FD_CLOEXEC : 0, 0);
}

static int set_position(struct shepherd *s, int fd, const struct undo_descriptor *x)
{
	int64_t position = x->moved || x->written ? appends_position(s, x) : -1;
	_cleanup_close_ int same = position < 0 ? -1 : proc_copy_fd(s->pid, fd);

	if (position < 0)
		return 0;
	if (same < 0)
		return same;
	return lseek(same, position, SEEK_SET) < 0 ? -errno : 0;
}

int snapshot_restore(struct shepherd *s, struct err *e)
{
	struct undo *u = s->undo;
	int r = appends_take_back(s);

	if (r == 0 && !undo_holds(s))
		return err_set(e, -ESTALE, "another process has used its output just as that was taken back");
	if (r == 0)
		r = each_descriptor(s, close_new);
	for (size_t fd = 0; r == 0 && fd < u->fds_n; fd++) {
		r = u->fds[fd].state == FD_CLOSED ? put_back(s, (int)fd, &u->fds[fd]) : 0;
		if (r == 0)
			r = set_position(s, (int)fd, &u->fds[fd]);
	}
	if (r == 0)
		r = undo_set_masks(s, 0);
	return r < 0 ? err_set(e, r, "its files cannot be put back: %s", strerror(-r)) : 0;
}
