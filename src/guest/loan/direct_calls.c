/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Calls that reach the agent while the guest has direct files (direct.c).
 * Promise: each is made on this node, or home has the files back that it could tell apart. Must not: tell the guest
 * that this node's disk is full.
 *
 * The agent answers nothing while it flushes a file to its server or waits for this node's disk.
 */
#include "direct_table.h"
#include "events.h"
#include "guest/time/clock.h"
#include "guest/stub/detours.h"
#include "guest/core/family.h"
#include "guest/memory/access.h"
#include "guest/memory/postcopy.h"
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

static bool is_of_stub(unsigned nr, const uint64_t args[6])
{
	static const unsigned calls[] = {SYSC_DIRECT_CALLS};

	for (size_t i = 0; i < ARRAY_SIZE(calls); i++) {
		if (calls[i] == nr)
			return true;
	}
	return sysc_is(nr, args) == SYSC_IS_ISATTY;
}

/* Calls on a direct file that the host's kernel makes, besides those of the stub. */
static bool is_asked(const struct direct_file *f, const struct seccomp_notif *req)
{
	const struct sysc_transfer t = sysc_transfer_made((unsigned)req->data.nr, call_args(req));
	bool named = f->kind != DIRECT_TEMPORARY;

	/* A temporary one may get a name later, on home's disk. And the guest's call would take the error that we look
	 * for. */
	if (call_is(req) == SYSC_IS_SYNC_FILE)
		return named;
	return call_is(req) == SYSC_IS_ADVISE || (!t.flags && (t.reads || (t.writes && named))); /* it may lack room */
}

static bool is_of_descriptor(enum sysc_meaning is)
{
	return is == SYSC_IS_GET_CLOEXEC || is == SYSC_IS_SET_CLOEXEC || is == SYSC_IS_GET_FLAGS;
}

/* Home's kernel cannot flush our cache. And our writes, which are not root's, would clear a set-ID bit. */
static bool concerns_writes(const struct direct_file *f, unsigned nr, const uint64_t args[6])
{
	if (sysc_is(nr, args) == SYSC_IS_SYNC_ALL)
		return f->kind == DIRECT_COHERENT || f->kind == DIRECT_LOOSE;
	return sysc_sets_id_bit(nr, args);
}

/* May the call, made at home, use the position or see other content than the host has? */
bool direct_needs_home(const struct agent *a, const struct direct_file *f, unsigned nr, const uint64_t args[6])
{
	bool apart = f->kind == DIRECT_LOOSE || f->kind == DIRECT_TEMPORARY; /* home has not the same content */
	enum sysc_meaning is = sysc_is(nr, args);

	if (loan_ends_at(f->loan.kind, loan_events_of_call(&f->loan, nr, args, a->guest.threads_n == 1)))
		return true;
	if (is == SYSC_IS_EXIT_THREAD)
		return f->kind != DIRECT_TEMPORARY && f->writes;
	if (apart && (is == SYSC_IS_LINK || is == SYSC_IS_CLONE_RANGE))
		return true;
	if (f->kind == DIRECT_LOOSE &&
	    (sysc_has_path(nr) || is == SYSC_IS_TAKE_DESCRIPTORS)) /* it may lead to this file */
		return true;
	for (size_t i = 0; apart && !is_of_descriptor(is) && i < f->loan.fds_n; i++) {
		if (sysc_names(nr, args, f->loan.fds[i]))
			return true;
	}
	return f->writes && concerns_writes(f, nr, args);
}

/* Where fstat() is to put the attributes; 0: it is another call. */
static uint64_t attributes_at(struct agent *a, const struct seccomp_notif *req)
{
	const struct sysc_question q = sysc_question((unsigned)req->data.nr, call_args(req));
	char first = '\0';

	if (q.asks != SYSC_ASKS_STAT || q.flags != AT_EMPTY_PATH ||
	    (q.path && agent_mem_read(&a->guest, q.path, &first, 1) < 0))
		return 0;
	return first ? 0 : q.out;
}

static int answer_call(struct agent *a, uint64_t id, int64_t ret)
{
	return answer_give(&a->guest, id, &(struct answer){.ret = ret, .from = ANSWER_OF_DIRECT_FILE});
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
	if (t.vector && agent_mem_read(&a->guest, args[1], parts, n * sizeof(*parts)) < 0)
		return;
	for (size_t i = 0; i < n && left; i++) {
		size_t bytes = MIN(parts[i].iov_len, left);

		agent_mem_fetch(&a->guest, (uintptr_t)parts[i].iov_base, bytes);
		left -= bytes;
	}
}

/* The host's kernel makes the call. */
static int let_through(struct agent *a, const struct seccomp_notif *req)
{
	fetch_buffers(a, (unsigned)req->data.nr, (const uint64_t *)req->data.args);
	return answer_by_kernel(&a->guest, req->id);
}

static bool has_room(const struct direct_file *f, unsigned nr, const uint64_t args[6])
{
	const struct sysc_transfer t = sysc_transfer(nr);

	if (f->kind != DIRECT_TEMPORARY || !t.writes)
		return true;
	return direct_has_room(f->own, t.vector || args[2] > INT32_MAX ? INT32_MAX : args[2]);
}

/* The guest was not in the stub yet. 0: home is to make the call. */
static int serve_transfer(struct agent *a, const struct seccomp_notif *req, const struct direct_file *f)
{
	unsigned nr = (unsigned)req->data.nr;

	if (!a->guest.young && !a->family->held) /* young processes have our list, and a child of vfork() the code */
		(void)detour_add(a, req->data.instruction_pointer, nr);
	if (call_is(req) == SYSC_IS_ISATTY)
		return answer_call(a, req->id, -ENOTTY);
	return has_room(f, nr, (const uint64_t *)req->data.args) ? let_through(a, req) : 0;
}

/* If the gate was open, a call that comes from a detour has failed in the stub. */
int direct_serve(struct guest_thread *g, const struct seccomp_notif *req, struct loan *l)
{
	struct direct_file *f = direct_of(l);
	const uint64_t *args = (const uint64_t *)req->data.args;
	unsigned nr = (unsigned)req->data.nr;
	struct agent *a = g->a;
	struct stat st;
	uint64_t to;
	int r;

	if (is_of_stub(nr, args)) {
		r = a->loans->direct->came_open && detour_returns_to(a, req->data.instruction_pointer)
			? 0
			: serve_transfer(a, req, f);
		if (r == 0)
			f->loan.state = LOAN_RECALLED;
		return r;
	}
	if (call_is(req) == SYSC_IS_GET_FLAGS)
		return answer_call(a, req->id, f->flags);
	if (is_asked(f, req))
		return let_through(a, req);
	/* A network file system may wait with the attributes for another thread, which waits for a page. */
	to = f->kind == DIRECT_TEMPORARY || a->guest.threads_n == 1 ? attributes_at(a, req) : 0;
	if (to && direct_attributes(a, f, &st) == 0)
		return answer_give(&a->guest, req->id,
				   &(struct answer){0, {to, &st, sizeof(st)}, ANSWER_OF_DIRECT_FILE});
	if (call_is(req) != SYSC_IS_CLOSE || f->loan.fds_n > 1)
		return 0;
	/* A thread that uses it just now cannot rely on anything. Home might refuse the call, and has no content. */
	if (f->kind != DIRECT_TEMPORARY)
		return direct_send_back(a, f, LOAN_USED, req->id);
	r = direct_send_back(a, f, LOAN_CLOSED, req->id);
	return r < 0 ? r : answer_call(a, req->id, 0);
}

/* The call is held if other threads may still be in the files that are due. */
static int settle_files(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	bool due = a->loans->direct->closing;
	struct direct_file *f;

	for (size_t i = 0; (f = direct_next(a, &i));) {
		if (a->loans->direct->barred && f->loan.state == LOAN_HELD)
			f->loan.state = LOAN_RECALLED;
		due |= f->loan.state == LOAN_RECALLED;
	}
	if (!due)
		return 0;
	if (direct_close_gate(a, g))
		return direct_send_back_due(a, req->id);
	return answer_later(g, CALL_NEEDS_TURN, req, 0);
}

int direct_before_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	int r;

	if (!a->loans->direct)
		return CALL_PASSES;
	a->loans->direct->came_open = a->clock->page->direct && g->held.id != req->id;
	r = settle_files(g, req);
	if (r == CALL_PASSES)
		r = direct_plug_stale(a, req->id);
	direct_set_gate(a);
	return r;
}

int direct_before_home(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	struct direct_file *f;

	if (!a->loans->direct)
		return CALL_PASSES;
	for (size_t i = 0; (f = direct_next(a, &i));) {
		if (f->loan.state == LOAN_HELD && direct_needs_home(a, f, (unsigned)req->data.nr, call_args(req)))
			f->loan.state = LOAN_RECALLED;
	}
	return settle_files(g, req);
}
