/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * System calls of the guest that its filter does not leave to the host's kernel.
 * Promise: each is answered exactly once: by home's kernel, by the agent, or by taking the process home to make it
 * there. Must not: know a kind of loan, or what is cached.
 *
 * A call is offered to the loans, then to the cache, then to the handler of its meaning, if it has one. What they pass
 * is made where syscalls.tbl says. Its phase:
 *
 *          +--> answered here, or taken back for home or a handler ----------------> NONE
 *          |                       REPLY
 *   NONE --+--> AT_HOME -----------------------------------------------------------> NONE
 *          +--> PUT_OFF, NEEDS_CONTENT, NEEDS_TURN, AWAITS: held, decided anew ----> NONE
 *          `--> WAITS_HERE --- the thread's next call -----------------------------> NONE
 */
#include "dispatch.h"
#include "guest/cache/cache.h"
#include "guest/core/affinity.h"
#include "guest/core/answer.h"
#include "guest/core/forward.h"
#include "guest/core/heartbeat.h"
#include "guest/core/memory.h"
#include "guest/core/stats.h"
#include "guest/loan/loans.h"
#include "guest/memory/allocations.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/memory/map.h"
#include "guest/memory/mappings.h"
#include "guest/memory/shared_maps.h"
#include "guest/memory/shared_objects.h"
#include "guest/move/postcopy.h"
#include "guest/move/spill.h"
#include "guest/move/precopy.h"
#include "guest/signal/actions.h"
#include "guest/signal/mask.h"
#include "guest/signal/signals.h"
#include "guest/task/abilities.h"
#include "guest/task/barriers.h"
#include "guest/task/family.h"
#include "guest/task/fork_lock.h"
#include "guest/task/preexec.h"
#include "guest/task/stops.h"
#include "guest/time/clock.h"
#include "guest/time/cputime.h"
#include "guest/time/futex_realtime.h"
#include "guest/time/futex_restart.h"
#include "guest/time/futex_timeout.h"
#include "guest/time/sleeps.h"

#include <errno.h>
#include <linux/futex.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/fault.h"
#include "image/guards.h"
#include "wire/reasons.h"

#define RECALL_NS (250 * NSEC_PER_MSEC) /* in which a lent file is back, on a busy machine */
#define POLL_MAX 4096 /* descriptors; more is an address or flags of another call */

/* ---- calls with a meaning of their own ------------------------------------------------------------------------- */

static int send_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	int r = agent_forward(g, req);

	return r < 0 ? r : CALL_WAITS;
}

/* Home may never ask again how much time it has used. */
static int send_last_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	int r = agent_tell_used(g->a, 0);

	return r < 0 ? r : send_call(g, req);
}

/* Where the kernel writes a futex word, it waits for no page: fault_in_user_writeable() in kernel/futex/core.c. */
static int fetch_futex_word(struct guest_thread *g, const struct seccomp_notif *req)
{
	uint64_t op = req->data.args[1] & 0x7f;

	if (op == FUTEX_LOCK_PI || op == FUTEX_LOCK_PI2 || op == FUTEX_TRYLOCK_PI || op == FUTEX_WAKE_OP)
		agent_mem_fetch(g->a, req->data.args[op == FUTEX_WAKE_OP ? 4 : 0], sizeof(uint32_t));
	return CALL_PASSES;
}

static int forward_time(struct guest_thread *g, const struct seccomp_notif *req)
{
	int64_t ret;

	return agent_clock_time(g->a, req->data.args[0], &ret) == 0 ? answer_value(g->a, req->id, ret)
								    : send_call(g, req);
}

static int forward_cpu_time(struct guest_thread *g, const struct seccomp_notif *req)
{
	return agent_cpu_repeat(g, (unsigned)req->data.nr, call_args(req)) ? answer_value(g->a, req->id, 0)
									   : send_call(g, req);
}

static int forward_clock(struct guest_thread *g, const struct seccomp_notif *req)
{
	int64_t ret;

	if (agent_clock_call(g->a, (unsigned)req->data.nr, call_args(req), &ret) == 0)
		return answer_value(g->a, req->id, ret);
	return forward_cpu_time(g, req);
}

/* With several threads it is done at home. */
static int forward_exec(struct guest_thread *g, const struct seccomp_notif *req)
{
	int r;

	if (!sysc_begins_program((unsigned)req->data.nr, call_args(req)))
		return send_call(g, req);
	if (g->a->threads_n > 1)
		return CALL_PASSES;
	r = stats_tell_counts(g->a);
	return r < 0 ? r : send_last_call(g, req);
}

static int forward_signal(struct guest_thread *g, const struct seccomp_notif *req)
{
	return sysc_aborts((unsigned)req->data.nr, call_args(req)) ? send_last_call(g, req) : send_call(g, req);
}

/* The child of posix_spawn() is about to execute a program. At home, it could not tell its parent of an error. */
static int forward_policy(struct guest_thread *g, const struct seccomp_notif *req)
{
	return g->a->family->shares ? send_call(g, req) : CALL_PASSES;
}

static int forward_map(struct guest_thread *g, const struct seccomp_notif *req)
{
	int r = fork_lock_wait(g, req);

	return r != CALL_PASSES ? r : agent_map_begin(g, req);
}

static int finish_clone(struct guest_thread *g, int64_t ret)
{
	return ret >= 0 ? thread_made(g, ret) : answer_value(g->a, g->call.id, ret);
}

static int finish_exit(struct guest_thread *g, int64_t ret)
{
	return ret == 0 ? thread_ended_at_home(g) : answer_value(g->a, g->call.id, ret);
}

static int finish_barrier(struct guest_thread *g, int64_t ret)
{
	precopy_replied(g);
	return barriers_replied(g, ret);
}

static int finish_sigreturn(struct guest_thread *g, int64_t ret)
{
	return ret == 0 ? signal_returned(g) : answer_value(g->a, g->call.id, ret);
}

static const struct handler {
	int (*serve)(struct guest_thread *g, const struct seccomp_notif *req); /* whatever its class is */
	/* In the place of send_call(). If it passes, the process goes home. */
	int (*forward)(struct guest_thread *g, const struct seccomp_notif *req);
	int (*finish)(struct guest_thread *g, int64_t ret); /* in the place of giving home's result to the guest */
	unsigned reason; /* for which the process goes home; 0: REASON_CALL_HOME */
} handlers[SYSC_IS__MAX] = {
    [SYSC_IS_CLONE] = {.serve = thread_call, .finish = finish_clone, .reason = REASON_FORK},
    [SYSC_IS_FORK] = {.serve = thread_call, .reason = REASON_FORK},
    [SYSC_IS_EXEC] = {.forward = forward_exec, .reason = REASON_EXEC},
    [SYSC_IS_EXIT_THREAD] = {.serve = thread_call, .finish = finish_exit},
    [SYSC_IS_SET_TID_ADDRESS] = {.serve = thread_call},
    [SYSC_IS_SIGACTION] = {.serve = action_call},
    [SYSC_IS_SIGMASK] = {.serve = mask_call},
    [SYSC_IS_SIGRETURN] = {.serve = signal_return, .finish = finish_sigreturn},
    [SYSC_IS_SEND_SIGNAL] = {.forward = forward_signal},
    [SYSC_IS_SET_POLICY] = {.forward = forward_policy},
    [SYSC_IS_MAP] = {.forward = forward_map, .finish = agent_map_end},
    [SYSC_IS_BARRIER] = {.forward = barriers_call, .finish = finish_barrier},
    [SYSC_IS_EPOLL_WAIT] = {.finish = loans_finish_wait},
    [SYSC_IS_FUTEX] = {.serve = fetch_futex_word},
    [SYSC_IS_SLEEP] = {.serve = sleep_call},
    [SYSC_IS_RESTART] = {.serve = sleep_call},
    [SYSC_IS_CLOCK] = {.forward = forward_clock},
    [SYSC_IS_TIME] = {.forward = forward_time},
    [SYSC_IS_USAGE] = {.forward = forward_cpu_time},
};

/* ---- calls by their class -------------------------------------------------------------------------------------- */

static bool touches_kept(const struct agent *a, unsigned nr, const uint64_t args[6])
{
	bool any = shared_objects_are_touched(a, nr, args) || shared_maps_need_home(a, nr, args);

	for (unsigned i = 0; i < a->kept_n; i++)
		any |= sysc_touches(nr, args, &a->kept[i]);
	return any;
}

/* Where the call is made. If that is at home, a->segments has its buffers. */
static enum sysc_class place_call(struct agent *a, unsigned nr, const uint64_t args[6], const struct sysc_memory *mem)
{
	if (touches_kept(a, nr, args) || abilities_lack(nr))
		return SYSC_HOME;
	if (sysc_is(nr, args) == SYSC_IS_FUTEX && shared_objects_have(a, args[0]))
		return sysc_request_object(nr, args, mem, &a->segments);
	return sysc_request(nr, args, mem, &a->segments);
}

/* A call that the host's kernel makes once we know of it. False: only home can make it. */
static bool prepare_native(struct agent *a, unsigned nr, const uint64_t args[6])
{
	enum sysc_meaning is = sysc_is(nr, args);
	bool guards = is == SYSC_IS_MADVISE && guards_is_advice(args[2]);
	uint64_t bytes = args[1] ? args[1] : 1; /* of 0 bytes, mremap(2) makes a second mapping */

	/* Files' ranges must keep their addresses: the deputy knows them by those. And what the kernel notes of their
	 * pages for us keeps it from guarding them. So must shared memory, which mremap(2) can also map a second time.
	 * Whether locked memory may grow is for home to say. */
	if ((is == SYSC_IS_REMAP || guards) && (agent_in_file_range(a, args[0], bytes) ||
						agent_has_kind(a, VMA_NAMELESS | VMA_LOCKED, args[0], args[0] + bytes)))
		return false;
	/* Else the deputy's child would lack the file. */
	if (is == SYSC_IS_MADVISE && args[2] == MADV_DOFORK && agent_in_file_range(a, args[0], bytes))
		return false;
	if (!allocation_is_known(nr, args) || allocation_is_too_vast(nr, args, main_tracee(a)->pid, a->pagemap))
		return false;
	if (is == SYSC_IS_MADVISE || allocation_is_droppable(nr, args))
		mappings_note_advice(a);
	if (guards) { /* what comes later would take the guard's place */
		postcopy_finish(a);
		postcopy_fetch(a, args[0], bytes);
	}
	if (is == SYSC_IS_REMAP) {
		postcopy_before_remap(a, args[0], args[1], args[2]);
		a->files_covered |= a->postcopy->watch || a->precopy.maps.n;
	}
	shared_objects_note_call(a, nr, args);
	return true;
}

static int serve_native(struct guest_thread *g, const struct seccomp_notif *req)
{
	const uint64_t *args = call_args(req);
	unsigned nr = (unsigned)req->data.nr;
	struct agent *a = g->a;

	/* All of it would have to come first. The C library then copies. */
	if (call_is(req) == SYSC_IS_REMAP && a->threads_n > 1 && !spill_has_room_for(a, args[0], args[1]))
		return answer_value(a, req->id, -ENOMEM);
	if (allocation_needs_home(nr, args))
		return agent_leave_to_home(g, req, REASON_HOST_MEMORY);
	return prepare_native(a, nr, args) ? answer_by_kernel(a, req->id) : CALL_PASSES;
}

/* A clock, or a wait by one. */
static int serve_timed(struct guest_thread *g, const struct seccomp_notif *req)
{
	const uint64_t *args = call_args(req);
	unsigned nr = (unsigned)req->data.nr;
	int64_t ret;
	int r;

	if (agent_clock_call(g->a, nr, args, &ret) == 0)
		return answer_value(g->a, req->id, ret);
	r = futex_realtime_pays(g, nr, args) ? futex_realtime_begin(g, req) : CALL_PASSES;
	if (r == CALL_PASSES && futex_timeout_native(g, nr, args))
		return answer_by_kernel(g->a, req->id);
	return r != CALL_PASSES ? r : futex_realtime_begin(g, req);
}

static int serve_by_class(struct guest_thread *g, const struct seccomp_notif *req, const struct handler *h)
{
	const struct sysc_memory mem = {agent_read_argument, NULL, g->a, agent_mem_writable};

	buf_clear(&g->a->segments);
	switch (place_call(g->a, (unsigned)req->data.nr, call_args(req), &mem)) {
	case SYSC_FORWARD:
		return h->forward ? h->forward(g, req) : send_call(g, req);
	case SYSC_NATIVE:
		return serve_native(g, req);
	case SYSC_AGENT:
		return serve_timed(g, req);
	case SYSC_EXIT:
		return send_last_call(g, req);
	case SYSC_NOSYS:
		return answer_value(g->a, req->id, -ENOSYS);
	default:
		return loans_serve_long(g, req);
	}
}

/* ---- taking a call --------------------------------------------------------------------------------------------- */

/* It was interrupted at home before it left, and home cannot tell which call it is: home/core/restart.c. The registers
 * still are that call's; poll() is the one that reads its array again. */
static int forward_restart(struct guest_thread *g, const struct seccomp_notif *req)
{
	const struct sysc_memory mem = {agent_read_argument, NULL, g->a, agent_mem_writable};

	if (req->data.args[1] > POLL_MAX ||
	    sysc_request(SYS_poll, call_args(req), &mem, &g->a->segments) != SYSC_FORWARD)
		buf_clear(&g->a->segments);
	return send_call(g, req);
}

/* Home gets what the guest has written by mappings before it hears of the call. */
static int keep_order(struct guest_thread *g, const struct seccomp_notif *req)
{
	int r = exclusive_shm_tell(g->a);

	if (r <= 0)
		return r;
	r = agent_bring_home(g->a, g, REASON_SHARED_MEMORY, 0,
			     "it keeps writing a mapped file, or holds a robust mutex there");
	if (r == 0)
		r = agent_take_back(g, req->id);
	return r < 0 ? r : CALL_WAITS;
}

/* The thread stops as if it had been in the call at home. */
static int interrupt_call(struct guest_thread *g, const struct seccomp_notif *req, bool awaited)
{
	int r;

	g->settled = awaited ? loans_interrupt(g) : agent_code_of_wait(req);
	r = agent_take_back(g, req->id);
	return r < 0 ? r : CALL_WAITS;
}

/* awaited: it has been held for a channel. The loans then decide whether a signal ends it. */
static int dispatch_call(struct guest_thread *g, const struct seccomp_notif *req, bool awaited)
{
	const struct handler *h = &handlers[call_is(req)];
	int r;

	agent_forget_arguments();
	buf_clear(&g->a->segments);
	if (call_is(req) == SYSC_IS_RESTART && agent_was_begun(g, (unsigned)req->data.nr))
		return forward_restart(g, req);
	if (futex_restart_is_ours(g, req))
		return answer_by_kernel(g->a, req->id);
	r = thread_not_made(g); /* whatever it was to make, that call is over */
	if (r == CALL_PASSES)
		r = keep_order(g, req);
	cache_note_call(g, req);
	if (r == CALL_PASSES)
		r = loans_serve(g, req);
	if (r == CALL_PASSES && awaited && signals_wait(g))
		r = interrupt_call(g, req, true);
	if (r == CALL_PASSES)
		r = cache_serve(g, req);
	if (r == CALL_PASSES && h->serve)
		r = h->serve(g, req);
	if (r == CALL_PASSES)
		r = serve_by_class(g, req, h);
	return r != CALL_PASSES ? r : agent_leave_to_home(g, req, h->reason ? h->reason : REASON_CALL_HOME);
}

void agent_on_notify(void *arg, int fd, uint32_t events)
{
	struct agent *a = arg;
	struct seccomp_notif req;
	int r;

	if (!(events & EPOLLIN)) {
		agent_on_stop(a); /* the last task under the filter is gone */
		return;
	}
	r = family_receive(a, fd, &req);
	if (r == -ESRCH)
		agent_end(a, 1, "a call of a thread that nobody knows");
	if (r < 0)
		agent_end(a, 1, "the filter's listener failed: %s", strerror(-r));
	if (r > 0)
		agent_take_call(a, &req);
}

/* A signal waits for a read that has begun, as it does in Linux: a long one would begin anew for ever. If the signal
 * cannot wait, such a read is made at home. */
static bool read_goes_first(struct guest_thread *g)
{
	if (g->call.phase != CALL_NEEDS_CONTENT)
		return false;
	if (signals_can_wait(g))
		return true;
	if (g->held_done && agent_bring_home(g->a, g, REASON_SIGNAL, 0, "signals keep it from reading a file") < 0)
		agent_end(g->a, 1, "out of memory");
	return false;
}

/* Only home makes it. A negative number could not be made again there: make_ranges() in filter.c. */
static int take_compat_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	int r;

	g->call.phase = CALL_NONE;
	g->reissue.place = REISSUE_NONE;
	g->settled = 0;
	if (req->data.nr < 0)
		return answer_error(answer_value(g->a, req->id, -ENOSYS));
	r = agent_bring_home(g->a, g, REASON_COMPAT, 0, "a 32-bit call");
	return r < 0 ? r : agent_take_back(g, req->id);
}

void agent_take_call(struct agent *a, const struct seccomp_notif *req)
{
	struct guest_thread *g = thread_find(a, (pid_t)req->pid);
	bool signalled, awaited;
	int r;

	if (fault_point(FAULT_GUEST_CALL) < 0)
		agent_end(a, 1, "fault point guest-call");
	if (!g) {
		preexec_take_call(preexec_find(a, (pid_t)req->pid), req);
		return;
	}
	answer_expect(g, req, abilities_may_lose_answers());
	affinity_note_call(a, g->t.pid);
	if (loans_event(a, LOANS_CALL) < 0)
		agent_end(a, 1, "out of memory");
	if (agent_is_compat(req)) {
		if (take_compat_call(g, req) < 0)
			agent_end(a, 1, "a 32-bit call cannot be served");
		return;
	}
	if (g->phase == THREAD_LEAVES) { /* makes exit(2) again, whose answer was lost; home has done it */
		if (answer_error(answer_by_kernel(a, req->id)) < 0)
			agent_end(a, 1, "a thread of guest %d cannot end", a->home_pid);
		return;
	}
	if (g->reissue.nr != (unsigned)req->data.nr || g->reissue.place == REISSUE_HERE)
		g->reissue.place = REISSUE_NONE;
	awaited = g->call.phase == CALL_AWAITS;
	signalled = signals_wait(g) && !awaited && !read_goes_first(g);
	g->call.phase = CALL_NONE;
	if (a->freeze || a->home_asked || signalled) {
		r = interrupt_call(g, req, awaited);
	} else {
		stats_begin(a, req);
		r = dispatch_call(g, req, awaited);
		if (r >= 0)
			r = stats_end(g);
	}
	if (r < 0)
		agent_end(a, 1, "call %s cannot be served: %s", sysc_name((unsigned)req->data.nr), strerror(-r));
	/* Whatever comes after the repeated call is new. */
	if (!a->freeze && !a->home_asked && !signals_wait(g) && g->call.phase != CALL_AT_HOME)
		g->reissue.place = REISSUE_NONE;
}

void agent_take_held(struct guest_thread *g)
{
	struct seccomp_notif req = g->held;
	bool had_turn = g->call.phase == CALL_NEEDS_CONTENT;

	agent_take_call(g->a, &req);
	/* However it has ended, another thread may wait behind it. */
	g->a->loans_news |= had_turn && g->call.phase != CALL_NEEDS_CONTENT && g->a->threads_n > 1;
}

/* The kernel numbers the calls in their order. */
static struct guest_thread *whose_turn(const struct agent *a)
{
	struct guest_thread *first = NULL;

	for (size_t i = 0; i < a->threads_n; i++) {
		struct guest_thread *g = a->threads[i];

		if (g->call.phase == CALL_NEEDS_TURN && (!first || (int64_t)(g->held.id - first->held.id) < 0))
			first = g;
	}
	return first;
}

void agent_take_waiting(struct agent *a)
{
	struct guest_thread *first = whose_turn(a);

	a->loans_news = false;
	if (first) /* or two threads that make long calls would keep a third waiting for ever */
		agent_take_held(first);
	for (size_t i = 0; i < a->threads_n; i++) {
		struct guest_thread *g = a->threads[i];

		if (g->call.phase == CALL_NEEDS_CONTENT || g->call.phase == CALL_NEEDS_TURN ||
		    g->call.phase == CALL_AWAITS)
			agent_take_held(g);
	}
}

/* ---- home's reply ---------------------------------------------------------------------------------------------- */

/* Has it been interrupted while it waited for a lease of ours? At home there would have been none. If it waited for
 * something else, the signal might as well have come just before it. */
static bool waited_for_us(const struct agent_call *c, int64_t ret)
{
	return ret == -ERESTARTSYS_ && c->met_lease && sysc_has_path(c->nr) &&
	       clock_mono_ns() - c->since_ns < RECALL_NS;
}

static void note_time(struct guest_thread *g, const struct wire_reply *m, int64_t ret)
{
	struct agent *a = g->a, *all = a->maker ? a->maker : a;
	bool spins = spins_note(g, ret);

	/* Answers that waited behind memory say nothing of what calls cost here. */
	if (sysc_may_block(g->call.nr) == 0 && !a->postcopy->watch) {
		a->answered_ns += stats_cost_ns(a, clock_mono_ns() - g->call.since_ns);
		a->answered++;
	} else if (!spins) {
		stats_untimed(g);
	}
	agent_clock_heard(all, m->home_mono_ns);
	if (g->call.is == SYSC_IS_TIME && ret > 0)
		agent_clock_told_second(all, ret);
}

/* Writes what the call has put into memory, and lets those learn from it who keep answers. */
static int take_output(struct guest_thread *g, const struct wire_reply *m, int64_t ret)
{
	struct agent *a = g->a;
	struct buf *out = &a->segments;
	int r;

	/* Writing may have to fetch pages first, and they overwrite the link's buffer. */
	buf_clear(out);
	r = buf_append(out, m->segments.data, m->segments.len);
	if (r == 0 && m->seq != a->seq)
		r = loans_event(a, LOANS_SIGNAL);
	if (r == 0 && out->len)
		r = answer_write(a, (struct answer_out){.data = buf_head(out), .bytes = out->len, .segments = true});
	if (r == 0)
		action_replied(g, ret, out);
	if (r == 0 && ret >= 0)
		r = agent_cpu_add(g);
	mask_replied(g, m->ret);
	cache_replied(g, r < 0 ? r : ret, out);
	return r;
}

/* A call that is not done stops the guest with a harmless code. The true one is put into the image. */
static int64_t note_restart(struct guest_thread *g, int64_t ret)
{
	if (waited_for_us(&g->call, ret))
		ret = -ERESTARTNOINTR_;
	if (!image_is_restart(ret)) {
		g->reissue.place = REISSUE_NONE;
		return ret;
	}
	g->settled = g->reissue.place == REISSUE_AT_HOME && ret == -ERESTARTNOINTR_ ? g->reissue.code : ret;
	return -ERESTARTNOINTR_;
}

int agent_replied(struct guest_thread *g, const struct wire_reply *m)
{
	const struct handler *h = &handlers[g->call.is];
	struct agent *a = g->a;
	int64_t ret = loans_replied(g, m);
	int r;

	note_time(g, m, ret);
	if (image_is_restart(ret) && !a->freeze && !signals_wait(g))
		return -EPROTO;
	if (ret == 0 && sysc_begins_program(g->call.nr, g->call.args))
		return -EPROTO; /* home has the new program, and this guest ends */
	r = take_output(g, m, ret);
	if (r < 0 && r != -EFAULT)
		return r;
	ret = note_restart(g, r < 0 ? r : ret);
	g->call.phase = CALL_NONE;
	a->births |= g->fork.active || g->call.is == SYSC_IS_MAP; /* task/fork_lock.c */
	/* An open() with O_NONBLOCK does not wait for a lease; at home there would have been none. */
	if (ret == -EAGAIN && g->call.met_lease && sysc_has_path(g->call.nr))
		return agent_take_back(g, g->call.id);
	if (ret < 0)
		fork_not_made(g);
	if (h->finish)
		return answer_error(h->finish(g, ret));
	precopy_replied(g);
	return answer_error(answer_value(a, g->call.id, ret));
}

int agent_reply(struct agent *a, const uint8_t *body, size_t n)
{
	struct guest_thread *g;
	struct wire_reply m;
	int r = wire_reply_decode(&m, body, n);

	if (r < 0)
		return r;
	loop_arrived(a->loop, 0);
	g = thread_of_tid(a, m.tid);
	if (!g)
		return preexec_reply(a, &m);
	return g->call.phase == CALL_AT_HOME && m.seq == g->call.seq ? agent_replied(g, &m) : -EPROTO;
}
