/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The pipeline for the guest's system calls that its filter does not leave to the host's kernel.
 * Promise: each call is answered exactly once: by home's kernel, by the agent, or by bringing the process home to make
 * it there. Must not: know a kind of loan, or what is cached.
 *
 * A call passes through the table `stages` until one of them takes it. Its phase changes as follows:
 *
 *          +--> answered here, or restarted for home or for a handler ---------------> NONE
 *          |                       REPLY
 *   NONE --+--> AT_HOME -------------------------------------------------------------> NONE
 *          +--> DEFERRED, NEEDS_CONTENT, NEEDS_TURN, AWAITS: held, dispatched again -> NONE
 *          `--> WAITS_HERE --- the thread's next call -------------------------------> NONE
 */
#include "dispatch.h"
#include "heartbeat.h"
#include "guest/answer/answer.h"
#include "guest/cache/cache.h"
#include "guest/core/affinity.h"
#include "guest/core/bring_home.h"
#include "guest/core/family.h"
#include "guest/core/sigactions.h"
#include "guest/core/stats.h"
#include "guest/core/young.h"
#include "guest/forward/forward.h"
#include "guest/loan/loans.h"
#include "guest/memory/access.h"
#include "guest/memory/allocations.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/memory/mappings.h"
#include "guest/memory/postcopy.h"
#include "guest/memory/shared_maps.h"
#include "guest/mmap/map.h"
#include "guest/mmap/shared_objects.h"
#include "guest/move/precopy.h"
#include "guest/signal/actions.h"
#include "guest/signal/mask.h"
#include "guest/signal/signals.h"
#include "guest/spill/spill.h"
#include "guest/task/abilities.h"
#include "guest/task/barriers.h"
#include "guest/task/clone.h"
#include "guest/task/cputime.h"
#include "guest/task/fork.h"
#include "guest/task/fork_lock.h"
#include "guest/task/preexec.h"
#include "guest/task/stops.h"
#include "guest/time/clock.h"
#include "guest/time/futex_realtime.h"
#include "guest/time/futex_restart.h"
#include "guest/time/futex_timeout.h"
#include "guest/time/sleeps.h"

#include <assert.h>
#include <errno.h>
#include <linux/futex.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/fault.h"
#include "image/guards.h"
#include "wire/reasons.h"

/* A lent file is back within this time, even on a busy machine. */
static constexpr uint64_t RECALL_NS = 250 * NSEC_PER_MSEC;
/* A larger argument is not the length of a poll() array, but an address or the flags of another call. */
static constexpr uint64_t POLL_MAX = 4096;

/* ---- calls with a meaning of their own ------------------------------------------------------------------------- */

static int send_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	int r = agent_forward(g, req);

	return r < 0 ? r : CALL_WAITS;
}

/* Sends the guest's resource usage first, as home may never ask for it again. */
static int send_last_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	int r = agent_tell_used(g->a, 0);

	return r < 0 ? r : send_call(g, req);
}

/* The kernel does not wait for a page when it writes a futex word: fault_in_user_writeable() in kernel/futex/core.c. */
static int fetch_futex_word(struct guest_thread *g, const struct seccomp_notif *req)
{
	uint64_t op = req->data.args[1] & 0x7f;

	if (op == FUTEX_LOCK_PI || op == FUTEX_LOCK_PI2 || op == FUTEX_TRYLOCK_PI)
		agent_mem_fetch(g->proc, req->data.args[0], sizeof(uint32_t));
	else if (op == FUTEX_WAKE_OP)
		agent_mem_fetch(g->proc, req->data.args[4], sizeof(uint32_t));
	return CALL_PASSES;
}

/* The guest's first fork creates the routes between the agents of its family. */
static int serve_clone(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	bool had_routes = a->family->routed;
	int r = thread_call(g, req);

	if (!had_routes && a->family->routed && dispatch_listen_to_family(a) < 0)
		return -ENOMEM;
	return r;
}

static int forward_time(struct guest_thread *g, const struct seccomp_notif *req)
{
	int64_t ret;

	if (agent_clock_time(g->a, req->data.args[0], &ret) == 0)
		return answer_value(g->proc, req->id, ret);
	return send_call(g, req);
}

static int forward_cpu_time(struct guest_thread *g, const struct seccomp_notif *req)
{
	if (agent_cpu_repeat(g, (unsigned)req->data.nr, call_args(req)))
		return answer_value(g->proc, req->id, 0);
	return send_call(g, req);
}

static int forward_clock(struct guest_thread *g, const struct seccomp_notif *req)
{
	int64_t ret;

	if (agent_clock_call(g->a, (unsigned)req->data.nr, call_args(req), &ret) == 0)
		return answer_value(g->proc, req->id, ret);
	return forward_cpu_time(g, req);
}

/* A process with several threads goes home to execute a program. */
static int forward_exec(struct guest_thread *g, const struct seccomp_notif *req)
{
	int r;

	if (!sysc_begins_program((unsigned)req->data.nr, call_args(req)))
		return send_call(g, req);
	if (g->proc->threads_n > 1)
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
	return ret >= 0 ? thread_made(g, ret) : answer_value(g->proc, g->call.id, ret);
}

static int finish_exit(struct guest_thread *g, int64_t ret)
{
	return ret == 0 ? thread_ended_at_home(g) : answer_value(g->proc, g->call.id, ret);
}

static int finish_barrier(struct guest_thread *g, int64_t ret)
{
	precopy_replied(g);
	return barriers_replied(g, ret);
}

static int finish_sigreturn(struct guest_thread *g, int64_t ret)
{
	return ret == 0 ? signal_returned(g) : answer_value(g->proc, g->call.id, ret);
}

static const struct handler {
	/* This function sees the call first, whatever its class is. */
	int (*serve)(struct guest_thread *g, const struct seccomp_notif *req);
	/* This function replaces send_call(). If it passes, the process goes home. */
	int (*forward)(struct guest_thread *g, const struct seccomp_notif *req);
	/* This function gets home's result, which otherwise goes straight to the guest. */
	int (*finish)(struct guest_thread *g, int64_t ret);
	unsigned reason; /* The process goes home for this reason. The default is REASON_CALL_HOME. */
} handlers[SYSC_IS__MAX] = {
    [SYSC_IS_CLONE] = {.serve = serve_clone, .finish = finish_clone, .reason = REASON_FORK},
    [SYSC_IS_FORK] = {.serve = serve_clone, .reason = REASON_FORK},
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

/* Returns where the call is made. If it is forwarded, a->guest.segments has its buffers afterwards. */
static enum sysc_class place_call(struct agent *a, unsigned nr, const uint64_t args[6], const struct sysc_memory *mem)
{
	if (touches_kept(a, nr, args) || abilities_lack(nr))
		return SYSC_HOME;
	if (sysc_is(nr, args) == SYSC_IS_FUTEX && mappings_is_shared_object(&a->guest, args[0]))
		return sysc_request_object(nr, args, mem, &a->guest.segments);
	return sysc_request(nr, args, mem, &a->guest.segments);
}

/* The ranges of files must keep their addresses, by which the deputy knows them, and what the kernel tracks about their
 * pages keeps it from guarding them. Shared memory must keep its address too, and mremap(2) could also map it a second
 * time. Only home can say whether locked memory may grow. */
static bool is_pinned(const struct agent *a, uint64_t addr, uint64_t bytes)
{
	return agent_in_file_range(&a->guest, addr, bytes) ||
	       agent_has_kind(&a->guest, VMA_NAMELESS | VMA_LOCKED, addr, addr + bytes);
}

/* Prepares for a call that the host's kernel makes once the agent has seen it. Returns false if only home can make it.
 */
static bool prepare_native(struct agent *a, unsigned nr, const uint64_t args[6])
{
	enum sysc_meaning is = sysc_is(nr, args);
	bool guards = is == SYSC_IS_MADVISE && guards_is_advice(args[2]);
	uint64_t bytes = args[1] ? args[1] : 1; /* With 0 bytes, mremap(2) creates a second mapping. */

	if ((is == SYSC_IS_REMAP || guards) && is_pinned(a, args[0], bytes))
		return false;
	/* Home must see MADV_DOFORK on a file, or the deputy's child would lack the file. */
	if (is == SYSC_IS_MADVISE && args[2] == MADV_DOFORK && agent_in_file_range(&a->guest, args[0], bytes))
		return false;
	if (!allocation_is_known(nr, args) || allocation_is_too_vast(nr, args, main_tracee(a)->pid, a->guest.pagemap))
		return false;
	if (is == SYSC_IS_MADVISE || allocation_is_droppable(nr, args))
		mappings_note_advice(a);
	if (guards) { /* A page that arrived later would replace the guard. */
		postcopy_finish(a);
		postcopy_fetch(a, args[0], bytes);
	}
	if (is == SYSC_IS_REMAP) {
		postcopy_before_remap(a, args[0], args[1], args[2]);
		a->guest.files_covered |= a->postcopy->watch || a->precopy.maps.n;
	}
	shared_objects_note_call(a, nr, args);
	return true;
}

static int serve_native(struct guest_thread *g, const struct seccomp_notif *req)
{
	const uint64_t *args = call_args(req);
	unsigned nr = (unsigned)req->data.nr;
	struct agent *a = g->a;

	/* All spilled pages of the range would have to return first. After ENOMEM, the C library copies instead. */
	if (call_is(req) == SYSC_IS_REMAP && a->guest.threads_n > 1 && !spill_fits_budget(a, args[0], args[1]))
		return answer_value(&a->guest, req->id, -ENOMEM);
	if (allocation_needs_home(nr, args))
		return agent_leave_to_home(g, req, REASON_HOST_MEMORY);
	return prepare_native(a, nr, args) ? answer_by_kernel(&a->guest, req->id) : CALL_PASSES;
}

/* Serves a call that reads a clock, or waits by one. */
static int serve_timed(struct guest_thread *g, const struct seccomp_notif *req)
{
	const uint64_t *args = call_args(req);
	unsigned nr = (unsigned)req->data.nr;
	int64_t ret;
	int r;

	if (agent_clock_call(g->a, nr, args, &ret) == 0)
		return answer_value(g->proc, req->id, ret);
	r = futex_realtime_pays(g, nr, args) ? futex_realtime_begin(g, req) : CALL_PASSES;
	if (r == CALL_PASSES && futex_timeout_native(g, nr, args))
		return answer_by_kernel(g->proc, req->id);
	return r != CALL_PASSES ? r : futex_realtime_begin(g, req);
}

static int serve_by_class(struct guest_thread *g, const struct seccomp_notif *req)
{
	const struct handler *h = &handlers[call_is(req)];
	const struct sysc_memory mem = {agent_read_argument, nullptr, g->proc, agent_mem_writable};

	buf_clear(&g->proc->segments);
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
		return answer_value(g->proc, req->id, -ENOSYS);
	default:
		return agent_forward_long(g, req);
	}
}

/* ---- the stages of a call -------------------------------------------------------------------------------------- */

/* The call was interrupted at home before the process left, and home cannot tell which call it is: see
 * home/call/restart.c. The registers are still that call's. Only poll() reads its buffer again. */
static int forward_restart(struct guest_thread *g, const struct seccomp_notif *req)
{
	const struct sysc_memory mem = {agent_read_argument, nullptr, g->proc, agent_mem_writable};

	if (req->data.args[1] > POLL_MAX ||
	    sysc_request(SYS_poll, call_args(req), &mem, &g->proc->segments) != SYSC_FORWARD)
		buf_clear(&g->proc->segments);
	return send_call(g, req);
}

static int serve_restart(struct guest_thread *g, const struct seccomp_notif *req)
{
	if (call_is(req) == SYSC_IS_RESTART && agent_was_begun(g, (unsigned)req->data.nr))
		return forward_restart(g, req);
	return futex_restart_is_ours(g, req) ? answer_by_kernel(g->proc, req->id) : CALL_PASSES;
}

/* If the thread's previous call was to create a thread, that call is over. */
static int end_failed_clone(struct guest_thread *g, const struct seccomp_notif *req)
{
	return thread_not_made(g);
}

/* Home must get what the guest has written through mappings before it hears of the call. */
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

/* The cache sees the call even if the process has to go home to keep the order. */
static int note_effects(struct guest_thread *g, const struct seccomp_notif *req)
{
	int r = keep_order(g, req);

	cache_note_call(g, req);
	return r;
}

/* Stops the thread as if the call had been interrupted at home. */
static int interrupt_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	int r;

	g->settled = g->was_awaiting ? loans_interrupt(g) : agent_code_of_wait(req);
	r = agent_take_back(g, req->id);
	return r < 0 ? r : CALL_WAITS;
}

/* A signal ends a call that was held for a channel only after the loans have had the chance to complete it. */
static int interrupt_awaiting(struct guest_thread *g, const struct seccomp_notif *req)
{
	return g->was_awaiting && signals_wait(g) ? interrupt_call(g, req) : CALL_PASSES;
}

static int serve_by_meaning(struct guest_thread *g, const struct seccomp_notif *req)
{
	const struct handler *h = &handlers[call_is(req)];

	return h->serve ? h->serve(g, req) : CALL_PASSES;
}

static int leave_to_home(struct guest_thread *g, const struct seccomp_notif *req)
{
	unsigned reason = handlers[call_is(req)].reason;

	return agent_leave_to_home(g, req, reason ? reason : REASON_CALL_HOME);
}

/* Each stage returns as described in answer/answer.h. The first that does not pass has taken the call. */
static const struct stage {
	int (*offer)(struct guest_thread *g, const struct seccomp_notif *req);
} stages[] = {
    {serve_restart}, /* restart_syscall(2) continues where the interrupted call was made. */
    {end_failed_clone},   {note_effects},
    {loans_serve}, /* Loans come before the cache, as the host owns the state that they cover. */
    {interrupt_awaiting}, {cache_serve},
    {serve_by_meaning}, /* The table `handlers` has the calls that need code of their own. */
    {serve_by_class}, /* syscalls.tbl says whether the call is forwarded, or made on the host. */
    {leave_to_home}, /* The last stage never passes. */
};

static int run_stages(struct guest_thread *g, const struct seccomp_notif *req)
{
	int r = CALL_PASSES;

	agent_forget_arguments();
	buf_clear(&g->proc->segments);
#pragma GCC unroll 16 /* Unrolling turns the table into direct calls. */
	for (size_t i = 0; i < ARRAY_SIZE(stages); i++) {
		r = stages[i].offer(g, req);
		if (r != CALL_PASSES)
			break;
	}
	assert(r != CALL_PASSES);
	return r;
}

/* ---- taking a call --------------------------------------------------------------------------------------------- */

/* As in Linux, a signal waits for a read that has started; a long read would otherwise restart forever. If the signal
 * cannot wait, the process goes home to make the read. */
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

/* Only home makes a 32-bit call. One with a negative number could not be restarted there: make_ranges() in filter.c. */
static int take_compat_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	int r;

	g->call.phase = CALL_NONE;
	g->reissue.place = REISSUE_NONE;
	g->settled = 0;
	if (req->data.nr < 0)
		return answer_error(answer_value(g->proc, req->id, -ENOSYS));
	r = agent_bring_home(g->a, g, REASON_COMPAT, 0, "a 32-bit call");
	return r < 0 ? r : agent_take_back(g, req->id);
}

static bool is_leaving(const struct agent *a)
{
	return a->freeze || a->home_asked;
}

static int serve_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	const struct sysc_memory mem = {agent_mem_read, nullptr, &a->guest};
	bool signalled;
	int r;

	g->was_awaiting = g->call.phase == CALL_AWAITS;
	signalled = signals_wait(g) && !g->was_awaiting && !read_goes_first(g);
	g->call.phase = CALL_NONE;
	if (is_leaving(a) || signalled)
		return interrupt_call(g, req);
	stats_begin(a, req, &mem, loans_have_direct(a));
	r = run_stages(g, req);
	return r < 0 ? r : stats_end(g);
}

/* The call is from a thread of the guest, or from one of its young processes. */
static void take_call(struct agent *a, const struct seccomp_notif *req)
{
	struct guest_thread *g = thread_find(a, (pid_t)req->pid);
	int r;

	if (fault_point(FAULT_GUEST_CALL) < 0)
		agent_end(a, 1, "fault point guest-call");
	if (!g) {
		struct guest_young *y = young_find(a, (pid_t)req->pid);

		assert(y); /* core/family.c only passes on calls of these tasks. */
		preexec_take_call(y, req);
		return;
	}
	answer_expect(g, req, abilities_may_lose_answers());
	affinity_note_call(a, g->t.pid);
	if (loans_event(a, LOANS_CALL) < 0)
		agent_end(a, 1, "out of memory");
	if (call_is_compat(req)) {
		if (take_compat_call(g, req) < 0)
			agent_end(a, 1, "a 32-bit call cannot be served");
		return;
	}
	if (g->phase == THREAD_EXITING) { /* The thread repeats an exit(2) whose answer was lost. Home has made it. */
		if (answer_error(answer_by_kernel(&a->guest, req->id)) < 0)
			agent_end(a, 1, "a thread of guest %d cannot end", a->guest.home_pid);
		return;
	}
	if (g->reissue.nr != (unsigned)req->data.nr || g->reissue.place == REISSUE_HERE)
		g->reissue.place = REISSUE_NONE;
	r = serve_call(g, req);
	if (r < 0)
		agent_end(a, 1, "call %s cannot be served: %s", sysc_name((unsigned)req->data.nr), strerror(-r));
	/* Any call that follows the restarted one is new. */
	if (!is_leaving(a) && !signals_wait(g) && g->call.phase != CALL_AT_HOME)
		g->reissue.place = REISSUE_NONE;
}

static void on_notify(void *arg, int fd, uint32_t events)
{
	struct agent *a = arg;
	struct seccomp_notif req;
	int r;

	if (!(events & EPOLLIN)) {
		agent_on_stop(a); /* The last task under the filter is gone. */
		return;
	}
	r = family_receive(a, fd, &req);
	if (r == -ESRCH)
		agent_end(a, 1, "a call of a thread that nobody knows");
	if (r < 0)
		agent_end(a, 1, "the filter's listener failed: %s", strerror(-r));
	if (r > 0)
		take_call(a, &req);
}

int dispatch_listen(struct agent *a)
{
	if (!loop_add_fd(a->loop, a->notify, EPOLLIN, on_notify, a))
		return -ENOMEM;
	affinity_start(a);
	return 0;
}

static void on_route(void *arg, int fd, uint32_t events)
{
	struct agent *a = arg;
	struct seccomp_notif req;

	if (family_receive_routed(a, &req))
		take_call(a, &req);
}

int dispatch_listen_to_family(struct agent *a)
{
	return loop_add_fd(a->loop, family_route(a), EPOLLIN, on_route, a) ? 0 : -ENOMEM;
}

/* ---- calls that are held --------------------------------------------------------------------------------------- */

static void take_held(struct guest_thread *g)
{
	struct seccomp_notif req = g->held;
	bool had_turn = g->call.phase == CALL_NEEDS_CONTENT;

	assert(g->call.phase == CALL_DEFERRED || call_waits_for_loan(g->call.phase));
	take_call(g->a, &req);
	/* However the call has ended, another thread may wait behind it. */
	g->a->loans_due |= had_turn && g->call.phase != CALL_NEEDS_CONTENT && g->proc->threads_n > 1;
}

/* Returns the thread that has waited longest for its turn, or null. The kernel numbers calls in their order. */
static struct guest_thread *whose_turn(const struct agent *a)
{
	struct guest_thread *first = nullptr;

	for (size_t i = 0; i < a->guest.threads_n; i++) {
		struct guest_thread *g = a->guest.threads[i];

		if (g->call.phase == CALL_NEEDS_TURN && (!first || (int64_t)(g->held.id - first->held.id) < 0))
			first = g;
	}
	return first;
}

void dispatch_waiting(struct agent *a)
{
	struct guest_thread *first = whose_turn(a);

	a->loans_due = false;
	if (first) /* Otherwise two threads that make long calls could starve a third. */
		take_held(first);
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		if (call_waits_for_loan(a->guest.threads[i]->call.phase))
			take_held(a->guest.threads[i]);
	}
}

void dispatch_deferred(struct agent *a)
{
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		struct guest_thread *g = a->guest.threads[i];

		if (g->call.phase != CALL_DEFERRED)
			continue;
		take_held(g);
		/* A thread earlier in the list may have waited for this call. */
		a->clone_due |= g->call.phase != CALL_DEFERRED;
	}
}

/* ---- home's reply ---------------------------------------------------------------------------------------------- */

/* Returns true if the call may have run into the lease on a lent file. At home there would have been no such lease. */
static bool met_own_lease(const struct agent_call *c)
{
	return c->met_lease && sysc_has_path(c->nr);
}

/* Returns true if the call was interrupted while it waited for such a lease. If it waited for something else, the
 * signal might as well have arrived just before the call. */
static bool waited_for_lease(const struct agent_call *c, int64_t ret)
{
	return ret == -ERESTARTSYS_ && met_own_lease(c) && clock_mono_ns() - c->since_ns < RECALL_NS;
}

static void note_time(struct guest_thread *g, const struct wire_reply *m, int64_t ret)
{
	struct agent *a = g->a;
	bool spins = spins_note(g, ret);

	/* A reply that was queued behind pages says nothing about the cost of a call here. */
	if (sysc_may_block(g->call.nr) == 0 && !a->postcopy->watch) {
		a->answered_ns += stats_cost_ns(a, clock_mono_ns() - g->call.since_ns);
		a->answered++;
	} else if (!spins) {
		stats_untimed(g);
	}
	agent_clock_heard(a, m->home_mono_ns);
	if (g->call.is == SYSC_IS_TIME && ret > 0)
		agent_clock_told_second(a, ret);
}

/* Writes the call's output into the process's memory. A copy stays in its `segments`. */
static int write_output(struct guest_thread *g, const struct wire_reply *m, int64_t ret)
{
	struct buf *out = &g->proc->segments;
	bool was_overtaken = m->seq != g->proc->seq; /* Another thread has called home meanwhile. */
	int r;

	/* The output is copied first, as writing may fetch pages, which overwrite the link's buffer. */
	buf_clear(out);
	r = buf_append(out, m->segments.data, m->segments.len);
	if (r == 0 && was_overtaken)
		r = loans_event(g->a, LOANS_SIGNAL);
	if (r == 0 && out->len)
		r = answer_write(g->proc,
				 (struct answer_out){.data = buf_head(out), .bytes = out->len, .segments = true});
	if (r == 0)
		action_replied(g, ret, out);
	return r;
}

/* Writes the output of the guest's call, and lets the parts that cache answers learn from it. */
static int take_output(struct guest_thread *g, const struct wire_reply *m, int64_t ret)
{
	int r = write_output(g, m, ret);

	if (r == 0 && ret >= 0)
		r = agent_cpu_add(g);
	mask_replied(g, m->ret);
	cache_replied(g, r < 0 ? r : ret, &g->proc->segments);
	return r;
}

/* An unfinished call stops the guest with a harmless restart code. The true code goes into the image. */
static int64_t note_restart(struct guest_thread *g, int64_t ret)
{
	bool not_restarted;

	if (waited_for_lease(&g->call, ret))
		ret = -ERESTARTNOINTR_;
	if (!image_is_restart(ret)) {
		g->reissue.place = REISSUE_NONE;
		return ret;
	}
	not_restarted = g->reissue.place == REISSUE_AT_HOME && ret == -ERESTARTNOINTR_;
	g->settled = not_restarted ? g->reissue.code : ret;
	return -ERESTARTNOINTR_;
}

static int complete_call(struct guest_thread *g, const struct wire_reply *m)
{
	const struct handler *h = &handlers[g->call.is];
	struct agent *a = g->a;
	int64_t ret;
	int r;

	assert(g->call.phase == CALL_AT_HOME);
	ret = loans_replied(g, m);
	note_time(g, m, ret);
	if (image_is_restart(ret) && !a->freeze && !signals_wait(g))
		return -EPROTO;
	if (ret == 0 && sysc_begins_program(g->call.nr, g->call.args))
		return -EPROTO; /* After a successful execve(), home ends the guest instead of replying. */
	r = take_output(g, m, ret);
	if (r < 0 && r != -EFAULT)
		return r;
	ret = note_restart(g, r < 0 ? r : ret);
	g->call.phase = CALL_NONE;
	a->clone_due |= g->fork.active || g->call.is == SYSC_IS_MAP; /* See task/fork_lock.c. */
	/* An open() with O_NONBLOCK fails instead of waiting for a lease, so it is made again. */
	if (ret == -EAGAIN && met_own_lease(&g->call))
		return agent_take_back(g, g->call.id);
	if (ret < 0)
		fork_not_made(g);
	if (h->finish)
		return answer_error(h->finish(g, ret));
	precopy_replied(g);
	return answer_error(answer_value(&a->guest, g->call.id, ret));
}

/* No loan, cached answer or handler has a part in the calls of a young child, and no signal interrupts them. */
static int complete_young_call(struct guest_thread *g, const struct wire_reply *m)
{
	int r;

	assert(g->call.phase == CALL_AT_HOME);
	if (sysc_may_block(g->call.nr) || g->a->postcopy->watch)
		stats_untimed(g);
	agent_clock_heard(g->a, m->home_mono_ns);
	if (image_is_restart(m->ret))
		return -EPROTO;
	r = write_output(g, m, m->ret);
	if (r < 0 && r != -EFAULT)
		return r;
	g->call.phase = CALL_NONE;
	return answer_error(answer_value(g->proc, g->call.id, r < 0 ? r : m->ret));
}

static int take_young_reply(struct agent *a, struct wire_reply *m)
{
	struct guest_thread *g = nullptr;
	int r = preexec_reply(a, m, &g);

	return g ? preexec_spare_maker(a, m->tid, complete_young_call(g, m)) : r;
}

int agent_reply(struct agent *a, const uint8_t *body, size_t n)
{
	struct guest_thread *g;
	struct wire_reply m;
	int r = wire_reply_decode(&m, body, n);

	if (r < 0)
		return r;
	loop_arrived(a->loop, 0);
	g = thread_of_tid(&a->guest, m.tid);
	if (!g)
		return take_young_reply(a, &m);
	if (g->call.phase != CALL_AT_HOME || m.seq != g->call.seq)
		return -EPROTO;
	return complete_call(g, &m);
}
