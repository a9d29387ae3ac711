/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The journal of what the deputy has done since a checkpoint. Every layer above reports to it. checkpoint/snapshot.c
 * fills it at the checkpoint, and uses it for a rollback.
 * Promise: a checkpoint holds only while all that has happened since can be undone. Must not: keep a file open for
 * longer than the checkpoint holds; release or prolong a lock.
 *
 *           undo_watch()            snapshot_take()
 *    IDLE ---------------> WATCHES ----------------> HOLDS
 *     ^-----------------------'------------------------'
 *                           an effect
 *
 * While a checkpoint holds, each newer descriptor only reads a file or a plain device. Any other would have been an
 * effect.
 */
#include "undo.h"
#include "appends.h"
#include "home/core/deputy.h"
#include "inputs.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/major.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/file.h"

#define FIRST_QUEUED 32 /* This is the kernel's SIGRTMIN, which lies below the C library's. */
#define CONSOLES 64 /* Higher minors of TTY_MAJOR are serial lines. */

struct undo *undo_new(void)
{
	struct undo *u = calloc(1, sizeof(*u));

	if (u)
		u->effect = EFFECT_NONE;
	return u;
}

/* ---- what a descriptor refers to -------------------------------------------------------------------------------- */

/* Returns true for the kernel's regular files whose data a read consumes. */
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

/* The numbers are from the kernel's Documentation/admin-guide/devices.txt. The master of a pseudo-terminal is another
 * program's input. */
static enum undo_kind kind_of_device(unsigned major, unsigned minor)
{
	bool is_null_or_zero = major == MEM_MAJOR && (minor == 3 || minor == 5);
	bool is_random = major == MEM_MAJOR && (minor == 8 || minor == 9);
	bool is_pty_slave = major - UNIX98_PTY_SLAVE_MAJOR < UNIX98_PTY_MAJOR_COUNT;
	bool is_console = (major == TTY_MAJOR && minor < CONSOLES) || (major == TTYAUX_MAJOR && minor < 2);

	if (is_null_or_zero)
		return UNDO_SINK;
	if (is_random)
		return UNDO_SOURCE;
	if (is_pty_slave || is_console)
		return UNDO_TERMINAL;
	return UNDO_STREAM;
}

/* No file server is asked. */
struct undo_descriptor undo_describe(const struct shepherd *s, int fd)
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

/* Returns nullptr if the descriptor is newer than the checkpoint, or if no checkpoint holds. */
static struct undo_descriptor *old_descriptor(const struct shepherd *s, int fd)
{
	const struct undo *u = s->undo;

	return (size_t)fd < u->fds_n && u->fds[fd].state == FD_OLD ? &u->fds[fd] : nullptr;
}

bool undo_is_old(const struct shepherd *s, int fd)
{
	return old_descriptor(s, fd);
}

enum undo_kind undo_kind_of(const struct shepherd *s, int fd)
{
	const struct undo_descriptor *x = old_descriptor(s, fd);

	return x ? x->kind : undo_describe(s, fd).kind;
}

static bool is_plain(enum undo_kind kind)
{
	return kind != UNDO_STREAM && kind != UNDO_TERMINAL;
}

bool undo_is_plain(const struct shepherd *s, int fd)
{
	return (undo_holds(s) && !undo_is_old(s, fd)) || is_plain(undo_kind_of(s, fd));
}

/* Closing any descriptor of a file releases the process's record locks on it: fcntl(2). */
static bool is_locked(const struct undo *u, const struct undo_descriptor *x)
{
	for (const struct undo_descriptor *other = u->fds; other < u->fds + u->fds_n; other++) {
		if (other->locked && other->device == x->device && other->inode == x->inode)
			return true;
	}
	return false;
}

/* ---- while a checkpoint holds ----------------------------------------------------------------------------------- */

void undo_release(struct shepherd *s)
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

	undo_release(s);
	if (held)
		s->undo->ended(s, by_effect);
}

void undo_end(struct shepherd *s)
{
	end_checkpoint(s, false);
}

void undo_drop_images(struct shepherd *s)
{
	link_free(take_ptr(s->undo->image));
	link_free(take_ptr(s->undo->next_image));
}

void undo_set_notifier(struct shepherd *s, int fd)
{
	appends_set_notifier(s, fd);
}

void undo_forget(struct shepherd *s)
{
	appends_forget(s);
	undo_release(s);
	s->undo->effect = EFFECT_NONE;
}

void undo_watch(struct shepherd *s)
{
	assert(undo_is_idle(s));
	s->undo->state = UNDO_WATCHES;
}

void undo_note_effect(struct shepherd *s, enum effect effect, const char *detail)
{
	struct undo *u = s->undo;

	assert(effect < EFFECT__MAX);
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
	case SIGPIPE: /* The call that has raised the signal is repeated. */
	case SIGXFSZ:
	case SIGCONT: /* Sending one of these would undo a stop or a SIGCONT that has arrived since. */
	case SIGTSTP:
	case SIGTTIN:
	case SIGTTOU:
		return false;
	default:
		for (size_t i = 0; i < u->signals_n; i++) {
			if (u->signals[i].info.si_signo == sig) /* Two equal signals would merge into one. */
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
		undo_note_effect(d->s, EFFECT_SIGNAL, nullptr);
}

void undo_note_guest_lives(struct shepherd *s)
{
	if (s->undo->signals_n)
		undo_note_effect(s, EFFECT_SIGNAL, nullptr);
}

/* A descendant's standard output may be a pipe or file within the job, whose reader must not get anything twice. */
static bool is_output_of_job(const struct shepherd *s, int fd)
{
	const struct undo_descriptor *old = old_descriptor(s, fd);
	const struct undo *u = s->undo;
	struct undo_descriptor x;

	if (fd != STDOUT_FILENO && fd != STDERR_FILENO)
		return false;
	x = old ? *old : undo_describe(s, fd);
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
		undo_note_effect(s, otherwise, nullptr);
	return repeats;
}

void undo_note_seek(struct shepherd *s, int fd)
{
	struct undo_descriptor *x = old_descriptor(s, fd);

	if (!x || x->kind != UNDO_FILE)
		return;
	x->moved = true;
	if (!x->own)
		undo_note_effect(s, EFFECT_POSITION, nullptr);
}

bool undo_may_close_new(struct shepherd *s, int fd)
{
	struct undo_descriptor x = undo_describe(s, fd);

	return is_plain(x.kind) && !is_locked(s->undo, &x);
}

bool undo_before_close(struct shepherd *s, int fd)
{
	struct undo_descriptor *x = old_descriptor(s, fd);

	if (!x)
		return undo_is_plain(s, fd);
	if (x->kind != UNDO_FILE || !x->read_only || !x->own)
		return false;
	if (x->copy >= 0 || is_locked(s->undo, x))
		return false;
	x->copy = proc_copy_fd(s->pid, fd);
	x->state = FD_CLOSED;
	x->moved = s->undo->keeps_closed = true;
	return x->copy >= 0;
}

void undo_before_append(struct shepherd *s, int fd, int64_t at)
{
	struct undo_descriptor *x = old_descriptor(s, fd);

	if (!x || x->read_only) /* No checkpoint holds yet, or the call will fail. */
		return;
	if (x->copy < 0) /* From now on, a change of this file passes for the process's own. */
		inputs_check(s, INPUTS_SOME);
	if (!undo_holds(s))
		return;
	if (x->copy < 0)
		x->copy = proc_copy_fd(s->pid, fd);
	if (x->copy < 0)
		undo_note_effect(s, EFFECT_UNWATCHED, nullptr);
	else
		appends_before(s, fd, x, at);
}

void undo_after_append(struct shepherd *s, int fd, int64_t at, uint64_t bytes)
{
	struct undo_descriptor *x = old_descriptor(s, fd);

	if (x && x->copy >= 0)
		appends_after(s, fd, x, at, bytes);
}

int undo_read_mappings(const struct shepherd *s, struct image_maps *ret)
{
	int r = maps_copy(ret, &s->maps);

	return r < 0 ? r : maps_read(ret, s->pid, false, nullptr);
}

static bool is_still_mapped(const struct image_maps *now, const struct image_vma *v)
{
	const struct image_vma *there;

	for (uint64_t at = v->start; at < v->end; at = there->end) {
		there = maps_find(now, at);
		if (!there || there->file != v->file || ((there->flags ^ v->flags) & VMA_NAMELESS))
			return false;
		if (v->file && there->offset - there->start != v->offset - v->start)
			return false;
	}
	return true;
}

void undo_check_mappings(struct shepherd *s)
{
	_cleanup_(maps_release) struct image_maps now = {0};
	const struct image_maps *files = &s->undo->files;
	bool same = undo_holds(s) && undo_read_mappings(s, &now) == 0;

	for (size_t i = 0; same && i < files->n; i++)
		same = is_still_mapped(&now, &files->v[i]);
	if (!same && undo_holds(s))
		undo_note_effect(s, EFFECT_UNMAP, nullptr);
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
