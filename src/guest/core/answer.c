/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Results enter the guest here and nowhere else, so statistics and `godwit trace` see each call once.
 * Promise: a call whose memory cannot be written is left unanswered, for home's kernel to judge. Must not: give a
 * restart code (512 and above) to a guest that will not be stopped by it.
 */
#include "answer.h"
#include "affinity.h"
#include "memory.h"
#include "registers.h"
#include "stats.h"
#include "guest/task/suspend.h"

#include <errno.h>
#include <linux/futex.h>

#include "base/clock.h"
#include "base/fault.h"

#define ERRNO_MOST 4095

void answer_expect(struct guest_thread *g, const struct seccomp_notif *req, bool may_be_lost)
{
	unsigned nr = (unsigned)req->data.nr;

	if (g->answer.id != req->id) /* else it was held */
		g->answer.renewed = 0;
	g->answer.id = req->id;
	g->answer.at_risk = may_be_lost && (sysc_may_block(nr) || sysc_undo(nr, call_args(req)) != SYSC_UNDO_NOTHING);
}

static struct guest_thread *find_caller(struct agent *a, uint64_t id)
{
	for (size_t i = 0; i < a->threads_n; i++) {
		if (a->threads[i]->answer.id == id)
			return a->threads[i];
	}
	return NULL;
}

static int write_buffer(void *a, uint64_t addr, void *p, size_t n)
{
	return agent_mem_write(a, addr, p, n);
}

int answer_write(struct agent *a, struct answer_out out)
{
	const struct sysc_memory mem = {agent_mem_read, agent_mem_write, a};

	if (!out.bytes)
		return 0;
	if (out.segments)
		return sysc_apply(out.data, out.bytes, &mem);
	if (out.among)
		return iovecs_copy(a, out.among, out.to, (struct iovec){(void *)out.data, out.bytes}, write_buffer);
	return agent_mem_write(a, out.to, out.data, out.bytes);
}

static int let_go_on(struct agent *a, uint64_t id, const struct answer *x)
{
	struct seccomp_notif_resp resp = {.id = suspend_present_id(a, id)};
	struct guest_thread *g = find_caller(a, id);
	bool at_risk = g && g->answer.at_risk && x->from != ANSWER_OF_KERNEL;
	int r;

	if (at_risk && !g->t.asked) /* see agent_answer_again(); it fails only if the thread has been killed */
		(void)!tracee_interrupt(&g->t);
	if (x->from == ANSWER_OF_KERNEL)
		resp.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
	else if (x->ret < 0 && x->ret >= -ERRNO_MOST)
		resp.error = (int32_t)x->ret;
	else
		resp.val = x->ret;
	if (g && (g->t.asked || at_risk) && fault_point(FAULT_GUEST_ANSWER) < 0) {
		resp.error = -ERESTARTSYS_;
		resp.val = resp.flags = 0;
	}
	r = affinity_answer(a, &resp);
	if (r < 0)
		return r == -ENOENT ? 0 : r; /* ENOENT: the guest was killed meanwhile */
	if (g && g->t.asked && x->from != ANSWER_OF_KERNEL) {
		g->answer.kept = true;
		g->answer.ret = x->ret;
	}
	return 0;
}

int answer_give(struct agent *a, uint64_t id, const struct answer *x)
{
	int r;

	if (answer_write(a, x->out) < 0)
		return CALL_PASSES;
	stats_answer(a, id, x);
	r = let_go_on(a, id, x);
	return r < 0 ? r : CALL_ANSWERED;
}

int answer_later(struct guest_thread *g, enum call_phase phase, const struct seccomp_notif *req, uint64_t done)
{
	g->call.phase = phase;
	g->held = *req;
	g->held_done = done;
	return CALL_WAITS;
}

/* Linux without commit cce436aafc2a (before 6.18, 6.17.3, 6.12.53, 6.6.112, 6.1.156) may lose an answer: a thread that
 * was interrupted before its call was received, and runs only when that is answered, ends the call with ERESTARTSYS and
 * would make it again (kernel/seccomp.c, seccomp_do_user_notification(): should_sleep_killable() is false by then).
 *
 * A program may make the same call twice, and nothing in its registers tells the two cases apart. The order of events
 * does. An answer can only be lost if the thread was interrupted before it, for the kernel looks for the answer first
 * (kernel/sched/completion.c, do_wait_for_common()). And a thread with an interrupt to come stops on its way out of the
 * call, before another instruction of its own. So if it was asked to stop when it was answered, its next stop is at the
 * end of that call, and a restart code there is our answer, or stands for the lost one. A suspend or a frozen control
 * group interrupts a thread without a stop, so on such a kernel we ask for one behind every call that has an effect. */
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
	if (r < 0 || (int64_t)REG_CALL(&regs) < 0 || !image_is_restart((int64_t)REG_RESULT(&regs)))
		return r;
	REG_RESULT(&regs) = (uint64_t)g->answer.ret;
	return tracee_set_regs(&g->t, &regs);
}

/* The thread is to stop before the call: it will find the code as its result, and home makes the call again. */
int agent_take_back(struct guest_thread *g, uint64_t id)
{
	int r = g->t.stop == TRACEE_RUNNING ? tracee_interrupt(&g->t) : 0;

	return r < 0 ? r : answer_error(answer_value(g->a, id, -ERESTARTNOINTR_));
}

int agent_take_out(struct guest_thread *g, uint64_t id)
{
	uint64_t deadline = clock_mono_ns() + AGENT_STEP_NS;
	int r = tracee_interrupt(&g->t);

	if (r == 0)
		r = answer_error(answer_value(g->a, id, -ERESTARTNOINTR_));
	while (r == 0 && g->t.stop == TRACEE_RUNNING)
		r = tracee_wait(&g->t, deadline);
	g->answer.kept = false; /* that was the stop, and any restart code is right */
	if (r == 0 && g->t.stop != TRACEE_ENDED)
		registers_forget_section(g);
	return r == 0 && g->t.stop == TRACEE_ENDED ? -ESRCH : r;
}

/* A handler that runs before the wait is made again meets it as if it had begun. SA_RESTART holds only for one without
 * a timeout: futex_wait() in kernel/futex/waitwake.c. */
int64_t agent_code_of_wait(const struct seccomp_notif *req)
{
	uint64_t op = req->data.args[1] & ~(uint64_t)(FUTEX_PRIVATE_FLAG | FUTEX_CLOCK_REALTIME);

	if (call_is(req) != SYSC_IS_FUTEX || (op != FUTEX_WAIT && op != FUTEX_WAIT_BITSET))
		return 0;
	return req->data.args[3] ? -ERESTARTNOHAND_ : -ERESTARTSYS_;
}
