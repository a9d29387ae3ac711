/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A thread of the guest has stopped because it was interrupted, has faulted or has ended.
 * Promise: the thread resumes as soon as nothing holds it, and after RESUME as if nothing had happened.
 * Must not: resume a thread while home waits for the image, or while job control has stopped the process.
 */
#include "stops.h"
#include "guest/answer/answer.h"
#include "guest/loan/loans.h"
#include "guest/signal/cpu_faults.h"
#include "binding.h"
#include "cpu_hiding.h"
#include "guest/signal/signals.h"
#include "guest/stub/detours.h"
#include "guest/core/family.h"
#include "guest/time/futex_realtime.h"
#include "guest/time/futex_restart.h"
#include "guest/core/link.h"
#include "nice.h"
#include "guest/mmap/shared_objects.h"
#include "guest/time/sleeps.h"
#include "guest/core/threads.h"
#include "preexec.h"
#include "guest/core/bring_home.h"
#include "clone.h"
#include "throttle.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/prompt.h"
#include "image/ending.h"
#include "image/inspect.h"
#include "wire/reasons.h"

static bool may_go(const struct guest_thread *g)
{
	return g->phase != THREAD_STACKLESS && !thread_is_held(g);
}

/* The thread resumes from its registers, and the host's kernel restarts an interrupted call. */
static int resume_thread(struct guest_thread *g)
{
	int r = futex_restart_resumes(g);

	g->settled = 0;
	return r < 0 ? r : tracee_resume(&g->t, TRACEE_CONT, 0);
}

/* Home could not interrupt a call that the guest waits for. Any stop that still follows is ignored, even one that was
 * to last until the guest is home. The part that wants the guest home will ask again. */
int agent_cancel_freeze(struct agent *a)
{
	int r = 0;

	a->freeze = 0;
	a->home_asked = false;
	for (size_t i = 0; r == 0 && i < a->guest.threads_n; i++) {
		struct tracee *t = &a->guest.threads[i]->t;

		prompt_restore(t->pid, &(struct prompt_saved){.nice = nice_here(a->guest.threads[i]), .raised = 1});
		if (a->b.head.stopped)
			continue;
		if (a->guest.threads[i]->signal == SIGNAL_FAULT_ASKED) {
			r = cpu_fault_ask_again(a->guest.threads[i]);
			continue;
		}
		if (t->stop != TRACEE_RUNNING && may_go(a->guest.threads[i]))
			r = resume_thread(a->guest.threads[i]);
	}
	return r;
}

[[noreturn]] static void guest_died(struct agent *a, int status);
static void guest_died(struct agent *a, int status)
{
	struct wire_guest_died m = {.status = status};

	if (a->link && wire_guest_died_encode(&m, link_out(a->link)) == 0)
		(void)agent_send(a);
	agent_end(a, !a->link, "guest %d was killed on this node (status %#x)", a->guest.home_pid, status);
}

static void thread_ended(struct guest_thread *g)
{
	/* A child's shepherd would keep trying to reach an agent that has gone. So the agent stays, and the shepherd
	 * finds out at GO. */
	if (g->a->family->born && g->a->state < AGENT_READY)
		return;
	if (g->phase != THREAD_EXITING)
		guest_died(g->a, g->t.status);
	thread_remove(g);
}

/* The thread has stopped by itself, for a fault, or because it was interrupted. */
static void handle_stop(struct guest_thread *g)
{
	struct agent *a = g->a;

	if (thread_is_held(g))
		return;
	/* If an interrupt coincides with a fault, the fault is reported first, while the registers are still those of
	 * its instruction. An exiting thread does not stay stopped either. */
	if (g->phase == THREAD_EXITING || (g->t.stop == TRACEE_EVENT && tracee_fault_waits(&g->t))) {
		if (tracee_resume(&g->t, TRACEE_CONT, 0) < 0)
			agent_end(a, 1, "the guest cannot be resumed");
		return;
	}
	if (thread_not_made(g) < 0)
		agent_end(a, 1, "the link failed");
	if (signals_begin(g) < 0)
		agent_end(a, 1, "guest %d cannot be given a signal", a->guest.home_pid);
	agent_try_resume(g);
}

/* Returns 1 if home's decision is awaited. */
static int ask_about_fault(struct guest_thread *g)
{
	int r = g->phase == THREAD_REMOTE_ACCESS ? 1 : object_fault(g);

	return r != 0 ? r : cpu_fault_ask(g);
}

void agent_try_resume(struct guest_thread *g)
{
	struct agent *a = g->a;
	char text[100];
	int asked = 0;

	g->paced = false;
	if (!a->freeze && !a->b.head.stopped && (g->t.stop == TRACEE_SIGNAL || g->t.stop == TRACEE_STEP))
		asked = ask_about_fault(g);
	if (asked < 0)
		agent_end(a, 1, "guest %d cannot be asked why it has failed: %s", a->guest.home_pid, strerror(-asked));
	if (g->t.stop == TRACEE_ENDED) {
		thread_ended(g);
	} else if (a->freeze || a->b.head.stopped || asked) {
		return; /* The image is next; or SIGCONT, after which a fault recurs; or home's SIGNAL or FREEZE. */
	} else if (g->t.stop == TRACEE_SIGNAL || g->t.stop == TRACEE_STEP) {
		(void)snprintf(text, sizeof(text), "signal %d at address %p", g->t.sig, g->t.info.si_addr);
		if (agent_bring_home(a, g, REASON_GUEST_FAULT, 0, text) < 0)
			agent_end(a, 1, "the link failed");
	} else if (!a->home_asked && may_go(g) && !throttle_holds(g) && resume_thread(g) < 0) {
		agent_end(a, 1, "the guest cannot be resumed");
	}
}

int agent_take_signal(struct agent *a, const uint8_t *body, size_t n)
{
	struct guest_thread *ready = nullptr;
	int r = signal_receive(a, body, n, &ready);

	if (ready)
		agent_try_resume(ready);
	return r < 0 ? r : loans_event(a, LOANS_SIGNAL);
}

/* The kernel has restored the call's registers: syscall_rollback() in kernel/seccomp.c. */
int agent_rewind_trapped(struct guest_thread *g)
{
	struct regs regs;
	int r;

	if (g->t.stop != TRACEE_SIGNAL || g->t.sig != SIGSYS || g->t.info.si_code <= 0)
		return 0;
	r = tracee_get_regs(&g->t, &regs);
	if (r < 0)
		return r;
	g->t.stop = TRACEE_EVENT;
	REG_IP(&regs) -= SYSCALL_SIZE;
	REG_CALL(&regs) = REG_NO_CALL;
	r = tracee_set_regs(&g->t, &regs);
	return r < 0 ? r : 1;
}

static int take_trapped_home(struct guest_thread *g)
{
	unsigned nr = (unsigned)g->t.info.si_syscall;
	int r = agent_rewind_trapped(g);

	return r > 0 ? agent_bring_home(g->a, g, REASON_CALL_HOME, nr, sysc_name(nr)) : r;
}

/* `g` may be gone afterwards. */
static void thread_stopped(struct guest_thread *g)
{
	struct agent *a = g->a;

	if (agent_answer_again(g) < 0)
		agent_end(a, 1, "guest %d cannot be given an answer again", a->guest.home_pid);
	if (take_trapped_home(g) < 0)
		agent_end(a, 1, "guest %d cannot be sent home for a call that this host refuses", a->guest.home_pid);
	if (futex_realtime_stopped(g) < 0 || sleep_stopped(g) < 0)
		agent_end(a, 1, "a wait of guest %d cannot be brought to an end", a->guest.home_pid);
	if (cpu_hiding_stopped(g) < 0)
		agent_end(a, 1, "guest %d cannot be told about the CPU", a->guest.home_pid);
	if (binding_stopped(g) < 0)
		agent_end(a, 1, "the saved registers of guest %d cannot be fitted to this CPU", a->guest.home_pid);
	if (detours_stopped(g, loans_take_back_short) < 0 || loans_event(a, LOANS_STOP) < 0)
		agent_end(a, 1, "a read or write of guest %d cannot be brought to an end", a->guest.home_pid);
	switch (g->t.stop) {
	case TRACEE_ENDED:
		thread_ended(g);
		break;
	case TRACEE_CLONE:
		if (thread_cloned(g) < 0)
			agent_end(a, 1, "guest %d has made a thread that home does not know", a->guest.home_pid);
		break;
	default:
		handle_stop(g);
		break;
	}
}

void agent_take_stops(struct agent *a)
{
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		struct guest_thread *g = a->guest.threads[i];

		if (!g->stop_due)
			continue;
		g->stop_due = false;
		if (g->t.stop != TRACEE_RUNNING)
			thread_stopped(g);
		return; /* The list may have changed. */
	}
	a->stops = false;
}

void agent_on_stop(struct agent *a)
{
	size_t quiet = 0; /* This many threads in a row have had no event. The list may change meanwhile. */

	for (size_t i = 0; quiet < a->guest.threads_n; i++) {
		struct guest_thread *g = a->guest.threads[i % a->guest.threads_n];

		if (tracee_poll(&g->t) > 0) {
			thread_stopped(g);
			quiet = 0;
		} else {
			quiet++;
		}
	}
	/* The kernel reports the main thread's end only after that of a new thread, which the agent does not know
	 * yet. */
	if (a->cloning && ending_thread(main_tracee(a)->pid))
		guest_died(a, SIGKILL);
	preexec_stops(a);
}
