/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A call that is injected costs two stops of the deputy. So a deputy that makes many gets a mailbox: memory that it
 * shares with us, and a few instructions that make the calls which we post there (x86_64/mailbox_code.S). We wake
 * it by a futex, and it answers by MAILBOX_SIGNAL.
 * Promise: a posted call does what an injected one does. Must not: trust what is in the mailbox, which the process's
 * user can write; put a descriptor into the process; hand the mailbox down to a child.
 *
 * The deputy stays traced and keeps its own mask. So each signal stops it before its next instruction, and an answer
 * proves that none has come before the call returned. At any stop that matters it leaves the mailbox, and all goes on
 * as for an injected call: mailbox_withdraw().
 *
 * Calls are injected where there can be no mailbox: the build has no machine code, a security module or a limit forbids
 * it, we may not open it, or the deputy may not send us a signal.
 */
#include "mailbox.h"
#include "home/signal/actions.h"
#include "home/loan/deferred.h"
#include "home/signal/ignored_signals.h"
#include "home/loan/signals.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/futex.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "home/core/mailbox_code.h"

#define WORTH_IT 8 /* calls; to make it takes as long as it saves on so many */
#define SLOTS 64 /* the calls of further threads are injected */
#define SLOT_SIZE (IMAGE_PAGE + MAILBOX_ROOM)
#define SIZE (IMAGE_PAGE + SLOTS * SLOT_SIZE) /* the code is first */
#define CLOSES_MAX (MAILBOX_ROWS - 7) /* the other rows: reset, block, the call, unblock, alarm, lend, the end */

static_assert(sizeof(struct mailbox_slot) <= IMAGE_PAGE, "its room follows");

/* Of mailbox_slot.own: what the call blocks besides, and the mask without that; the masks of struct loan_steps, and the
 * one that the call has left. */
enum { OWN_BLOCKED, OWN_MASK, OWN_RESET, OWN_LENT, OWN_LEFT };

/* A slot, and what we know of it. */
struct mailbox_place {
	struct deputy *of; /* NULL: it is free */
	enum { BELL_UNTRIED, BELL_RINGS, BELL_MUTE } bell; /* may the deputy send us a signal? */
	uint64_t stops; /* of the deputy, when it was sent there; 0: it has left */
	unsigned closes, call; /* of what is posted: so many rows close descriptors; the row of the call */
	unsigned questions; /* and so many follow it: signal/actions.c */
	unsigned rows; /* in all */
};

struct mailbox {
	uint8_t *memory; /* NULL: there is none */
	bool refused;
	unsigned calls; /* that would have suited, up to WORTH_IT */
	struct mailbox_place places[SLOTS];
};

enum verdict {
	POSTS,
	INJECTS,
	CHANGES_RIGHTS, /* injected, and afterwards the deputy may not be allowed to send us a signal */
};

/* Calls that are not simply made and answered. Those that send a signal may send it to another thread, from which the
 * caller has to take it. */
static const enum verdict exceptions[SYSC_IS__MAX] = {
    [SYSC_IS_SIGSTACK] = INJECTS,    [SYSC_IS_USAGE] = INJECTS,          [SYSC_IS_SIGWAIT] = INJECTS,
    [SYSC_IS_SEND_SIGNAL] = INJECTS, [SYSC_IS_SET_UID] = CHANGES_RIGHTS,
};

struct mailbox *mailbox_new(void)
{
	return calloc(1, sizeof(struct mailbox));
}

void mailbox_release(struct deputy *d)
{
	if (d->place)
		*d->place = (struct mailbox_place){0};
	d->place = NULL;
}

void mailbox_forget(struct shepherd *s)
{
	for (size_t i = 0; i < s->threads_n; i++)
		mailbox_release(s->threads[i]);
	if (s->mailbox->memory)
		(void)munmap(s->mailbox->memory, SIZE);
	*s->mailbox = (struct mailbox){0};
}

uint64_t mailbox_size(const struct shepherd *s)
{
	return s->mailbox->memory ? SIZE : 0;
}

static size_t offset_of(const struct deputy *d)
{
	return IMAGE_PAGE + (size_t)(d->place - d->s->mailbox->places) * SLOT_SIZE;
}

static volatile struct mailbox_slot *slot_of(const struct deputy *d)
{
	return (void *)(d->s->mailbox->memory + offset_of(d));
}

uint8_t *mailbox_room(const struct deputy *d, uint64_t *ret_at)
{
	*ret_at = MAILBOX_AT + offset_of(d) + IMAGE_PAGE;
	return d->s->mailbox->memory + offset_of(d) + IMAGE_PAGE;
}

/* ---- which calls ------------------------------------------------------------------------------------------------ */

static enum verdict judge_call(const struct wire_call *m)
{
	const struct sysc_row *row = sysc_row(m->nr);

	if (exceptions[call_is(m)] != POSTS)
		return exceptions[call_is(m)];
	/* The agent answers most clocks; the others are ordinary calls. */
	if (!row || (row->cls != SYSC_FORWARD && call_is(m) != SYSC_IS_CLOCK) || m->reissue ||
	    sysc_begins_program(m->nr, m->args))
		return INJECTS;
	/* A mask of the call's own is in force only until the deputy's next instruction. */
	return sysc_may_block(m->nr) && row->restart != SYSC_RESTART_NONE && !sysc_cut_by_signal(m->nr, m->args)
		   ? INJECTS
		   : POSTS;
}

bool mailbox_suits(struct deputy *d)
{
	struct mailbox *m = d->s->mailbox;
	enum verdict v = judge_call(&d->call.m);
	const struct owed_call *owed;
	size_t closes = deferred_list(d->s, &owed);

	if (v == CHANGES_RIGHTS && d->place)
		d->place->bell = BELL_UNTRIED;
	if (!MACHINE_CODE || v != POSTS || m->refused || d->part.bytes || (d->place && d->place->bell == BELL_MUTE))
		return false;
	if (actions_are_wanted(d)) /* such a question seldom comes alone */
		m->calls = WORTH_IT;
	if (m->calls < WORTH_IT) {
		m->calls++;
		return false;
	}
	/* No call of another thread may overtake a close(). */
	return closes <= (d->s->threads_n == 1 ? CLOSES_MAX : 0);
}

static bool waits_there(const struct deputy *d)
{
	return d->t.stop == TRACEE_RUNNING && d->place && d->place->stops == d->t.stops;
}

bool mailbox_attended(const struct deputy *d)
{
	return waits_there(d) && d->place->bell == BELL_RINGS && d->state == DEPUTY_IDLE && !d->t.asked && !d->stood &&
	       !d->s->head.stopped && d->signals_given == d->call.m.signals;
}

/* ---- making it -------------------------------------------------------------------------------------------------- */

/* Else our pid means somebody else there. */
static bool has_our_pids(const struct shepherd *s)
{
	struct stat its, ours;

	return stat(proc_path(s->pid, "ns/pid"), &its) == 0 && stat("/proc/self/ns/pid", &ours) == 0 &&
	       its.st_ino == ours.st_ino;
}

static int share_memory(const struct shepherd *s, uint8_t **ret)
{
	_cleanup_close_ int fd = -1;
	struct stat st;
	void *p;

	fd = open(proc_path(s->pid, "map_files/%llx-%llx", MAILBOX_AT, MAILBOX_AT + IMAGE_PAGE), O_RDWR | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &st) < 0)
		return -errno;
	if (st.st_size != SIZE)
		return -EINVAL;
	p = mmap(NULL, SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (p == MAP_FAILED)
		return -errno;
	*ret = memcpy(p, mailbox_code, mailbox_marks.end);
	return 0;
}

/* *error: why it cannot be had. No page is both writable and executable, or becomes executable later: a process may
 * have forbidden itself both (PR_SET_MDWE). */
static int map_memory(struct deputy *d, int64_t *error)
{
	int64_t v;
	int r = tracee_syscall(&d->t, error, SYS_mmap, MAILBOX_AT, SIZE, PROT_READ | PROT_EXEC,
			       MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED_NOREPLACE, ~0ULL, 0);

	if (r < 0 || *error < 0)
		return r;
	r = tracee_syscall(&d->t, error, SYS_madvise, MAILBOX_AT, SIZE, MADV_DONTFORK, 0, 0, 0);
	if (r == 0 && *error == 0)
		r = tracee_syscall(&d->t, error, SYS_mprotect, MAILBOX_AT + IMAGE_PAGE, SIZE - IMAGE_PAGE,
				   PROT_READ | PROT_WRITE, 0, 0, 0);
	if (r == 0 && *error == 0)
		*error = share_memory(d->s, &d->s->mailbox->memory);
	return r < 0 || *error == 0 ? r : tracee_syscall(&d->t, &v, SYS_munmap, MAILBOX_AT, SIZE, 0, 0, 0, 0);
}

static int make_mailbox(struct deputy *d)
{
	int64_t error = -EXDEV;
	int r = tracee_mask_all(&d->t);

	if (r == 0 && has_our_pids(d->s))
		r = map_memory(d, &error);
	d->s->mailbox->refused = !d->s->mailbox->memory;
	if (r == 0 && error < 0)
		log_info("the calls of process %d are slower, as it can have no mailbox: %s", d->s->pid,
			 strerror((int)-error));
	return r;
}

static void take_place(struct deputy *d)
{
	struct mailbox_place *places = d->s->mailbox->places;

	for (size_t i = 0; !d->place && i < SLOTS; i++) {
		if (places[i].of)
			continue;
		places[i].of = d;
		d->place = &places[i];
	}
}

static void note_mute(struct deputy *d, int error)
{
	d->place->bell = BELL_MUTE;
	log_some(LOG_INFO_, "the calls of process %d are slower, as it may not signal its shepherd: %s", d->s->pid,
		 strerror(error));
}

/* By the very signal: profiles of AppArmor allow signal 0 where they forbid this one. */
static int try_bell(struct deputy *d)
{
	int64_t v = -1;
	int r = tracee_mask_all(&d->t);

	if (r == 0)
		r = tracee_syscall(&d->t, &v, SYS_kill, (uint64_t)getpid(), MAILBOX_SIGNAL, 0, 0, 0, 0);
	d->place->bell = v == 0 ? BELL_RINGS : BELL_MUTE;
	if (r == 0 && v < 0)
		note_mute(d, (int)-v);
	slot_of(d)->pid = getpid();
	slot_of(d)->signal = MAILBOX_SIGNAL;
	slot_of(d)->told = 0;
	return r;
}

int mailbox_prepare(struct deputy *d)
{
	struct mailbox *m = d->s->mailbox;
	int r = m->memory ? 0 : make_mailbox(d);

	if (r == 0 && m->memory)
		take_place(d);
	if (r == 0 && d->place && d->place->bell == BELL_UNTRIED)
		r = try_bell(d);
	if (d->t.stop == TRACEE_ENDED)
		process_ended(d->s);
	return r < 0 ? r : d->place && d->place->bell == BELL_RINGS;
}

/* ---- a call ----------------------------------------------------------------------------------------------------- */

static uint64_t own_address(const struct deputy *d, unsigned which)
{
	return MAILBOX_AT + offset_of(d) + offsetof(struct mailbox_slot, own) + which * sizeof(uint64_t);
}

static struct mailbox_row mask_row(int how, uint64_t set_at, uint64_t old_at)
{
	return (struct mailbox_row){.nr = SYS_rt_sigprocmask,
				    .args = {(uint64_t)how, set_at, old_at, KERNEL_SIGSET_BYTES}};
}

/* The last row only ever marks the end, so its arguments have room. */
#define ALARM_AT offsetof(struct mailbox_slot, rows[MAILBOX_ROWS - 1].args)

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
	slot->own[OWN_MASK] = ~0ULL; /* until it has blocked them: mailbox_blocks() */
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
						       .args = {ITIMER_REAL, MAILBOX_AT + offset_of(d) + ALARM_AT}};
		slot->rows[n++] = mask_row(SIG_BLOCK, own_address(d, OWN_LENT), own_address(d, OWN_LEFT));
	}
	for (d->place->questions = 0; actions_are_wanted(d) && n < MAILBOX_ROWS - 1;)
		slot->rows[n++] = actions_question(d, d->place->questions++);
	d->place->rows = n;
	slot->rows[n].nr = MAILBOX_END;
	atomic_store_explicit(&slot->state, MAILBOX_POSTED, memory_order_release);
}

static int send_there(struct deputy *d)
{
	struct regs regs = d->idle_regs;
	int r;

	mailbox_regs(&regs, MAILBOX_AT, MAILBOX_AT + offset_of(d));
	r = tracee_set_regs(&d->t, &regs);
	if (r == 0)
		r = tracee_unmask(&d->t);
	d->place->stops = d->t.stops;
	return r < 0 ? r : tracee_resume(&d->t, TRACEE_CONT, 0);
}

int mailbox_send_there(struct deputy *d)
{
	int r;

	if (!d->place || d->place->bell != BELL_RINGS)
		return 0;
	atomic_store_explicit(&slot_of(d)->state, 0, memory_order_release);
	r = send_there(d);
	return r < 0 ? r : 1;
}

void mailbox_goes_on(struct deputy *d)
{
	if (d->place && d->place->stops && d->place->stops + 1 == d->t.stops)
		d->place->stops++;
}

int mailbox_post(struct deputy *d)
{
	int r = ignored_during(d, &d->call.blocks);

	if (r < 0)
		return r;
	signal_loan_plan(d);
	write_rows(d);
	d->state = DEPUTY_BUSY;
	d->call.phase = CALL_POSTED;
	d->call.met = 0;
	if (!waits_there(d))
		return send_there(d);
	return syscall(SYS_futex, &slot_of(d)->state, FUTEX_WAKE, 1, NULL, NULL, 0) < 0 ? -errno : 0;
}

uint64_t mailbox_blocks(const struct deputy *d)
{
	return d->call.phase == CALL_POSTED ? d->call.blocks & ~slot_of(d)->own[OWN_MASK] : 0;
}

uint64_t mailbox_own_mask(const struct deputy *d)
{
	return slot_of(d)->own[OWN_LEFT];
}

struct itimerval mailbox_alarm(const struct deputy *d)
{
	struct itimerval alarm;

	memcpy(&alarm, d->s->mailbox->memory + offset_of(d) + ALARM_AT, sizeof(alarm));
	return alarm;
}

/* So many rows are made, and no more will be. */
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
		if (slot_of(d)->told < 0) /* a security module has changed its mind, and the heartbeat has found it */
			note_mute(d, -slot_of(d)->told);
		close_post(d, MAILBOX_ROWS);
		return d;
	}
	return NULL;
}

unsigned mailbox_answered(const struct deputy *d)
{
	volatile struct mailbox_row *rows = slot_of(d)->rows + d->place->call + 1;
	unsigned n = 0;

	while (n < d->place->questions && rows[n].result == 0)
		n++;
	return n;
}

bool mailbox_ignores(struct deputy *d)
{
	struct regs regs;

	if (d->t.stop != TRACEE_SIGNAL || !ignored_surely(d, d->t.sig) || tracee_get_regs(&d->t, &regs) < 0 ||
	    (int64_t)REG_RESULT(&regs) == -EINTR || tracee_resume(&d->t, TRACEE_CONT, 0) < 0)
		return false;
	ignored_count(d);
	mailbox_goes_on(d);
	return true;
}

/* How many rows it has made. *within: it is in the next one, and the kernel will make that again. */
static unsigned count_made(struct deputy *d, const struct regs *regs, bool *within)
{
	volatile struct mailbox_row *rows = slot_of(d)->rows;
	uint64_t ip = REG_IP(regs) - MAILBOX_AT,
		 first = MAILBOX_AT + offset_of(d) + offsetof(struct mailbox_slot, rows);
	unsigned n = 0;

	*within = false;
	while (n < MAILBOX_ROWS - 1 && rows[n].nr == MAILBOX_MADE)
		n++;
	if (ip < mailbox_marks.call || ip > mailbox_marks.stored || mailbox_row_at(regs) != first + n * sizeof(*rows))
		return n;
	/* Woken for a signal that another thread has taken, it is set back to the instruction without a stop. */
	if (ip == mailbox_marks.call)
		*within = REG_NEXT(regs) == SYS_restart_syscall;
	else
		*within = (int64_t)REG_CALL(regs) >= 0 && image_is_restart((int64_t)REG_RESULT(regs));
	if (*within || ip == mailbox_marks.call)
		return n;
	rows[n].result = (int64_t)REG_RESULT(regs);
	return n + 1;
}

/* It has made so many rows, and is to have the guest's own mask. */
static int mend_mask(struct deputy *d, unsigned made)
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
	r = mend_mask(d, made);
	close_post(d, made);
	d->place->stops = 0;
	if (within && made == call) {
		if (REG_IP(&regs) == MAILBOX_AT + mailbox_marks.call) { /* as before the kernel has set it back */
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
	return r < 0 ? r : d->call.phase == CALL_MADE ? MAILBOX_WITHIN : made > call ? MAILBOX_BEHIND : MAILBOX_BEFORE;
}
