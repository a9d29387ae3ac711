/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Before it executes a program, the child of posix_spawn(3) asks for the action of each signal and sets it to the
 * default: 124 calls, up to glibc 2.37. Perl asks for each when it ends. So the agent lays out what it knows of the
 * actions in the guest's memory, and a detour (stub/detours.c) answers from there. Only a young child may reset them there.
 * Promise: the table is open only while one thread alone runs in that memory, and only until its next call or stop.
 * Must not: believe what the guest has written there.
 *
 * It lies in the scratch pages behind the clocks' stub. A frame needs them only in a stop of the guest, and never while
 * a child has its maker's memory.
 */
#include "action_table.h"
#include "actions.h"
#include "guest/stub/detours.h"
#include "guest/task/family.h"
#include "guest/core/stats.h"
#include "guest/core/threads.h"
#include "guest/x86_64/action_code.h"

#include <assert.h>

#define WORTH_IT 4 /* questions, for a table; its first detour needs a look at the mappings */

static_assert(sizeof(struct action_entry) == 64 && offsetof(struct action_table, of) == 64 &&
		  VDSO_STUB_SIZE == 0x2000 && sizeof(struct action_table) <= VDSO_SCRATCH_SIZE,
	      "as action_code.S has them");

/* Of a's actions, in the memory of t. */
static int write_table(struct agent *a, struct tracee *t)
{
	struct action_table table = {.open = ACTION_TABLE_OPEN, .refused_flags = ~ACTION_FLAGS_KEPT};

	for (unsigned sig = 1; sig <= ARRAY_SIZE(table.of); sig++) {
		table.of[sig - 1].now = *action_of(a, sig);
		if (action_is_known(a, sig))
			table.of[sig - 1].state = a->maker && action_may_reset(a, sig) ? ACTION_MAY_RESET
										       : ACTION_KNOWN;
	}
	return tracee_write(t, a->b.copy.scratch, &table, sizeof(table));
}

static int mark_closed(struct agent *a, struct tracee *t)
{
	return tracee_write(t, a->b.copy.scratch, &(uint64_t){0}, sizeof(uint64_t));
}

/* While signals are lent, a window changes their actions. */
static bool may_have_table(const struct guest_thread *g)
{
	const struct agent *a = g->a;

	return a->threads_n == 1 && a->b.copy.scratch && family_has_memory_alone(a) && !g->loan.signals &&
	       !stats_is_traced(a);
}

void action_table_note_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;

	action_table_note_stop(g);
	g->questions = action_is_asked(a, req) ? g->questions + 1 : 0;
	if (g->questions < WORTH_IT)
		return;
	g->questions = 0;
	g->has_table = may_have_table(g) && detour_add(a, req->data.instruction_pointer, SYS_rt_sigaction);
	if (g->has_table && write_table(a, &g->t) < 0)
		action_table_note_stop(g);
}

void action_table_expect(struct guest_thread *g, const struct seccomp_notif *req)
{
	if (!req->data.args[1] && g->call.phase == CALL_AT_HOME && may_have_table(g))
		(void)detour_add(g->a, req->data.instruction_pointer, SYS_rt_sigaction);
}

void action_table_note_stop(struct guest_thread *g)
{
	if (g->has_table)
		(void)!mark_closed(g->a, &g->t); /* the page is there, unless the guest has ended */
	g->has_table = false;
}

static bool lead_there(struct guest_young *y, const struct seccomp_notif *req)
{
	struct agent *a = y->a->maker;
	bool led = detour_add(a, req->data.instruction_pointer, SYS_rt_sigaction);

	y->a->detours = a->detours;
	return led;
}

void action_table_open(struct guest_young *y, const struct seccomp_notif *req)
{
	struct agent *c = y->a;

	if (!y->lender || c->maker->threads_n > 1 || !c->b.copy.scratch ||
	    (!c->detours && ++y->action_calls < WORTH_IT) || !lead_there(y, req))
		return;
	y->has_table = true;
	if (write_table(c, main_tracee(c->maker)) < 0)
		action_table_close(y);
}

/* By its maker, for the child may have ended. Without that there is nobody whom the actions concern. */
void action_table_close(struct guest_young *y)
{
	struct tracee *t = main_tracee(y->a->maker);
	struct action_table table = {0};

	if (!y->has_table)
		return;
	y->has_table = false;
	if (mark_closed(y->a, t) < 0)
		return;
	__atomic_thread_fence(__ATOMIC_SEQ_CST);
	if (tracee_read(t, y->a->b.copy.scratch, &table, sizeof(table)) < 0)
		return;
	for (unsigned sig = 1; sig <= ARRAY_SIZE(table.of); sig++) {
		const struct action_entry *e = &table.of[sig - 1];
		const struct sigframe_action reset = {.flags = e->flags, .restorer = e->restorer, .mask = e->mask};

		if (e->state == ACTION_RESET && action_note(y->a, sig, &reset))
			y->owed |= 1ULL << (sig - 1);
	}
}
