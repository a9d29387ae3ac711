/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * System calls of the guest that its filter does not leave to the host's kernel.
 * Promise: each is answered exactly once: by home's kernel, by the agent, or by taking the process home to make it
 * there. Must not: give a restart code (512 and above) to a guest that will not be stopped by it.
 *
 *          +--> answered here, or taken back for home or a handler ----------------> NONE
 *          |                       REPLY
 *   NONE --+--> AT_HOME -----------------------------------------------------------> NONE
 *          +--> PUT_OFF, NEEDS_CONTENT, NEEDS_TURN: held, then decided anew -------> NONE
 *          `--> WAITS_HERE --- the thread's next call -----------------------------> NONE
 */
#include "forward.h"
#include "guest/task/abilities.h"
#include "guest/signal/actions.h"
#include "guest/memory/allocations.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/task/barriers.h"
#include "guest/time/clock.h"
#include "guest/time/cputime.h"
#include "guest/loan/direct.h"
#include "guest/loan/file.h"
#include "guest/cache/answers.h"
#include "guest/task/suspend.h"
#include "link.h"
#include "guest/loan/long_calls.h"
#include "guest/memory/map.h"
#include "guest/cache/refusals.h"
#include "guest/memory/mappings.h"
#include "guest/signal/mask.h"
#include "memory.h"
#include "guest/cache/attributes.h"
#include "guest/move/postcopy.h"
#include "guest/move/precopy.h"
#include "registers.h"
#include "guest/memory/semaphores.h"
#include "stats.h"
#include "guest/loan/signals.h"
#include "guest/signal/signals.h"
#include "guest/time/sleeps.h"
#include "affinity.h"
#include "threads.h"
#include "guest/time/futex_realtime.h"
#include "guest/time/futex_restart.h"
#include "guest/time/futex_timeout.h"
#include "guest/task/fork_lock.h"
#include "guest/task/preexec.h"
#include "guest/task/family.h"
#include "guest/task/stops.h"
#include "heartbeat.h"

#include <errno.h>
#include <inttypes.h>
#include <linux/audit.h>
#include <linux/futex.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/fault.h"
#include "image/guards.h"
#include "wire/reasons.h"

#define STACK_POINTER_TRIES 20 /* without a pause */
#define RECALL_NS (250 * NSEC_PER_MSEC) /* in which a lent file is back, on a busy machine */
#define POLL_MAX 4096 /* descriptors; more is an address or flags of another call */

/* The thread that has made the call, if it is to stop as soon as it has the answer. */
static struct guest_thread *stops_behind(struct agent *a, uint64_t id)
{
	for (size_t i = 0; i < a->threads_n; i++) {
		if (a->threads[i]->answer.id == id && a->threads[i]->t.asked)
			return a->threads[i];
	}
	return NULL;
}

int agent_answer(struct agent *a, uint64_t id, int64_t ret, uint32_t flags)
{
	struct seccomp_notif_resp resp = {.id = suspend_present_id(a, id), .flags = flags};
	struct guest_thread *g = stops_behind(a, id);
	int r;

	stats_answer(a, id, ret, flags);
	if (!flags && ret < 0 && ret > -4096)
		resp.error = (int32_t)ret;
	else if (!flags)
		resp.val = ret;
	if (g && fault_point(FAULT_GUEST_ANSWER) < 0) {
		resp.error = -ERESTARTSYS_;
		resp.val = resp.flags = 0;
	}
	r = affinity_answer(a, &resp);
	if (r < 0)
		return r == -ENOENT ? 0 : r; /* ENOENT: the guest was killed meanwhile */
	if (g && !flags) {
		g->answer.kept = true;
		g->answer.ret = ret;
	}
	return 0;
}

/* Linux without commit cce436aafc2a (before 6.18, 6.17.3, 6.12.53, 6.6.112, 6.1.156) may lose an answer: a thread that
 * was interrupted before its call was received, and runs only when that is answered, ends the call with ERESTARTSYS and
 * would make it again (kernel/seccomp.c, seccomp_do_user_notification(): should_sleep_killable() is false by then).
 *
 * A program may make the same call twice, and nothing in its registers tells the two cases apart. The order of events
 * does. An answer can only be lost if the thread was interrupted before it, for the kernel looks for the answer first
 * (kernel/sched/completion.c, do_wait_for_common()). And a thread with an interrupt to come stops on its way out of the
 * call, before another instruction of its own. So if it was asked to stop when it was answered, its next stop is at the
 * end of that call, and ERESTARTSYS there is the lost answer. What freezes a task without a stop, as a suspend does, is
 * not seen here (docs/limits.md). */
int agent_answer_again(struct guest_thread *g)
{
	struct user_regs_struct regs;
	int r;

	if (!g->answer.kept)
		return 0;
	g->answer.kept = false;
	if (g->t.stop == TRACEE_ENDED)
		return 0;
	r = tracee_get_regs(&g->t, &regs);
	if (r < 0 || (int64_t)REG_RESULT(&regs) != -ERESTARTSYS_)
		return r;
	REG_RESULT(&regs) = (uint64_t)g->answer.ret;
	return tracee_set_regs(&g->t, &regs);
}

int agent_bring_home(struct agent *a, struct guest_thread *g, unsigned reason, unsigned nr, const char *sentence)
{
	struct wire_bring_home m = {.reason = reason, .nr = (uint16_t)nr, .sentence = wire_str(sentence)};
	int r = 0;

	if (a->maker)
		return preexec_needs_agent(a);
	if (g && g->t.stop == TRACEE_RUNNING)
		r = tracee_interrupt(&g->t);
	if (a->home_asked || r < 0)
		return r;
	a->home_asked = true;
	if (r == 0)
		r = wire_bring_home_encode(&m, link_out(a->link));
	return r < 0 ? r : agent_send(a);
}

/* The thread is to stop before the call: it will find the code in rax, and home makes the call again. */
int agent_take_back(struct guest_thread *g, uint64_t id)
{
	int r = g->t.stop == TRACEE_RUNNING ? tracee_interrupt(&g->t) : 0;

	return r < 0 ? r : agent_answer(g->a, id, -ERESTARTNOINTR_, 0);
}

int agent_take_out(struct guest_thread *g, uint64_t id)
{
	uint64_t deadline = clock_mono_ns() + AGENT_STEP_NS;
	int r = tracee_interrupt(&g->t);

	if (r == 0)
		r = agent_answer(g->a, id, -ERESTARTNOINTR_, 0);
	while (r == 0 && g->t.stop == TRACEE_RUNNING)
		r = tracee_wait(&g->t, deadline);
	g->answer.kept = false; /* that was the stop, and any restart code is right */
	if (r == 0 && g->t.stop != TRACEE_ENDED)
		registers_forget_section(g);
	return r == 0 && g->t.stop == TRACEE_ENDED ? -ESRCH : r;
}

static unsigned reason_of(unsigned nr)
{
	switch (nr) {
	case SYS_fork:
	case SYS_vfork:
	case SYS_clone:
	case SYS_clone3:
		return REASON_FORK;
	case SYS_execve:
	case SYS_execveat:
		return REASON_EXEC;
	default:
		return REASON_CALL_HOME;
	}
}

uint64_t agent_stack_pointer(const struct guest_thread *g)
{
	uint64_t sp = 0, deadline = clock_mono_ns() + AGENT_STEP_NS;
	char path[40], text[256];
	int tries = 0;
	bool running, late;

	(void)snprintf(path, sizeof(path), "/proc/%d/syscall", g->t.pid);
	/* One that we interrupt while it begins to wait for us runs for a moment more, once it has a processor. */
	do {
		late = clock_mono_ns() >= deadline;
		running = file_read_small(path, text, sizeof(text)) > 0 && strncmp(text, "running", 7) == 0;
		if (running)
			(void)(++tries < STACK_POINTER_TRIES ? sched_yield() : poll(NULL, 0, 1));
	} while (running && !late);
	(void)sscanf(text, "%*s %*s %*s %*s %*s %*s %*s %" SCNx64, &sp);
	return sp;
}

int agent_note_forwarded(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	uint64_t seq = ++a->seq;
	int r = files_settle(a, (unsigned)req->data.nr, (const uint64_t *)req->data.args);

	if (r == 0)
		r = attributes_settle(a, req);
	if (r == 0)
		r = signal_loan_end(a);
	if (r < 0)
		return r;
	if (a->postcopy->moved) /* the deputy uses some of the guest's addresses for its calls */
		postcopy_finish(a);
	g->call = (struct agent_call){.phase = CALL_AT_HOME,
				      .id = req->id,
				      .seq = seq,
				      .since_ns = clock_mono_ns(),
				      .since_boot_ns = clock_boot_ns(),
				      .nr = (unsigned)req->data.nr};
	memcpy(g->call.args, req->data.args, sizeof(g->call.args));
	return 0;
}

/* A call that has only met the move on its way is new. It must not take up a wait that a handler has ended. */
static bool was_begun(const struct guest_thread *g, unsigned nr)
{
	return g->reissue.place == REISSUE_AT_HOME && g->reissue.nr == nr && g->reissue.code != -ERESTARTNOINTR_;
}

int agent_forward(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	struct wire_call m = {.nr = (uint16_t)req->data.nr, .tid = g->image->tid, .signals = g->signals_seen};
	int r = agent_note_forwarded(g, req);

	if (r < 0)
		return r;
	m.seq = g->call.seq;
	memcpy(m.args, g->call.args, sizeof(m.args));
	m.reissue = was_begun(g, g->call.nr);
	if (req->data.nr == SYS_sigaltstack) {
		m.sp = agent_stack_pointer(g); /* its answer depends on it */
		g->stack_is = m.args[0] ? STACK_SET : g->stack_is;
	}
	m.segments = (struct wire_bytes){a->segments.len ? buf_head(&a->segments) : NULL, a->segments.len};
	/* Around a birth, the child or its maker wants the processor that we would wait on. */
	if (!a->maker && !a->young && m.nr != SYS_clone)
		loop_expect(a->loop, AGENT_REPLY_NS);
	r = wire_call_encode(&m, link_out(a->link));
	return r < 0 ? r : agent_send(a);
}

static bool touches_kept(const struct agent *a, unsigned nr, const uint64_t args[6])
{
	bool any = semaphores_are_remapped(a, nr, args);

	for (unsigned i = 0; i < a->kept_n; i++)
		any |= sysc_touches(nr, args, &a->kept[i]);
	return any;
}

/* Where the call is made. If that is at home, a->segments has its buffers. */
static enum sysc_class place_call(struct agent *a, unsigned nr, const uint64_t args[6], const struct sysc_memory *mem)
{
	if (touches_kept(a, nr, args) || abilities_lack(nr) || (a->version < LINK_LOANS && sysc_is_newer(nr, args)))
		return SYSC_HOME;
	if (nr == SYS_futex && semaphores_have(a, args[0]))
		return sysc_request_semaphore(nr, args, mem, &a->segments);
	return sysc_request(nr, args, mem, &a->segments);
}

/* A call that the host's kernel makes once we know of it. False: only home can make it. */
static bool prepare_native(struct agent *a, unsigned nr, const uint64_t args[6])
{
	bool guards = nr == SYS_madvise && guards_is_advice(args[2]);
	uint64_t bytes = args[1] ? args[1] : 1; /* of 0 bytes, mremap(2) makes a second mapping */

	/* Files' ranges must keep their addresses: the deputy knows them by those. And what the kernel notes of their
	 * pages for us keeps it from guarding them. So must shared memory, which mremap(2) can also map a second time.
	 * Whether locked memory may grow is for home to say. */
	if ((nr == SYS_mremap || guards) && (agent_in_file_range(a, args[0], bytes) ||
					     agent_has_kind(a, VMA_NAMELESS | VMA_LOCKED, args[0], args[0] + bytes)))
		return false;
	/* Else the deputy's child would lack the file. */
	if (nr == SYS_madvise && args[2] == MADV_DOFORK && agent_in_file_range(a, args[0], bytes))
		return false;
	if (!allocation_is_known(nr, args) || allocation_is_too_vast(nr, args, main_tracee(a)->pid, a->pagemap))
		return false;
	if (nr == SYS_madvise || allocation_is_droppable(nr, args))
		mappings_note_advice(a);
	if (guards) /* what comes later would take the guard's place */
		postcopy_finish(a);
	if (nr == SYS_mremap) {
		postcopy_before_remap(a, args[0], args[1], args[2]);
		a->files_covered |= a->postcopy->watch || a->precopy.maps.n;
	}
	semaphores_note_call(a, nr, args);
	return true;
}

/* Where the kernel writes a futex word, it waits for no page: fault_in_user_writeable() in kernel/futex/core.c. */
static void fetch_futex_word(struct agent *a, const uint64_t args[6])
{
	uint64_t op = args[1] & 0x7f;

	if (op == FUTEX_LOCK_PI || op == FUTEX_LOCK_PI2 || op == FUTEX_TRYLOCK_PI || op == FUTEX_WAKE_OP)
		agent_mem_fetch(a, args[op == FUTEX_WAKE_OP ? 4 : 0], sizeof(uint32_t));
}

static int dispatch_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	const struct sysc_memory mem = {agent_read_argument, agent_mem_write, a, agent_mem_writable};
	unsigned nr = (unsigned)req->data.nr, reason = reason_of(nr);
	uint64_t args[6];
	int64_t ret;
	int r;

	memcpy(args, req->data.args, sizeof(args));
	agent_forget_arguments();
	if (nr == SYS_futex)
		fetch_futex_word(a, args);
	buf_clear(&a->segments);
	if (nr == SYS_restart_syscall && was_begun(g, nr)) {
		/* It was interrupted at home before it left, and home cannot tell which call it is: home/core/restart.c. The
		 * registers still are that call's; poll() is the one that reads its array again. */
		if (args[1] > POLL_MAX || sysc_request(SYS_poll, args, &mem, &a->segments) != SYSC_FORWARD)
			buf_clear(&a->segments);
		return agent_forward(g, req);
	}
	if (futex_restart_is_ours(g, req))
		return agent_answer(a, req->id, 0, SECCOMP_USER_NOTIF_FLAG_CONTINUE);
	r = exclusive_shm_tell(a);
	if (r > 0) {
		r = agent_bring_home(a, g, REASON_SHARED_MEMORY, 0,
				     "it keeps writing a mapped file, or holds a robust mutex there");
		return r < 0 ? r : agent_take_back(g, req->id);
	}
	refusals_note_call(a, nr, args);
	if (r == 0)
		r = long_call_holds(g, req);
	if (r == 0)
		r = direct_call(g, req);
	if (r == 0)
		r = attributes_call(g, req);
	else
		attributes_missed(a);
	if (r == 0)
		r = nr == SYS_rt_sigreturn ? signal_return(g, req) : thread_call(g, req);
	if (r == 0)
		r = signal_loan_call(g, req);
	if (r == 0)
		r = action_call(g, req);
	if (r == 0)
		r = mask_call(g, req);
	if (r == 0)
		r = answers_call(g, req);
	if (r == 0)
		r = files_call(g, req);
	if (r == 0)
		r = refusals_call(g, req);
	if (r == 0)
		r = sleep_call(g, req);
	if (r != 0)
		return r < 0 ? r : 0;
	switch (place_call(a, nr, args, &mem)) {
	case SYSC_AGENT:
		if (agent_clock_call(a, nr, args, &ret) == 0)
			return agent_answer(a, req->id, ret, 0);
		r = futex_realtime_pays(g, nr, args) ? futex_realtime_begin(g, req) : 0;
		if (r == 0 && futex_timeout_native(g, nr, args))
			return agent_answer(a, req->id, 0, SECCOMP_USER_NOTIF_FLAG_CONTINUE);
		if (r == 0)
			r = futex_realtime_begin(g, req);
		if (r != 0)
			return r < 0 ? r : 0;
		break;
	case SYSC_FORWARD:
		if (nr == SYS_time && agent_clock_time(a, args[0], &ret) == 0)
			return agent_answer(a, req->id, ret, 0);
		if (nr == SYS_clock_gettime && agent_clock_call(a, nr, args, &ret) == 0)
			return agent_answer(a, req->id, ret, 0);
		if (nr == SYS_membarrier)
			return barriers_call(g, req);
		if (agent_cpu_repeat(g, nr, args))
			return agent_answer(a, req->id, 0, 0);
		if (sysc_begins_program(nr, args)) {
			/* When it succeeds, nobody asks us any more. With several threads it is done at home. */
			if (a->threads_n > 1)
				break;
			r = stats_tell_counts(a);
			if (r == 0)
				r = agent_tell_used(a, 0);
			return r < 0 ? r : agent_forward(g, req);
		}
		if (nr != SYS_mmap) {
			r = sysc_aborts(nr, args) ? agent_tell_used(a, 0) : 0;
			return r < 0 ? r : agent_forward(g, req);
		}
		r = fork_lock_wait(g, req);
		if (r == 0)
			r = agent_map_begin(g, req);
		if (r != 0)
			return r < 0 ? r : 0;
		break;
	case SYSC_EXIT:
		r = agent_tell_used(a, 0); /* for the last time */
		return r < 0 ? r : agent_forward(g, req);
	case SYSC_NATIVE:
		/* A home of version 0.1.0 could never remove the guard. So answers a kernel that has none. */
		if (nr == SYS_madvise && guards_are_made_by(args[2]) && a->version < LINK_LASTING)
			return agent_answer(a, req->id, -EINVAL, 0);
		if (allocation_needs_home(nr, args))
			reason = REASON_HOST_MEMORY;
		else if (prepare_native(a, nr, args))
			return agent_answer(a, req->id, 0, SECCOMP_USER_NOTIF_FLAG_CONTINUE);
		break;
	case SYSC_NOSYS:
		return agent_answer(a, req->id, -ENOSYS, 0);
	default:
		r = long_call(g, req);
		if (r != 0)
			return r < 0 ? r : 0;
		break;
	}
	r = agent_bring_home(a, g, reason, nr, sysc_name(nr));
	return r < 0 ? r : agent_take_back(g, req->id);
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

/* A handler that runs before the wait is made again meets it as if it had begun. SA_RESTART holds only for one without
 * a timeout: futex_wait() in kernel/futex/waitwake.c. */
int64_t agent_code_of_wait(const struct seccomp_notif *req)
{
	uint64_t op = req->data.args[1] & ~(uint64_t)(FUTEX_PRIVATE_FLAG | FUTEX_CLOCK_REALTIME);

	if (req->data.nr != SYS_futex || (op != FUTEX_WAIT && op != FUTEX_WAIT_BITSET))
		return 0;
	return req->data.args[3] ? -ERESTARTNOHAND_ : -ERESTARTSYS_;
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

bool agent_is_compat(const struct seccomp_notif *req)
{
	return req->data.arch != AUDIT_ARCH_X86_64;
}

/* Only home makes it. A negative number could not be made again there: make_ranges() in filter.c. */
static int take_compat_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	int r;

	g->call.phase = CALL_NONE;
	g->reissue.place = REISSUE_NONE;
	g->settled = 0;
	if (req->data.nr < 0)
		return agent_answer(g->a, req->id, -ENOSYS, 0);
	r = agent_bring_home(g->a, g, REASON_COMPAT, 0, "a 32-bit call");
	return r < 0 ? r : agent_take_back(g, req->id);
}

void agent_take_call(struct agent *a, const struct seccomp_notif *req)
{
	struct guest_thread *g = thread_find(a, (pid_t)req->pid);
	bool signalled;
	int r;

	if (fault_point(FAULT_GUEST_CALL) < 0)
		agent_end(a, 1, "fault point guest-call");
	if (!g) {
		preexec_take_call(preexec_find(a, (pid_t)req->pid), req);
		return;
	}
	if (g->answer.id != req->id) /* else it was held */
		g->answer.renewed = 0;
	g->answer.id = req->id;
	affinity_note_call(a, g->t.pid);
	scans_close_window(a);
	if (agent_is_compat(req)) {
		if (take_compat_call(g, req) < 0)
			agent_end(a, 1, "a 32-bit call cannot be served");
		return;
	}
	if (g->phase == THREAD_LEAVES) { /* makes exit(2) again, whose answer was lost; home has done it */
		if (agent_answer(a, req->id, 0, SECCOMP_USER_NOTIF_FLAG_CONTINUE) < 0)
			agent_end(a, 1, "a thread of guest %d cannot end", a->home_pid);
		return;
	}
	if (g->reissue.nr != (unsigned)req->data.nr || g->reissue.place == REISSUE_HERE)
		g->reissue.place = REISSUE_NONE;
	signalled = signals_wait(g) && !read_goes_first(g);
	g->call.phase = CALL_NONE;
	if (a->freeze || a->home_asked || signalled) {
		g->settled = agent_code_of_wait(req);
		r = agent_take_back(g, req->id);
	} else {
		stats_begin(a, req);
		r = dispatch_call(g, req);
		if (r == 0)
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
	g->a->files_news |= had_turn && g->call.phase != CALL_NEEDS_CONTENT && g->a->threads_n > 1;
}

void agent_note_lease(struct agent *a)
{
	for (size_t i = 0; i < a->threads_n; i++)
		a->threads[i]->call.met_lease = true;
}

/* Has it been interrupted while it waited for a lease of ours? At home there would have been none. If it waited for
 * something else, the signal might as well have come just before it. */
static bool waited_for_us(const struct agent_call *c, int64_t ret)
{
	return ret == -ERESTARTSYS_ && c->met_lease && sysc_has_path(c->nr) &&
	       clock_mono_ns() - c->since_ns < RECALL_NS;
}

int agent_replied(struct guest_thread *g, const struct wire_reply *m)
{
	struct agent *a = g->a;
	const struct sysc_memory mem = {agent_mem_read, agent_mem_write, a};
	int64_t ret = long_call_replied(g, m->ret);
	bool spins = spins_note(g, ret);
	int r;

	/* Answers that waited behind memory say nothing of what calls cost here. */
	if (sysc_may_block(g->call.nr) == 0 && !a->postcopy->watch) {
		a->answered_ns += stats_cost_ns(a, clock_mono_ns() - g->call.since_ns);
		a->answered++;
	} else if (!spins) {
		stats_untimed(g);
	}
	agent_clock_heard(a->maker ? a->maker : a, m->home_mono_ns);
	files_answered(a->maker ? a->maker : a, g->call.since_boot_ns, m->home_mono_ns);
	if (g->call.nr == SYS_time && ret > 0)
		agent_clock_told_second(a->maker ? a->maker : a, ret);
	if (image_is_restart(ret) && !a->freeze && !signals_wait(g))
		return -EPROTO;
	if (ret == 0 && sysc_begins_program(g->call.nr, g->call.args))
		return -EPROTO; /* home has the new program, and this guest ends */
	/* Writing may have to fetch pages first, and they overwrite the link's buffer. */
	buf_clear(&a->segments);
	r = buf_append(&a->segments, m->segments.data, m->segments.len);
	if (r == 0 && m->seq != a->seq)
		r = files_end_pipes(a);
	if (r == 0 && m->segments.len)
		r = sysc_apply(buf_head(&a->segments), a->segments.len, &mem);
	if (r == 0)
		action_replied(g, ret, &a->segments);
	if (r == 0 && ret >= 0)
		r = agent_cpu_add(g);
	reads_note_reply(a);
	mask_replied(g, m->ret);
	refusals_replied(g, ret);
	answers_replied(g, r < 0 ? r : ret, &a->segments);
	attributes_replied(g, r < 0 ? r : ret);
	if (r == -EFAULT)
		ret = -EFAULT;
	else if (r < 0)
		return r;
	if (waited_for_us(&g->call, ret))
		ret = -ERESTARTNOINTR_;
	if (image_is_restart(ret)) {
		/* Not done. The guest stops with a harmless code; the true one is put into the image. */
		g->settled = g->reissue.place == REISSUE_AT_HOME && ret == -ERESTARTNOINTR_ ? g->reissue.code : ret;
		ret = -ERESTARTNOINTR_;
	} else {
		g->reissue.place = REISSUE_NONE;
	}
	g->call.phase = CALL_NONE;
	a->births |= g->fork.active || g->call.nr == SYS_mmap; /* task/fork_lock.c */
	if (ret == 0 && g->call.nr == SYS_rt_sigreturn)
		return signal_returned(g);
	/* An open() with O_NONBLOCK does not wait for a lease; at home there would have been none. */
	if (ret == -EAGAIN && g->call.met_lease && sysc_has_path(g->call.nr))
		return agent_take_back(g, g->call.id);
	if (ret < 0)
		fork_not_made(g);
	if (ret >= 0 && g->call.nr == SYS_clone)
		return thread_made(g, ret);
	if (ret == 0 && g->call.nr == SYS_exit)
		return thread_ended_at_home(g);
	if (g->call.nr == SYS_mmap)
		return agent_map_end(g, ret);
	precopy_replied(g);
	return g->call.nr == SYS_membarrier ? barriers_replied(g, ret) : agent_answer(a, g->call.id, ret, 0);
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
