/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Before it executes a program, the child of posix_spawn(3) asks for the action of each signal and sets it to the
 * default: 124 calls, up to glibc 2.37. Other libraries and interpreters do likewise. So the agent lays out what it
 * knows of the actions in the child's memory, and a detour (detours.c) answers from there.
 * Promise: the table is open only while the child alone runs in that memory, and only between two of its calls that we
 * hear of. Must not: believe what the guest has written there.
 *
 * It lies in the scratch pages behind the clocks' stub, which no frame needs while a child has its maker's memory.
 */
#include "action_table.h"
#include "actions.h"
#include "detours.h"
#include "threads.h"
#include "x86_64/action_code.h"

#include <assert.h>

#define WORTH_IT 4 /* questions of one child, for a first detour: that needs a look at the mappings */

static_assert(sizeof(struct action_entry) == 64 && offsetof(struct action_table, of) == 64 &&
		  VDSO_STUB_SIZE == 0x2000 && sizeof(struct action_table) <= VDSO_SCRATCH_SIZE,
	      "as action_code.S has them");

static bool lead_there(struct guest_young *y, const struct seccomp_notif *req)
{
	struct agent *a = y->a->maker;
	bool led = detour_add(a, req->data.instruction_pointer, SYS_rt_sigaction);

	y->a->detours = a->detours;
	return led;
}

void action_table_open(struct guest_young *y, const struct seccomp_notif *req)
{
	struct action_table table = {.open = ACTION_TABLE_OPEN, .refused_flags = ~ACTION_FLAGS_KEPT};
	struct agent *c = y->a;

	if (!y->lender || c->maker->threads_n > 1 || !c->b.copy.scratch ||
	    (!c->detours && ++y->action_calls < WORTH_IT) || !lead_there(y, req))
		return;
	for (unsigned sig = 1; sig <= ARRAY_SIZE(table.of); sig++) {
		table.of[sig - 1].now = *action_of(c, sig);
		if (action_is_known(c, sig))
			table.of[sig - 1].state = action_may_reset(c, sig) ? ACTION_MAY_RESET : ACTION_KNOWN;
	}
	y->has_table = true;
	if (tracee_write(main_tracee(c->maker), c->b.copy.scratch, &table, sizeof(table)) < 0)
		action_table_close(y);
}

/* By its maker, for the child may have ended. Without that there is nobody whom the actions concern. */
void action_table_close(struct guest_young *y)
{
	struct tracee *t = main_tracee(y->a->maker);
	struct action_table table = {0};
	uint64_t at = y->a->b.copy.scratch;

	if (!y->has_table)
		return;
	y->has_table = false;
	if (tracee_write(t, at, &table.open, sizeof(table.open)) < 0)
		return;
	__atomic_thread_fence(__ATOMIC_SEQ_CST);
	if (tracee_read(t, at, &table, sizeof(table)) < 0)
		return;
	for (unsigned sig = 1; sig <= ARRAY_SIZE(table.of); sig++) {
		const struct action_entry *e = &table.of[sig - 1];
		const struct sigframe_action reset = {.flags = e->flags, .restorer = e->restorer, .mask = e->mask};

		if (e->state == ACTION_RESET && action_note(y->a, sig, &reset))
			y->owed |= 1ULL << (sig - 1);
	}
}
