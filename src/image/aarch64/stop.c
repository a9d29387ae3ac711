/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A stopped task on arm64; see ../stop.h. Promise: struct regs means what it means on x86-64. Must not: change how a
 * task goes on that is given the registers that it was found with.
 *
 * At the stops of a call the kernel shows the call and its restart code, but hides x7, and at the end the first
 * argument. At all others it has put an interrupted task back at its instruction, and keeps the code to itself
 * (arch/arm64/kernel/signal.c, do_signal()). So we remember what we have seen and set. Of a task that has run
 * unwatched, and stands at such an instruction, the table has to tell the code; clarify.c asks the kernel.
 *
 * The kernel applies its code if the task goes on from that very instruction, whatever call we have put there. It does
 * not recognise the address with a tag in its top byte, which the processor ignores:
 * Documentation/arch/arm64/tagged-pointers.rst.
 */
#include "../stop.h"
#include "registers.h"

#include <elf.h>
#include <errno.h>
#include <linux/futex.h>
#include <stddef.h>
#include <sys/ptrace.h>
#include <sys/uio.h>
#include <time.h>

#include "../../syscalls/syscalls.h"

#define GENERAL offsetof(struct regs, tls) /* bytes of NT_PRSTATUS */
#define TAG (1ULL << 56)

ssize_t regset_get(pid_t pid, unsigned set, void *ret, size_t n)
{
	struct iovec iov = {ret, n};

	return ptrace(PTRACE_GETREGSET, pid, (uintptr_t)set, &iov) == -1 ? -errno : (ssize_t)iov.iov_len;
}

int regset_put(pid_t pid, unsigned set, const void *p, size_t n)
{
	return ptrace(PTRACE_SETREGSET, pid, (uintptr_t)set, &(struct iovec){(void *)p, n}) == -1 ? -errno : 0;
}

/* This way of reading waits for no page that a userfaultfd has yet to give; nobody has run into such a page. */
bool stop_is_call_instruction(pid_t pid, uint64_t addr)
{
	long words = ptrace(PTRACE_PEEKTEXT, pid, addr & ~7ULL, nullptr);

	return memcmp((const char *)&words + (addr & 4), SYSCALL_CODE, SYSCALL_SIZE) == 0;
}

int stop_put_call(pid_t pid, uint64_t nr)
{
	return regset_put(pid, NT_ARM_SYSTEM_CALL, &(int){(int)nr}, sizeof(int));
}

/* ---- reading ---------------------------------------------------------------------------------------------------- */

/* With the kernel's own number of the call. */
static int read_raw(struct tracee *t, struct regs *ret)
{
	ssize_t n;
	int nr = -1;

	*ret = (struct regs){0};
	n = regset_get(t->pid, NT_PRSTATUS, ret, GENERAL);
	t->memory.compat = n >= 0 && n != GENERAL;
	if (n == GENERAL)
		n = regset_get(t->pid, NT_ARM_TLS, &ret->tls, sizeof(ret->tls));
	if (n >= 0 && !t->memory.compat && t->memory.place != STOP_AMID_SIGNALS)
		n = regset_get(t->pid, NT_ARM_SYSTEM_CALL, &nr, sizeof(nr));
	ret->call = nr < 0 ? REG_NO_CALL : (uint64_t)nr;
	return n < 0 ? (int)n : 0;
}

/* Is the task where it was? x8 may have become restart_syscall. */
static bool is_unchanged(const struct regs *known, const struct regs *raw)
{
	struct regs then = *known;

	if (regs_restart(&then)) {
		regs_repeat_call(&then);
		then.x[8] = raw->x[8];
	}
	then.x[7] = raw->x[7];
	return memcmp(&then, raw, offsetof(struct regs, pstate)) == 0;
}

/* kernel/futex/waitwake.c, kernel/time/hrtimer.c. */
static int64_t likely_code(unsigned nr, const uint64_t args[6])
{
	static const int64_t codes[] = {[SYSC_RESTART_NONE] = -ERESTARTNOINTR_,
					[SYSC_RESTART_NEVER] = -ERESTARTNOINTR_,
					[SYSC_RESTART_SYS] = -ERESTARTSYS_,
					[SYSC_RESTART_NOHAND] = -ERESTARTNOHAND_,
					[SYSC_RESTART_BLOCK] = -ERESTART_RESTARTBLOCK_};
	const struct sysc_row *row = sysc_row(nr);
	int op = (int)args[1] & FUTEX_CMD_MASK;

	if (nr == SYS_restart_syscall)
		return -ERESTART_RESTARTBLOCK_;
	if (nr == SYS_futex && op != FUTEX_WAIT && op != FUTEX_WAIT_BITSET)
		return -ERESTARTNOINTR_;
	if (nr == SYS_futex && args[3])
		return -ERESTART_RESTARTBLOCK_;
	if (nr == SYS_clock_nanosleep && (args[1] & TIMER_ABSTIME))
		return -ERESTARTNOHAND_;
	return sysc_waits_on_host(nr, args) ? -ERESTARTSYS_ : codes[row ? row->restart : SYSC_RESTART_NONE];
}

/* On a host, where no kernel returns from a handler. What a home's kernel has cut short is for clarify.c. */
static bool was_cut_short(const struct tracee *t, const struct regs *r)
{
	unsigned nr = (unsigned)r->x[8];

	return t->exitkill && sysc_made_by_host(nr) && sysc_begins_anew(nr, r->x, (int64_t)r->x[0]) &&
	       stop_is_call_instruction(t->pid, r->pc - SYSCALL_SIZE);
}

static int interpret_amid_signals(struct tracee *t, struct regs *r)
{
	struct stop_memory *m = &t->memory;
	bool unwatched = m->age < KNOWN_LAST_STOP && !(r->pc & TAG), unchanged;

	r->pc &= ~TAG;
	unchanged = m->age != KNOWN_NOT && is_unchanged(&m->known, r);
	if (unwatched && (int32_t)r->x[8] >= 0 && stop_is_call_instruction(t->pid, r->pc)) {
		regs_enter_call(r, (unsigned)r->x[8], likely_code((unsigned)r->x[8], r->x));
		m->guessed = m->by_kernel = true;
	} else if (unchanged && regs_restart(&m->known)) {
		regs_enter_call(r, (unsigned)m->known.call, (int64_t)m->known.x[0]);
	} else if (unchanged) {
		r->call = m->known.call;
		r->first = m->known.first;
	} else if (unwatched && was_cut_short(t, r)) {
		int known = stop_ended_argument(t, r, &r->first);

		if (known > 0)
			r->call = r->x[8];
		return known < 0 ? known : 0;
	}
	if (regs_restart(r) && m->by_kernel)
		m->restart_at = r->pc - SYSCALL_SIZE;
	return 0;
}

static void interpret_in_call(struct stop_memory *m, struct regs *r)
{
	if (m->place != STOP_WITHIN_CALL)
		r->x[7] = m->known.x[7];
	if (m->place == STOP_AT_EXIT) {
		r->first = REG_ARG0(&m->known);
		if (r->pc != m->known.pc) /* it has executed a program */
			r->lent = m->keeps_vectors = false;
	} else {
		r->first = r->x[0];
		r->x[0] = (uint64_t)-ENOSYS;
	}
	m->restart_at = 0;
	m->guessed = false;
	m->by_kernel = true;
}

int tracee_get_regs(struct tracee *t, struct regs *ret)
{
	struct stop_memory *m = &t->memory;
	int r = read_raw(t, ret);

	if (r < 0 || m->compat)
		return r;
	if (m->age == KNOWN_NOW) {
		*ret = m->known;
		return 0;
	}
	ret->lent = m->known.lent;
	if (m->place == STOP_AMID_SIGNALS)
		r = interpret_amid_signals(t, ret);
	else
		interpret_in_call(m, ret);
	if (r < 0)
		return r;
	m->known = m->found = *ret;
	m->found_by_kernel = m->by_kernel;
	m->age = KNOWN_NOW;
	return 0;
}

bool tracee_is_compat(struct tracee *t, const struct regs *regs)
{
	return t->memory.compat;
}

/* What the stop in a call shows, the next one hides. */
void stop_note(struct tracee *t)
{
	struct stop_memory *m = &t->memory;
	struct regs regs;

	m->place = t->stop == TRACEE_ENTER   ? STOP_AT_ENTRY
		   : t->stop == TRACEE_EXIT  ? STOP_AT_EXIT
		   : t->stop == TRACEE_CLONE ? STOP_WITHIN_CALL
					     : STOP_AMID_SIGNALS;
	if (m->age == KNOWN_NOW)
		m->age = KNOWN_LAST_STOP;
	if (m->place != STOP_AMID_SIGNALS)
		(void)!tracee_get_regs(t, &regs); /* else it was killed */
}

void stop_note_resume(struct tracee *t, bool watched)
{
	if (!watched && t->memory.age != KNOWN_NOT)
		t->memory.age = KNOWN_LONG_AGO;
}

/* ---- writing ---------------------------------------------------------------------------------------------------- */

static bool is_as_found(const struct stop_memory *m, const struct regs *r)
{
	return regs_restart(r) && r->call == m->found.call && r->x[0] == m->found.x[0] && r->pc == m->found.pc &&
	       r->first == m->found.first && m->found_by_kernel;
}

/* As the kernel would leave them if no handler ran. A restart block that was only guessed may be an old one. */
static struct regs form_for_kernel(const struct stop_memory *m, const struct regs *regs)
{
	struct regs r = *regs;

	if (m->place == STOP_AT_ENTRY && r.call != REG_NO_CALL) {
		r.x[0] = r.first;
		return r;
	}
	if (is_as_found(m, regs) && m->place == STOP_AT_EXIT)
		return r;
	if (regs_restart(regs)) {
		regs_repeat_call(&r);
		if (is_as_found(m, regs))
			r.x[8] = m->found.x[8];
		else if ((int64_t)regs->x[0] == -ERESTART_RESTARTBLOCK_ &&
			 (!m->guessed || m->found.call == SYS_restart_syscall))
			r.x[8] = SYS_restart_syscall;
	}
	r.call = REG_NO_CALL;
	if (r.pc == m->restart_at && !is_as_found(m, regs))
		r.pc |= TAG;
	return r;
}

static int put_regs(struct tracee *t, const struct regs *regs)
{
	struct stop_memory *m = &t->memory;
	const struct regs raw = form_for_kernel(m, regs);
	int r = regset_put(t->pid, NT_PRSTATUS, &raw, GENERAL);

	if (r == 0 && raw.tls != m->known.tls)
		r = regset_put(t->pid, NT_ARM_TLS, &raw.tls, sizeof(raw.tls));
	if (r == 0 && m->place != STOP_AMID_SIGNALS)
		r = stop_put_call(t->pid, raw.call);
	if (r < 0)
		return r;
	m->known = *regs;
	m->by_kernel = is_as_found(m, regs);
	return 0;
}

/* A call leaves nothing of them but their first 128 bits: Documentation/arch/arm64/sve.rst. */
static int guard_vectors(struct tracee *t, bool lends)
{
	struct stop_memory *m = &t->memory;
	int r = 0;

	if (lends && !m->known.lent) {
		r = vectors_get(t->pid, &m->vectors);
		m->keeps_vectors = r == 0 && m->vectors.live;
	} else if (!lends && m->keeps_vectors) {
		r = vectors_put(t->pid, &m->vectors);
		m->keeps_vectors = false;
	}
	return r;
}

/* From the end of a call, without another instruction. */
static int go_amid_signals(struct tracee *t, uint64_t deadline_ns)
{
	bool asked = t->asked;
	struct regs found;
	int r = tracee_interrupt(t);

	if (r == 0)
		r = tracee_resume(t, TRACEE_CONT, 0);
	if (r == 0)
		r = tracee_wait(t, deadline_ns);
	if (r == 0)
		r = t->stop == TRACEE_ENDED ? -ESRCH : tracee_get_regs(t, &found);
	return r == 0 && asked ? tracee_interrupt(t) : r;
}

int tracee_set_regs(struct tracee *t, const struct regs *regs)
{
	struct stop_memory *m = &t->memory;
	struct regs now, next = *regs;
	int r = tracee_get_regs(t, &now);

	if (r < 0 || m->compat)
		return r;
	if (next.lent) /* no call has a use for it */
		next.x[7] = now.x[7];
	r = guard_vectors(t, next.lent);
	if (r == 0)
		r = put_regs(t, &next);
	if (r < 0 || m->place != STOP_AT_EXIT || next.x[7] == now.x[7])
		return r;
	r = go_amid_signals(t, tracee_call_deadline(t)); /* at this stop the kernel puts its own x7 back */
	return r < 0 ? r : put_regs(t, &next);
}

/* The kernel takes a restart code only from the end of a call, and the first argument only from its entry. So the task
 * makes one that does nothing. That also ends whatever the kernel had in mind. */
int stop_set_for_kernel(struct tracee *t, const struct regs *regs, uint64_t deadline_ns)
{
	struct stop_memory *m = &t->memory;
	bool coded = regs_restart(regs) && (int64_t)regs->x[0] != -ERESTARTNOINTR_;
	struct regs own = *regs, call;
	int r = tracee_get_regs(t, &call);

	if (r < 0 || m->compat)
		return r;
	if (is_as_found(m, regs) || !(coded || (form_for_kernel(m, regs).pc & TAG)))
		return tracee_set_regs(t, regs);
	regs_set_call(&call,
		      t->syscall_ip
			  ?: coded ? regs->pc - SYSCALL_SIZE
				   : m->restart_at,
		      SYS_getpid, (const uint64_t[6]){REG_ARG0(regs)});
	r = tracee_mask_all(t);
	if (r == 0)
		r = tracee_set_regs(t, &call);
	if (r == 0)
		r = stop_at_call(t, TRACEE_ENTER, deadline_ns);
	if (r == 0)
		r = stop_at_call(t, TRACEE_EXIT, deadline_ns);
	if (r < 0)
		return r;
	if (coded) {
		own.x[8] = own.call;
		m->found = own;
	}
	r = guard_vectors(t, false);
	if (r == 0)
		r = put_regs(t, &own);
	if (r == 0)
		r = go_amid_signals(t, deadline_ns);
	return r < 0 ? r : put_regs(t, &own);
}

int stop_set_first_argument(pid_t pid, uint64_t value)
{
	return regset_put(pid, NT_PRSTATUS, &value, sizeof(value));
}
