/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Results enter the guest here and nowhere else, so the statistics and `godwit trace` see each call once.
 * Promise: a call whose memory cannot be written stays unanswered, for home's kernel to judge.
 * Must not: give a restart code (512 and above) to a thread that will not stop before it sees the code.
 */
#include "answer.h"
#include "guest/core/affinity.h"
#include "guest/core/stats.h"
#include "guest/memory/access.h"
#include "guest/memory/rseq.h"

#include <assert.h>
#include <errno.h>
#include <linux/futex.h>

#include "base/clock.h"
#include "base/fault.h"

static constexpr int64_t MAX_ERRNO = 4095;

void answer_expect(struct guest_thread *g, const struct seccomp_notif *req, bool may_be_lost)
{
	unsigned nr = (unsigned)req->data.nr;

	if (g->answer.id != req->id) /* A call that was held comes again with the same id. */
		g->answer.renewed = 0;
	g->answer.id = req->id;
	g->answer.at_risk = may_be_lost && (sysc_may_block(nr) || sysc_undo(nr, call_args(req)) != SYSC_UNDO_NOTHING);
}

static struct guest_thread *find_caller(const struct guest_process *proc, uint64_t id)
{
	for (size_t i = 0; i < proc->threads_n; i++) {
		if (proc->threads[i]->answer.id == id)
			return proc->threads[i];
	}
	return nullptr;
}

static uint64_t current_id(const struct guest_thread *caller, uint64_t id)
{
	return caller && caller->answer.renewed ? caller->answer.renewed : id;
}

uint64_t answer_current_id(const struct agent *a, uint64_t id)
{
	return current_id(find_caller(&a->guest, id), id);
}

static int write_buffer(void *proc, uint64_t addr, void *p, size_t n)
{
	return agent_mem_write(proc, addr, p, n);
}

int answer_write(struct guest_process *proc, struct answer_out out)
{
	const struct sysc_memory mem = {agent_mem_read, agent_mem_write, proc};

	if (!out.bytes)
		return 0;
	if (out.segments)
		return sysc_apply(out.data, out.bytes, &mem);
	if (out.among)
		return iovecs_copy(proc, out.among, out.to, (struct iovec){(void *)out.data, out.bytes}, write_buffer);
	return agent_mem_write(proc, out.to, out.data, out.bytes);
}

static int send_response(struct guest_process *proc, uint64_t id, const struct answer *x)
{
	struct guest_thread *g = find_caller(proc, id);
	struct seccomp_notif_resp resp = {.id = current_id(g, id)};
	bool by_kernel = x->from == ANSWER_OF_KERNEL;
	bool at_risk = g && g->answer.at_risk && !by_kernel;
	int r;

	/* agent_answer_again() explains this stop. The interrupt fails only if the thread has been killed. */
	if (at_risk && !g->t.asked)
		(void)!tracee_interrupt(&g->t);
	if (by_kernel)
		resp.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
	else if (x->ret < 0 && x->ret >= -MAX_ERRNO)
		resp.error = (int32_t)x->ret;
	else
		resp.val = x->ret;
	if (g && (g->t.asked || at_risk) && fault_point(FAULT_GUEST_ANSWER) < 0) {
		resp.error = -ERESTARTSYS_;
		resp.val = resp.flags = 0;
	}
	r = affinity_answer(proc->a, &resp);
	if (r < 0)
		return r == -ENOENT ? 0 : r; /* -ENOENT means that the guest has been killed meanwhile. */
	if (g && g->t.asked && !by_kernel) {
		g->answer.kept = true;
		g->answer.ret = x->ret;
	}
	return 0;
}

int answer_give(struct guest_process *proc, uint64_t id, const struct answer *x)
{
	int r;

	if (answer_write(proc, x->out) < 0)
		return CALL_PASSES;
	stats_answer(proc->a, id, x->ret, x->from);
	r = send_response(proc, id, x);
	return r < 0 ? r : CALL_ANSWERED;
}

int answer_later(struct guest_thread *g, enum call_phase phase, const struct seccomp_notif *req, uint64_t done)
{
	assert(call_waits_for_loan(phase));
	g->call.phase = phase;
	g->held = *req;
	g->held_done = done;
	return CALL_WAITS;
}

/* Linux without commit cce436aafc2a (before 6.18, 6.17.3, 6.12.53, 6.6.112, 6.1.156) may lose an answer. If a thread is
 * interrupted before its call is received, and runs only after the call is answered, it ends the call with ERESTARTSYS
 * and would make it again (kernel/seccomp.c, seccomp_do_user_notification(): should_sleep_killable() is false by then).
 *
 * A program may also make the same call twice, and its registers do not tell the two cases apart. The order of events
 * does. An answer can only be lost if the thread was interrupted before it, because the kernel checks for the answer
 * first (kernel/sched/completion.c, do_wait_for_common()). And a thread with a pending interrupt stops on its way out
 * of the call, before it executes another instruction. So if the thread had been asked to stop when it was answered,
 * its next stop is at the end of that call, and a restart code there either is the answer or replaces the lost one.
 * A suspend or a frozen control group interrupts a thread without a stop. So on such a kernel the agent requests a stop
 * after every call that has an effect. */
int agent_answer_again(struct guest_thread *g)
{
	struct regs regs;
	int r;

	if (!g->answer.kept)
		return 0;
	g->answer.kept = false;
	if (g->t.stop == TRACEE_ENDED)
		return 0;
	r = tracee_get_regs(&g->t, &regs);
	if (r < 0 || !call_is_interrupted(&regs))
		return r;
	REG_RESULT(&regs) = (uint64_t)g->answer.ret;
	return tracee_set_regs(&g->t, &regs);
}

/* The thread stops with the restart code as its result, and home then makes the call again. */
int agent_take_back(struct guest_thread *g, uint64_t id)
{
	int r = g->t.stop == TRACEE_RUNNING ? tracee_interrupt(&g->t) : 0;

	return r < 0 ? r : answer_error(answer_value(g->proc, id, -ERESTARTNOINTR_));
}

int agent_take_out(struct guest_thread *g, uint64_t id)
{
	uint64_t deadline = clock_mono_ns() + AGENT_STEP_NS;
	int r = tracee_interrupt(&g->t);

	if (r == 0)
		r = answer_error(answer_value(g->proc, id, -ERESTARTNOINTR_));
	while (r == 0 && g->t.stop == TRACEE_RUNNING)
		r = tracee_wait(&g->t, deadline);
	g->answer.kept = false; /* This was the stop that the answer was kept for, and any restart code is right. */
	if (r != 0)
		return r;
	if (g->t.stop == TRACEE_ENDED)
		return -ESRCH;
	rseq_forget_section(g);
	return g->t.stop == TRACEE_ENDED ? -ESRCH : 0;
}

/* A handler that runs before the wait is restarted must affect it as if it had started. SA_RESTART applies only to a
 * wait without a timeout: futex_wait() in kernel/futex/waitwake.c. */
int64_t agent_code_of_wait(const struct seccomp_notif *req)
{
	uint64_t op = req->data.args[1] & ~(uint64_t)(FUTEX_PRIVATE_FLAG | FUTEX_CLOCK_REALTIME);

	if (call_is(req) != SYSC_IS_FUTEX || (op != FUTEX_WAIT && op != FUTEX_WAIT_BITSET))
		return 0;
	return req->data.args[3] ? -ERESTARTNOHAND_ : -ERESTARTSYS_;
}

int64_t agent_native_code(int64_t code)
{
	return code == -ERESTART_RESTARTBLOCK_ ? -ERESTARTNOHAND_ : code;
}
