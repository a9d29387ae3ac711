/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A thread of the guest has stopped: because it was asked to, for a fault, or because it has ended.
 * Promise: it goes on as soon as nothing holds it; after RESUME as if nothing had been. Must not: let one go on while
 * home waits for the image, or job control has stopped the process.
 */
#include "stops.h"
#include "guest/core/answer.h"
#include "guest/loan/loans.h"
#include "guest/signal/actions.h"
#include "guest/core/forward.h"
#include "guest/signal/cpu_faults.h"
#include "guest/move/binding.h"
#include "cpu_hiding.h"
#include "guest/signal/signals.h"
#include "guest/stub/detours.h"
#include "family.h"
#include "guest/time/futex_realtime.h"
#include "guest/time/futex_restart.h"
#include "guest/core/link.h"
#include "nice.h"
#include "guest/move/postcopy.h"
#include "guest/move/precopy.h"
#include "guest/memory/shared_objects.h"
#include "guest/time/sleeps.h"
#include "guest/move/start.h"
#include "guest/core/threads.h"
#include "preexec.h"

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

/* It goes on from its registers: the kernel here makes an interrupted call again. */
static int resume_thread(struct guest_thread *g)
{
	int r = futex_restart_resumes(g);

	g->settled = 0;
	return r < 0 ? r : tracee_resume(&g->t, TRACEE_CONT, 0);
}

/* Home could not interrupt a call that the guest waits for. A stop that still comes is passed over, also one that was
 * to last until home: who wants it home will say so again. */
static int go_on(struct agent *a)
{
	int r = 0;

	a->freeze = 0;
	a->home_asked = false;
	for (size_t i = 0; r == 0 && i < a->threads_n; i++) {
		struct tracee *t = &a->threads[i]->t;

		prompt_restore(t->pid, &(struct prompt_saved){.nice = nice_here(a->threads[i]), .raised = 1});
		if (a->b.head.stopped)
			continue;
		if (a->threads[i]->signal == SIGNAL_FAULT_ASKED) {
			r = cpu_fault_ask_again(a->threads[i]);
			continue;
		}
		if (t->stop != TRACEE_RUNNING && may_go(a->threads[i]))
			r = resume_thread(a->threads[i]);
	}
	return r;
}

int agent_resume(struct agent *a)
{
	int r;

	actions_forget(a); /* a handler may have been about to begin at home */
	a->postcopy->leaves = false;
	if (a->state == AGENT_RUNNING && a->freeze)
		return go_on(a);
	if (a->state != AGENT_FROZEN)
		return -EPROTO;
	r = agent_run(a);
	postcopy_go_on(a);
	return r;
}

[[noreturn]] static void guest_died(struct agent *a, int status);
static void guest_died(struct agent *a, int status)
{
	struct wire_guest_died m = {.status = status};

	if (a->link && wire_guest_died_encode(&m, link_out(a->link)) == 0)
		(void)agent_send(a);
	agent_end(a, !a->link, "guest %d was killed on this node (status %#x)", a->home_pid, status);
}

static void thread_ended(struct guest_thread *g)
{
	/* A child's shepherd would try for long to reach an agent that has gone. It finds out at GO. */
	if (g->a->family->born && g->a->state < AGENT_READY)
		return;
	if (g->phase != THREAD_LEAVES)
		guest_died(g->a, g->t.status);
	thread_remove(g);
}

/* Stopped by itself, for a fault or because it was asked to. */
static void handle_stop(struct guest_thread *g)
{
	struct agent *a = g->a;

	if (thread_is_held(g))
		return;
	/* Asked to stop just then: the fault is told first, while the registers are still those of its instruction. Nor
	 * does one stand that was about to end. */
	if (g->phase == THREAD_LEAVES || (g->t.stop == TRACEE_EVENT && tracee_fault_waits(&g->t))) {
		if (tracee_resume(&g->t, TRACEE_CONT, 0) < 0)
			agent_end(a, 1, "the guest cannot be resumed");
		return;
	}
	if (thread_not_made(g) < 0)
		agent_end(a, 1, "the link failed");
	if (signals_begin(g) < 0)
		agent_end(a, 1, "guest %d cannot be given a signal", a->home_pid);
	agent_stands(g);
}

/* 1: home's word is awaited. */
static int ask_about_fault(struct guest_thread *g)
{
	int r = g->phase == THREAD_ACCESSES ? 1 : object_fault(g);

	return r != 0 ? r : cpu_fault_ask(g);
}

void agent_stands(struct guest_thread *g)
{
	struct agent *a = g->a;
	char text[100];
	int asked = 0;

	g->paced = false;
	if (!a->freeze && !a->b.head.stopped && (g->t.stop == TRACEE_SIGNAL || g->t.stop == TRACEE_STEP))
		asked = ask_about_fault(g);
	if (asked < 0)
		agent_end(a, 1, "guest %d cannot be asked why it has failed: %s", a->home_pid, strerror(-asked));
	if (g->t.stop == TRACEE_ENDED) {
		thread_ended(g);
	} else if (a->freeze || a->b.head.stopped || asked) {
		return; /* the image is next; a fault, too, comes after SIGCONT; SIGNAL follows, or FREEZE */
	} else if (g->t.stop == TRACEE_SIGNAL || g->t.stop == TRACEE_STEP) {
		(void)snprintf(text, sizeof(text), "signal %d at address %p", g->t.sig, g->t.info.si_addr);
		if (agent_bring_home(a, g, REASON_GUEST_FAULT, 0, text) < 0)
			agent_end(a, 1, "the link failed");
	} else if (!a->home_asked && may_go(g) && !precopy_holds(g) && resume_thread(g) < 0) {
		agent_end(a, 1, "the guest cannot be resumed");
	}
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

/* g may be gone afterwards. */
static void thread_stopped(struct guest_thread *g)
{
	struct agent *a = g->a;

	if (agent_answer_again(g) < 0)
		agent_end(a, 1, "guest %d cannot be given an answer again", a->home_pid);
	if (take_trapped_home(g) < 0)
		agent_end(a, 1, "guest %d cannot be sent home for a call that this host refuses", a->home_pid);
	if (futex_realtime_stopped(g) < 0 || sleep_stopped(g) < 0)
		agent_end(a, 1, "a wait of guest %d cannot be brought to an end", a->home_pid);
	if (cpu_hiding_stopped(g) < 0)
		agent_end(a, 1, "guest %d cannot be told about the CPU", a->home_pid);
	if (binding_stopped(g) < 0)
		agent_end(a, 1, "the saved registers of guest %d cannot be fitted to this CPU", a->home_pid);
	if (detours_stopped(g) < 0 || loans_event(a, LOANS_STOP) < 0)
		agent_end(a, 1, "a read or write of guest %d cannot be brought to an end", a->home_pid);
	switch (g->t.stop) {
	case TRACEE_ENDED:
		thread_ended(g);
		break;
	case TRACEE_CLONE:
		if (thread_born(g) < 0)
			agent_end(a, 1, "guest %d has made a thread that home does not know", a->home_pid);
		break;
	default:
		handle_stop(g);
		break;
	}
}

void agent_interrupt_all(struct agent *a)
{
	for (size_t i = 0; i < a->threads_n; i++) {
		struct guest_thread *g = a->threads[i];

		if (g->t.stop == TRACEE_RUNNING && g->phase != THREAD_LEAVES)
			(void)!tracee_interrupt(&g->t); /* if it has ended, that will be seen */
	}
}

void agent_note_stop(struct guest_thread *g)
{
	g->stop_due = g->a->stops = true;
}

void agent_take_stops(struct agent *a)
{
	for (size_t i = 0; i < a->threads_n; i++) {
		struct guest_thread *g = a->threads[i];

		if (!g->stop_due)
			continue;
		g->stop_due = false;
		if (g->t.stop != TRACEE_RUNNING)
			thread_stopped(g);
		return; /* the list may have changed */
	}
	a->stops = false;
}

void agent_on_stop(struct agent *a)
{
	size_t quiet = 0; /* so many threads in a row have nothing new; the list may change meanwhile */

	for (size_t i = 0; quiet < a->threads_n; i++) {
		struct guest_thread *g = a->threads[i % a->threads_n];

		if (tracee_poll(&g->t) > 0) {
			thread_stopped(g);
			quiet = 0;
		} else {
			quiet++;
		}
	}
	/* The kernel tells of the main thread's end only after that of a new one, of which we have yet to hear. */
	if (a->birth && ending_thread(main_tracee(a)->pid))
		guest_died(a, SIGKILL);
	preexec_stops(a);
}
