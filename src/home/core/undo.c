/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The deputy's descriptors, mappings and signal masks at the checkpoint, and the way back to them.
 * Promise: after undo_take_back() home is as if the process had only been stopped since. Must not: keep a file open for
 * longer than the checkpoint holds; release or prolong a lock.
 *
 *          undo_watch()             undo_begin()
 *   IDLE ---------------> WATCHES ----------------> HOLDS
 *    ^-----------------------'------------------------'
 *                          an effect
 *
 * While it holds, each newer descriptor only reads a file or a plain device: any other would have been an effect.
 */
#include "undo.h"
#include "appends.h"
#include "buffers.h"
#include "deputy.h"
#include "home/loan/loans.h"
#include "inputs.h"
#include "mailbox.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/major.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/sock.h"

#define SEARCH_NS (200 * NSEC_PER_MSEC) /* for other users of positions; the rest count as shared */
#define FIRST_QUEUED 32 /* the kernel's SIGRTMIN, below that of the C library */
#define CONSOLES 64 /* higher minors of TTY_MAJOR are serial lines */

struct undo *undo_new(void)
{
	struct undo *u = calloc(1, sizeof(*u));

	if (u)
		u->effect = EFFECT_NONE;
	return u;
}

/* ---- what a descriptor stands for ------------------------------------------------------------------------------ */

/* Regular files of the kernel from which a read takes something. */
static bool is_queue(const char *link)
{
	static const char *const queues[] = {"/proc/kmsg", "/sys/kernel/tracing/", "/sys/kernel/debug/",
					     "/dev/mqueue/"};
	char path[32] = "";

	if (readlink(link, path, sizeof(path) - 1) < 0 || path[0] != '/')
		return true;
	for (size_t i = 0; i < ARRAY_SIZE(queues); i++) {
		if (strncmp(path, queues[i], strlen(queues[i])) == 0)
			return true;
	}
	return false;
}

/* Documentation/admin-guide/devices.txt of the kernel. The master of a pseudo-terminal is another program's input. */
static enum undo_kind kind_of_device(unsigned major, unsigned minor)
{
	if (major == MEM_MAJOR)
		return minor == 3 || minor == 5 ? UNDO_SINK : minor == 8 || minor == 9 ? UNDO_SOURCE : UNDO_STREAM;
	if (major - UNIX98_PTY_SLAVE_MAJOR < UNIX98_PTY_MAJOR_COUNT || (major == TTY_MAJOR && minor < CONSOLES) ||
	    (major == TTYAUX_MAJOR && minor < 2))
		return UNDO_TERMINAL;
	return UNDO_STREAM;
}

/* No file server is asked. */
static struct undo_descriptor describe(const struct shepherd *s, int fd)
{
	struct undo_descriptor x = {.copy = -1};
	struct statx st;
	const char *link = proc_path(s->pid, "fd/%d", fd);

	if (statx(AT_FDCWD, link, AT_STATX_DONT_SYNC, STATX_TYPE | STATX_INO, &st) < 0)
		return x;
	if (S_ISCHR(st.stx_mode))
		x.kind = kind_of_device(st.stx_rdev_major, st.stx_rdev_minor);
	else if (S_ISDIR(st.stx_mode) || (S_ISREG(st.stx_mode) && !is_queue(link)))
		x.kind = UNDO_FILE;
	x.device = makedev(st.stx_dev_major, st.stx_dev_minor);
	x.inode = st.stx_ino;
	return x;
}

/* NULL: it is newer than the checkpoint, or none holds. */
static struct undo_descriptor *old_descriptor(const struct shepherd *s, int fd)
{
	const struct undo *u = s->undo;

	return (size_t)fd < u->fds_n && u->fds[fd].state == FD_OLD ? &u->fds[fd] : NULL;
}

bool undo_is_old(const struct shepherd *s, int fd)
{
	return old_descriptor(s, fd);
}

enum undo_kind undo_kind_of(const struct shepherd *s, int fd)
{
	const struct undo_descriptor *x = old_descriptor(s, fd);

	return x ? x->kind : describe(s, fd).kind;
}

static bool is_plain(enum undo_kind kind)
{
	return kind != UNDO_STREAM && kind != UNDO_TERMINAL;
}

bool undo_is_plain(const struct shepherd *s, int fd)
{
	return (undo_holds(s) && !undo_is_old(s, fd)) || is_plain(undo_kind_of(s, fd));
}

/* To close any descriptor of a file ends the process's record locks on it: fcntl(2). */
static bool is_locked(const struct undo *u, const struct undo_descriptor *x)
{
	for (const struct undo_descriptor *other = u->fds; other < u->fds + u->fds_n; other++) {
		if (other->locked && other->device == x->device && other->inode == x->inode)
			return true;
	}
	return false;
}

/* ---- while it holds -------------------------------------------------------------------------------------------- */

static void release_all(struct shepherd *s)
{
	struct undo *u = s->undo;

	appends_end(s);
	inputs_end(s);
	while (u->fds_n)
		cleanup_closep(&u->fds[--u->fds_n].copy);
	free(take_ptr(u->fds));
	maps_release(&u->files);
	u->state = UNDO_IDLE;
	u->signals_n = 0;
	u->repeated = u->keeps_closed = false;
}

static void end_checkpoint(struct shepherd *s, bool by_effect)
{
	bool held = undo_holds(s);

	release_all(s);
	if (held)
		s->undo->ended(s, by_effect);
}

void undo_end(struct shepherd *s)
{
	end_checkpoint(s, false);
}

void undo_set_notifier(struct shepherd *s, int fd)
{
	appends_set_notifier(s, fd);
}

void undo_forget(struct shepherd *s)
{
	appends_forget(s);
	release_all(s);
	s->undo->effect = EFFECT_NONE;
}

void undo_watch(struct shepherd *s)
{
	s->undo->state = UNDO_WATCHES;
}

void undo_note_effect(struct shepherd *s, enum effect effect, const char *detail)
{
	struct undo *u = s->undo;

	if (effect == EFFECT_NONE || undo_is_idle(s))
		return;
	u->effect = effect;
	u->detail = detail;
	end_checkpoint(s, true);
}

void undo_note_repeated(struct shepherd *s)
{
	s->undo->repeated = undo_holds(s);
}

/* A real-time signal would lose its place in the queue, and one that the thread had blocked might wait for ever. */
static bool can_be_given_again(const struct deputy *d, int sig)
{
	const struct undo *u = d->s->undo;

	switch (sig) {
	case SIGPIPE: /* the call that has raised it is made again */
	case SIGXFSZ:
	case SIGCONT: /* to send one of these would undo a stop or a SIGCONT that has come since */
	case SIGTSTP:
	case SIGTTIN:
	case SIGTTOU:
		return false;
	default:
		for (size_t i = 0; i < u->signals_n; i++) {
			if (u->signals[i].info.si_signo == sig) /* two would become one */
				return false;
		}
		return sig < FIRST_QUEUED && !(d->image_mask >> (sig - 1) & 1);
	}
}

void undo_note_signal(struct deputy *d, const siginfo_t *info)
{
	struct undo *u = d->s->undo;

	if (undo_holds(d->s) && u->signals_n < ARRAY_SIZE(u->signals) && can_be_given_again(d, info->si_signo))
		u->signals[u->signals_n++] = (struct undo_signal){d->t.pid, *info};
	else
		undo_note_effect(d->s, EFFECT_SIGNAL, NULL);
}

void undo_note_guest_lives(struct shepherd *s)
{
	if (s->undo->signals_n)
		undo_note_effect(s, EFFECT_SIGNAL, NULL);
}

/* A descendant's standard output may be a pipe or file within the job, whose reader must not get anything twice. */
static bool is_output_of_job(const struct shepherd *s, int fd)
{
	const struct undo_descriptor *old = old_descriptor(s, fd);
	const struct undo *u = s->undo;
	struct undo_descriptor x;

	if (fd != STDOUT_FILENO && fd != STDERR_FILENO)
		return false;
	x = old ? *old : describe(s, fd);
	for (size_t i = 0; i < ARRAY_SIZE(u->outputs); i++) {
		if (x.inode && x.inode == u->outputs[i].inode && x.device == u->outputs[i].device)
			return true;
	}
	return false;
}

bool undo_note_output(struct shepherd *s, int fd, enum effect otherwise)
{
	bool repeats = (s->options & RUN_REPEAT_OUTPUT) && is_output_of_job(s, fd);

	if (repeats)
		undo_note_repeated(s);
	else
		undo_note_effect(s, otherwise, NULL);
	return repeats;
}

void undo_note_seek(struct shepherd *s, int fd)
{
	struct undo_descriptor *x = old_descriptor(s, fd);

	if (!x || x->kind != UNDO_FILE)
		return;
	x->moved = true;
	if (!x->own)
		undo_note_effect(s, EFFECT_POSITION, NULL);
}

bool undo_may_close_new(struct shepherd *s, int fd)
{
	struct undo_descriptor x = describe(s, fd);

	return is_plain(x.kind) && !is_locked(s->undo, &x);
}

bool undo_before_close(struct shepherd *s, int fd)
{
	struct undo_descriptor *x = old_descriptor(s, fd);

	if (!x)
		return undo_is_plain(s, fd);
	if (x->kind != UNDO_FILE || !x->read_only || !x->own || x->copy >= 0 || is_locked(s->undo, x))
		return false;
	x->copy = proc_copy_fd(s->pid, fd);
	x->state = FD_CLOSED;
	x->moved = s->undo->keeps_closed = true;
	return x->copy >= 0;
}

void undo_before_append(struct shepherd *s, int fd, int64_t at)
{
	struct undo_descriptor *x = old_descriptor(s, fd);

	if (!x || x->read_only) /* no checkpoint holds yet, or the call fails */
		return;
	if (x->copy < 0) /* From now on, a change of this file passes for the process's own. */
		inputs_check(s, INPUTS_SOME);
	if (!undo_holds(s))
		return;
	if (x->copy < 0)
		x->copy = proc_copy_fd(s->pid, fd);
	if (x->copy < 0)
		undo_note_effect(s, EFFECT_UNWATCHED, NULL);
	else
		appends_before(s, fd, x, at);
}

void undo_after_append(struct shepherd *s, int fd, int64_t at, uint64_t bytes)
{
	struct undo_descriptor *x = old_descriptor(s, fd);

	if (x && x->copy >= 0)
		appends_after(s, fd, x, at, bytes);
}

void undo_look(struct shepherd *s)
{
	if (undo_holds(s) && !loans_sharers_sleep(s))
		undo_note_effect(s, EFFECT_POSITION, NULL);
	appends_look(s);
	inputs_check(s, INPUTS_SOME);
}

/* Numbered as in s->maps. */
static int read_mappings(const struct shepherd *s, struct image_maps *ret)
{
	int r = maps_copy(ret, &s->maps);

	return r < 0 ? r : maps_read(ret, s->pid, false, NULL);
}

static bool is_still_mapped(const struct image_maps *now, const struct image_vma *v)
{
	const struct image_vma *there;

	for (uint64_t at = v->start; at < v->end; at = there->end) {
		there = maps_find(now, at);
		if (!there || there->file != v->file || ((there->flags ^ v->flags) & VMA_NAMELESS) ||
		    (v->file && there->offset - there->start != v->offset - v->start))
			return false;
	}
	return true;
}

void undo_look_at_mappings(struct shepherd *s)
{
	_cleanup_(maps_release) struct image_maps now = {0};
	const struct image_maps *files = &s->undo->files;
	bool same = undo_holds(s) && read_mappings(s, &now) == 0;

	for (size_t i = 0; same && i < files->n; i++)
		same = is_still_mapped(&now, &files->v[i]);
	if (!same && undo_holds(s))
		undo_note_effect(s, EFFECT_UNMAP, NULL);
}

/* ---- at the checkpoint ----------------------------------------------------------------------------------------- */

static int each_descriptor(struct shepherd *s, int (*fn)(struct shepherd *s, int fd))
{
	_cleanup_closedir_ DIR *dir = NULL;
	const struct dirent *e;
	int r = 0;

	dir = opendir(proc_path(s->pid, "fdinfo"));
	if (!dir)
		return -errno;
	while (r == 0 && (e = readdir(dir)))
		r = e->d_name[0] == '.' ? 0 : fn(s, (int)strtol(e->d_name, NULL, 10));
	return r;
}

static int note_descriptor(struct shepherd *s, int fd)
{
	struct undo *u = s->undo;
	struct undo_descriptor x = describe(s, fd), *v = u->fds;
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
	int r = read_mappings(s, m);
	size_t n = 0;

	for (size_t i = 0; r == 0 && i < m->n; i++) {
		if ((m->v[i].file || (m->v[i].flags & VMA_NAMELESS)) && m->v[i].start - MAILBOX_AT >= mailbox_size(s))
			m->v[n++] = m->v[i];
	}
	m->n = n;
	return r;
}

/* Others cannot write to a file that the process maps shared and writable: memory/leases.c. */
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

void undo_note_masks(struct shepherd *s)
{
	for (size_t i = 0; i < s->threads_n; i++)
		s->threads[i]->image_mask = s->threads[i]->t.saved_mask;
}

int undo_set_masks(struct shepherd *s, uint64_t besides)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < s->threads_n; i++) {
		r = tracee_mask_all(&s->threads[i]->t);
		s->threads[i]->t.saved_mask = s->threads[i]->image_mask | besides;
	}
	return r;
}

int undo_begin(struct shepherd *s, struct err *e)
{
	int r;

	release_all(s);
	s->undo->taken_ns = clock_mono_ns();
	loans_forget_sharers(s);
	r = each_descriptor(s, note_descriptor);
	if (r == 0)
		r = note_mappings(s);
	if (r < 0) {
		release_all(s);
		return err_set(e, r, "its descriptors and mappings cannot be read: %s", strerror(-r));
	}
	undo_note_masks(s);
	s->undo->state = UNDO_HOLDS;
	note_mapped_inputs(s);
	return undo_holds(s) ? 0 : err_set(e, -ENOMEM, "the files that it maps cannot be watched");
}

/* ---- going back ------------------------------------------------------------------------------------------------ */

/* The result, or -errno. */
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

/* The deputy may not take a descriptor from us, so we send it by a socket that it makes. Returns its number there. */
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
	return r < 0 ? r : p.m.msg_flags & MSG_CTRUNC ? -EMFILE : fd;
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
	return same < 0 ? same : lseek(same, position, SEEK_SET) < 0 ? -errno : 0;
}

int undo_take_back(struct shepherd *s, struct err *e)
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
