/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Posts calls to the deputy's mailbox (core/mailbox.c), and takes their results.
 * Promise: a posted call does what an injected one does. Must not: trust the contents of the mailbox, which the
 * process's user can write.
 *
 * The deputy stays traced and keeps its own signal mask. So each signal stops it before its next instruction, and an
 * answer proves that no signal arrived before the call returned. At any stop that matters, the deputy leaves the
 * mailbox, and the call continues like an injected one: mailbox_withdraw().
 */
#include "post.h"
#include "home/core/deputy.h"
#include "home/core/mailbox.h"
#include "home/core/mailbox_code.h"
#include "home/core/mailbox_slot.h"
#include "home/loan/deferred.h"
#include "home/loan/signals.h"
#include "home/signal/actions.h"
#include "home/signal/ignored_signals.h"

#include <assert.h>
#include <errno.h>
#include <linux/futex.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define WORTH_IT 8 /* Making a mailbox takes as long as it saves on this many calls. */
/* The other rows are for the mask reset, blocking, the call, unblocking, the alarm, lending, and the end mark. */
#define CLOSES_MAX (MAILBOX_ROWS - 7)

enum verdict {
	POSTS,
	INJECTS,
	CHANGES_RIGHTS, /* The call is injected. Afterwards the deputy may lack the right to signal the shepherd. */
};

/* These calls need more than being made and answered. A call that sends a signal may send it to another thread, from
 * which the caller has to take it. */
static const enum verdict exceptions[SYSC_IS__MAX] = {
    [SYSC_IS_SIGSTACK] = INJECTS,    [SYSC_IS_USAGE] = INJECTS,          [SYSC_IS_SIGWAIT] = INJECTS,
    [SYSC_IS_SEND_SIGNAL] = INJECTS, [SYSC_IS_SET_UID] = CHANGES_RIGHTS,
};

static enum verdict judge_call(const struct wire_call *m)
{
	const struct sysc_row *row = sysc_row(m->nr);

	if (exceptions[call_is(m)] != POSTS)
		return exceptions[call_is(m)];
	/* The agent answers for most clocks. Reading any other is an ordinary call. */
	if (!row || (row->cls != SYSC_FORWARD && call_is(m) != SYSC_IS_CLOCK))
		return INJECTS;
	if (m->reissue || sysc_begins_program(m->nr, m->args))
		return INJECTS;
	/* A call's temporary signal mask is in force only until the deputy's next instruction. */
	return sysc_may_block(m->nr) && row->restart != SYSC_RESTART_NONE && !sysc_cut_by_signal(m->nr, m->args)
		   ? INJECTS
		   : POSTS;
}

static bool may_have_mailbox(const struct deputy *d)
{
	bool is_mute = d->place && d->place->bell == BELL_MUTE;

	return MACHINE_CODE && !d->s->mailbox->refused && !is_mute;
}

bool mailbox_suits(struct deputy *d)
{
	struct mailbox *m = d->s->mailbox;
	enum verdict v = judge_call(&d->call.m);
	const struct owed_call *owed;
	size_t closes = deferred_list(d->s, &owed);

	if (v == CHANGES_RIGHTS && d->place)
		d->place->bell = BELL_UNTRIED;
	if (!may_have_mailbox(d) || v != POSTS || d->part.bytes)
		return false;
	if (actions_are_wanted(d)) /* A query of a signal action seldom comes alone. */
		m->calls = WORTH_IT;
	if (m->calls < WORTH_IT) {
		m->calls++;
		return false;
	}
	/* No call of another thread may overtake a close(). */
	return closes <= (d->s->threads_n == 1 ? CLOSES_MAX : 0);
}

static uint64_t own_address(const struct deputy *d, unsigned which)
{
	assert(which <= OWN_LEFT);
	return MAILBOX_AT + slot_offset(d) + offsetof(struct mailbox_slot, own) + which * sizeof(uint64_t);
}

static struct mailbox_row mask_row(int how, uint64_t set_at, uint64_t old_at)
{
	return (struct mailbox_row){.nr = SYS_rt_sigprocmask,
				    .args = {(uint64_t)how, set_at, old_at, KERNEL_SIGSET_BYTES}};
}

static void write_rows(struct deputy *d)
{
	volatile struct mailbox_slot *slot = slot_of(d);
	struct mailbox_row call = {.nr = d->call.nr};
	const struct owed_call *owed;
	unsigned n = 0;

	d->place->closes = (unsigned)deferred_list(d->s, &owed);
	for (; n < d->place->closes; n++)
		slot->rows[n] = (struct mailbox_row){.nr = owed[n].nr,
						     .args = {(uint64_t)owed[n].fd, owed[n].more[0], owed[n].more[1]}};
	slot->own[OWN_BLOCKED] = d->call.blocks;
	slot->own[OWN_MASK] = ~0ULL; /* This value holds until the deputy has blocked the signals: mailbox_blocks(). */
	slot->own[OWN_RESET] = d->call.loan.mask;
	slot->own[OWN_LENT] = d->call.loan.signals;
	if (d->call.loan.resets)
		slot->rows[n++] = mask_row(SIG_SETMASK, own_address(d, OWN_RESET), 0);
	if (d->call.blocks)
		slot->rows[n++] = mask_row(SIG_BLOCK, own_address(d, OWN_BLOCKED), own_address(d, OWN_MASK));
	memcpy(call.args, d->call.args, sizeof(call.args));
	d->place->call = n;
	slot->rows[n++] = call;
	if (d->call.blocks)
		slot->rows[n++] = mask_row(SIG_SETMASK, own_address(d, OWN_MASK), 0);
	if (d->call.loan.lends) {
		slot->rows[n++] = (struct mailbox_row){.nr = SYS_getitimer,
						       .args = {ITIMER_REAL, MAILBOX_AT + slot_offset(d) + ALARM_AT}};
		slot->rows[n++] = mask_row(SIG_BLOCK, own_address(d, OWN_LENT), own_address(d, OWN_LEFT));
	}
	for (d->place->questions = 0; actions_are_wanted(d) && n < MAILBOX_ROWS - 1;)
		slot->rows[n++] = actions_question(d, d->place->questions++);
	d->place->rows = n;
	slot->rows[n].nr = MAILBOX_END;
	atomic_store_explicit(&slot->state, MAILBOX_POSTED, memory_order_release);
}

int mailbox_post(struct deputy *d)
{
	int r = ignored_during(d, &d->call.blocks);

	assert(d->call.by_mail && d->place);
	if (r < 0)
		return r;
	signal_loan_plan(d);
	write_rows(d);
	d->state = DEPUTY_BUSY;
	d->call.phase = CALL_POSTED;
	d->call.met = 0;
	if (!waits_at_mailbox(d))
		return mailbox_resume(d);
	return syscall(SYS_futex, &slot_of(d)->state, FUTEX_WAKE, 1, nullptr, nullptr, 0) < 0 ? -errno : 0;
}

/* Ends the post. The deputy has made `made` rows, and will make no more. */
static void close_post(struct deputy *d, unsigned made)
{
	deferred_paid(d->s, made < d->place->closes ? made : d->place->closes);
	d->call.result = slot_of(d)->rows[d->place->call].result;
	d->call.phase = made > d->place->call ? CALL_DONE : CALL_NONE;
	d->call.blocks = 0;
	d->state = DEPUTY_IDLE;
}

struct deputy *mailbox_take(struct shepherd *s)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];

		if (d->call.phase != CALL_POSTED || d->t.stop != TRACEE_RUNNING ||
		    atomic_load_explicit(&slot_of(d)->state, memory_order_acquire) == MAILBOX_POSTED)
			continue;
		/* A security module has refused the signal, and only the heartbeat has found the answer. */
		if (slot_of(d)->told < 0)
			mailbox_note_mute(d, -slot_of(d)->told);
		close_post(d, MAILBOX_ROWS);
		return d;
	}
	return nullptr;
}

bool mailbox_ignores(struct deputy *d)
{
	struct regs regs;

	if (d->t.stop != TRACEE_SIGNAL || !ignored_surely(d, d->t.sig))
		return false;
	if (tracee_get_regs(&d->t, &regs) < 0 || (int64_t)REG_RESULT(&regs) == -EINTR)
		return false;
	if (tracee_resume(&d->t, TRACEE_CONT, 0) < 0)
		return false;
	ignored_count(d);
	mailbox_goes_on(d);
	return true;
}

/* Returns how many rows the deputy has made. Sets *within if it is inside the next one, which the kernel will
 * restart. */
static unsigned count_made(struct deputy *d, const struct regs *regs, bool *within)
{
	volatile struct mailbox_row *rows = slot_of(d)->rows;
	uint64_t ip = REG_IP(regs) - MAILBOX_AT,
		 first = MAILBOX_AT + slot_offset(d) + offsetof(struct mailbox_slot, rows);
	unsigned n = 0;

	*within = false;
	while (n < MAILBOX_ROWS - 1 && rows[n].nr == MAILBOX_MADE)
		n++;
	if (ip < mailbox_marks.call || ip > mailbox_marks.stored || mailbox_row_at(regs) != first + n * sizeof(*rows))
		return n;
	/* A deputy that was woken for a signal that another thread has taken is set back to the instruction without a
	 * stop. */
	if (ip == mailbox_marks.call)
		*within = REG_NEXT(regs) == SYS_restart_syscall;
	else
		*within = (int64_t)REG_CALL(regs) >= 0 && image_is_restart((int64_t)REG_RESULT(regs));
	if (*within || ip == mailbox_marks.call)
		return n;
	rows[n].result = (int64_t)REG_RESULT(regs);
	return n + 1;
}

/* Gives the deputy the guest's own signal mask, after it has made `made` rows. */
static int restore_mask(struct deputy *d, unsigned made)
{
	const struct mailbox_place *p = d->place;

	if (d->call.loan.resets && made <= p->closes)
		return tracee_set_mask(&d->t, d->call.loan.mask);
	if (d->call.blocks && (made == p->call || made == p->call + 1))
		return tracee_set_mask(&d->t, slot_of(d)->own[OWN_MASK]);
	return d->call.loan.lends && made == p->rows ? tracee_set_mask(&d->t, mailbox_own_mask(d)) : 0;
}

int mailbox_withdraw(struct deputy *d)
{
	struct regs regs;
	unsigned made, call = d->place->call;
	bool within;
	int r = tracee_get_regs(&d->t, &regs);

	if (r < 0)
		return r;
	made = count_made(d, &regs, &within);
	r = restore_mask(d, made);
	close_post(d, made);
	d->place->stops = 0;
	if (within && made == call) {
		/* The kernel has set the deputy back already, which is undone here. */
		if (REG_IP(&regs) == MAILBOX_AT + mailbox_marks.call) {
			REG_CALL(&regs) = d->call.nr;
			REG_RESULT(&regs) = (uint64_t)-ERESTART_RESTARTBLOCK_;
		}
		REG_IP(&regs) = d->t.syscall_ip + SYSCALL_SIZE;
		d->state = DEPUTY_BUSY;
		d->call.phase = CALL_MADE;
	} else {
		regs = deputy_asleep(d);
	}
	if (r == 0)
		r = tracee_set_regs(&d->t, &regs);
	if (r < 0)
		return r;
	if (d->call.phase == CALL_MADE)
		return MAILBOX_WITHIN;
	return made > call ? MAILBOX_BEHIND : MAILBOX_BEFORE;
}
