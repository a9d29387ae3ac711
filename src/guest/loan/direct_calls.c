/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Calls that reach the agent while the guest has direct files (direct.c).
 * Promise: each is made on this node, or home has the files back that it could tell apart. Must not: tell the guest
 * that this node's disk is full.
 */
#include "direct_table.h"
#include "guest/core/forward.h"
#include "guest/time/clock.h"
#include "guest/stub/detours.h"
#include "guest/task/family.h"
#include "guest/core/memory.h"
#include "guest/move/postcopy.h"
#include "guest/core/stats.h"
#include "guest/core/threads.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <sys/uio.h>

#include "syscalls/question.h"

#define FETCHED_MOST ((size_t)16 << 20) /* as of a call that goes home */
#define FICLONERANGE_ 0x4020940d /* names its source in memory */

/* Calls on a direct file that the host's kernel makes, besides those that read and write. */
static const unsigned asked_calls[] = {SYS_fsync, SYS_fdatasync, SYS_fadvise64};

static bool is_of_stub(unsigned nr, const uint64_t args[6])
{
	return (nr < 32 && (SYSC_DIRECT_CALLS >> nr & 1)) || sysc_asks_terminal(nr, args);
}

static bool is_asked(const struct direct_file *f, unsigned nr, const uint64_t args[6])
{
	const struct sysc_transfer t = sysc_transfer_made(nr, args);

	/* It may get a name later, on home's disk. And the guest's call would take the error that we look for. */
	if (f->kind == DIRECT_TEMPORARY && (nr == SYS_fsync || nr == SYS_fdatasync))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(asked_calls); i++) {
		if (asked_calls[i] == nr)
			return true;
	}
	return !t.flags && (t.reads || (t.writes && f->kind != DIRECT_TEMPORARY)); /* that may lack room */
}

static bool is_of_descriptor(unsigned nr, const uint64_t args[6])
{
	return nr == SYS_fcntl && (args[1] == F_GETFD || args[1] == F_SETFD || args[1] == F_GETFL);
}

/* Home's kernel cannot flush our cache. And our writes, which are not root's, would clear a set-ID bit. */
static bool concerns_writes(const struct direct_file *f, unsigned nr, const uint64_t args[6])
{
	if (nr == SYS_sync || nr == SYS_syncfs)
		return f->kind == DIRECT_COHERENT || f->kind == DIRECT_LOOSE;
	return sysc_sets_id_bit(nr, args);
}

/* May the call, made at home, use the position or see other content than the host has? */
bool direct_needs_home(const struct direct_file *f, unsigned nr, const uint64_t args[6])
{
	const struct sysc_row *row = sysc_row(nr);
	bool apart = f->kind == DIRECT_LOOSE || f->kind == DIRECT_TEMPORARY; /* home has not the same content */

	if (row && row->cls == SYSC_EXIT)
		return f->kind != DIRECT_TEMPORARY && (f->writes || nr == SYS_exit_group);
	if (apart && (nr == SYS_linkat || (nr == SYS_ioctl && (uint32_t)args[1] == FICLONERANGE_)))
		return true;
	if (f->kind == DIRECT_LOOSE && (sysc_has_path(nr) || nr == SYS_recvmsg)) /* it may lead to this file */
		return true;
	if (f->writes && concerns_writes(f, nr, args))
		return true;
	for (size_t i = 0; i < f->numbers_n; i++) {
		int fd = f->numbers[i];

		if (sysc_leaves(nr, args, fd) != SYSC_LEAVES_ALL ||
		    (apart && sysc_names(nr, args, fd) && !is_of_descriptor(nr, args)))
			return true;
	}
	return false;
}

/* Where fstat() is to put the attributes; 0: it is another call. */
static uint64_t attributes_at(struct agent *a, unsigned nr, const uint64_t args[6])
{
	char first;

	if (nr == SYS_fstat)
		return args[1];
	if (nr != SYS_newfstatat || args[3] != AT_EMPTY_PATH || agent_mem_read(a, args[1], &first, 1) < 0 || first)
		return 0;
	return args[2];
}

static int answer_call(struct agent *a, uint64_t id, int64_t ret, uint32_t flags)
{
	int r;

	stats_directly(a);
	r = agent_answer(a, id, ret, flags);
	return r < 0 ? r : 1;
}

/* As the stub does, and for its reason. We hear nobody else meanwhile, hence the bound. */
static void fetch_buffers(struct agent *a, unsigned nr, const uint64_t args[6])
{
	const struct sysc_transfer t = sysc_transfer(nr);
	struct iovec parts[IOV_MAX];
	size_t n = t.vector ? args[2] : 1, left = FETCHED_MOST;

	if ((!t.writes && !(t.reads && a->postcopy->watch)) || n > ARRAY_SIZE(parts))
		return;
	parts[0] = (struct iovec){(void *)args[1], args[2]};
	if (t.vector && agent_mem_read(a, args[1], parts, n * sizeof(*parts)) < 0)
		return;
	for (size_t i = 0; i < n && left; i++) {
		size_t bytes = MIN(parts[i].iov_len, left);

		agent_mem_fetch(a, (uintptr_t)parts[i].iov_base, bytes);
		left -= bytes;
	}
}

/* The host's kernel makes the call. */
static int let_through(struct agent *a, const struct seccomp_notif *req)
{
	fetch_buffers(a, (unsigned)req->data.nr, (const uint64_t *)req->data.args);
	return answer_call(a, req->id, 0, SECCOMP_USER_NOTIF_FLAG_CONTINUE);
}

static bool has_room(const struct direct_file *f, unsigned nr, const uint64_t args[6])
{
	if (f->kind != DIRECT_TEMPORARY || (nr != SYS_write && nr != SYS_pwrite64 && nr != SYS_writev))
		return true;
	return direct_has_room(f->own, nr == SYS_writev || args[2] > INT32_MAX ? INT32_MAX : args[2]);
}

/* The guest was not in the stub yet. 0: home is to make the call. */
static int serve_transfer(struct agent *a, const struct seccomp_notif *req, const struct direct_file *f)
{
	unsigned nr = (unsigned)req->data.nr;

	if (!a->young && !a->family->held) /* young processes have our list, and a child of vfork() the code */
		(void)detour_add(a, req->data.instruction_pointer, nr);
	if (nr == SYS_ioctl)
		return answer_call(a, req->id, -ENOTTY, 0);
	return has_room(f, nr, (const uint64_t *)req->data.args) ? let_through(a, req) : 0;
}

/* 1: it is answered. came_open: the gate was open, so a call that comes from a detour has failed in the stub. */
static int serve_call(struct guest_thread *g, const struct seccomp_notif *req, struct direct_file *f, bool came_open)
{
	const uint64_t *args = (const uint64_t *)req->data.args;
	unsigned nr = (unsigned)req->data.nr;
	struct agent *a = g->a;
	struct stat st;
	uint64_t to;
	int r;

	if (is_of_stub(nr, args)) {
		r = came_open && detour_returns_to(a, req->data.instruction_pointer) ? 0 : serve_transfer(a, req, f);
		if (r == 0)
			f->state = FILE_IS_DUE;
		return r;
	}
	if (nr == SYS_fcntl && args[1] == F_GETFL)
		return answer_call(a, req->id, f->flags, 0);
	if (is_asked(f, nr, args))
		return let_through(a, req);
	/* A network file system may wait with the attributes for another thread, which waits for a page. */
	to = f->kind == DIRECT_TEMPORARY || a->threads_n == 1 ? attributes_at(a, nr, args) : 0;
	if (to && direct_attributes(a, f, &st) == 0 && agent_mem_write(a, to, &st, sizeof(st)) == 0)
		return answer_call(a, req->id, 0, 0);
	if (nr != SYS_close || f->numbers_n > 1)
		return 0;
	/* A thread that uses it just now cannot rely on anything. Home might refuse the call, and has no content. */
	if (f->kind != DIRECT_TEMPORARY)
		return direct_send_back(a, f, DIRECT_USED, req->id);
	r = direct_send_back(a, f, DIRECT_CLOSED, req->id);
	return r < 0 ? r : answer_call(a, req->id, 0, 0);
}

/* 1: the call is held, as other threads may still be in the files that are due. */
static int settle_files(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	bool due = a->direct->closing;

	for (size_t i = 0; i < a->direct->n; i++)
		due |= a->direct->v[i].state == FILE_IS_DUE;
	if (!due)
		return 0;
	if (direct_close_gate(a, g))
		return direct_send_back_due(a, req->id);
	g->call.phase = CALL_NEEDS_TURN;
	g->held = *req;
	g->held_done = 0;
	return 1;
}

int direct_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	const uint64_t *args = (const uint64_t *)req->data.args;
	struct agent *a = g->a;
	struct direct *all = a->direct;
	struct direct_file *f;
	bool came_open;
	int r;

	if (!all || (!all->n && !all->stale_n && !all->closing))
		return 0;
	came_open = a->clock->page->direct && g->held.id != req->id;
	r = settle_files(g, req);
	if (r == 0)
		r = direct_plug_stale(a, req->id);
	direct_set_gate(a);
	f = direct_by_number(all, (int)args[0]);
	if (r == 0 && f)
		r = serve_call(g, req, f, came_open);
	if (r != 0)
		return r;
	for (size_t i = 0; i < all->n; i++) {
		if (all->v[i].state == FILE_IS_USED && direct_needs_home(&all->v[i], (unsigned)req->data.nr, args))
			all->v[i].state = FILE_IS_DUE;
	}
	return settle_files(g, req);
}
