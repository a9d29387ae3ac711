/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What becomes of a signal: the kernel at home ignores, stops or ends, the guest runs a handler on its host, and for
 * all else the process comes home.
 * Promise: the process has each signal once, with the siginfo, mask and stack that the kernel would have given it,
 * before the call returns that let it in. What the deputy's kernel would have done besides (mask, SA_RESETHAND) has
 * been done at home. Must not: hand over while the process moves, or what home alone can do (stops, core dumps).
 *
 * What becomes of a signal that the host cannot have:
 *
 *   NONE --> HELD or FRAMED, and the process is wanted at home --> its handler begins there by our frame (FRAMED)
 *                                                             `--> QUEUED, for the kernel to deliver when it goes on
 *
 * The deputy's kernel keeps actions, masks, queues and timers, and alone decides on delivery. The host's kernel
 * delivers nothing, or both would have to agree at each moment of a move. Each CALL says how many SIGNALs its thread
 * has had. One that was made before a signal is made as if the signal had come during it. If that would show, it is
 * refused, and made again after the handler. The thread does nothing else between that handler's return and the call,
 * so a signal that comes in between waits until the call is made.
 */
#include "signals.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/buffers.h"
#include "home/core/deputy.h"
#include "home/core/disposition.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "home/core/mailbox.h"
#include "home/transport/link.h"
#include "ignored_signals.h"
#include "stop.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/file.h"
#include "image/sigframe.h"
#include "wire/reasons.h"

#define COME_NS (2 * NSEC_PER_MSEC) /* for a signal that was seen waiting */
/* Signals that come faster than they get to the host and back leave a program no time of its own: home they take
 * microseconds. A period is flooded if so many take most of it. */
#define MANY_SIGNALS 25
#define FLOODED_MOST 2 /* periods in a row bring it home; one stall or one long handler floods only one */
#define MANY_LEAST_NS (500 * NSEC_PER_MSEC)
#define MANY_MOST_NS (5 * NSEC_PER_SEC) /* on a slow network, or a busy machine */
#define IN_A_ROW_MOST 500 /* beyond that, signals come as fast as we drop them */
#define REFUSALS_MOST 8 /* of one call or fault, which meets another signal each time; then it is made at home */

struct signals {
	int (*before_event)(struct shepherd *s);
	struct shepherd_action actions[_NSIG];
	siginfo_t passed_on[_NSIG];
};

struct attempt {
	int64_t nr; /* of a call; or minus the signal of a fault */
	uint64_t args[6];
};

/* Of a refused call. */
enum retry_phase {
	RETRY_NONE,
	RETRY_AFTER_HANDLER,
	RETRY_NEXT, /* the handler has returned, and no other has begun */
};

struct deputy_signals {
	struct { /* time that its handlers took away, since a moment */
		uint64_t since_ns, given_ns, sum_ns;
		uint64_t returned_ns; /* of a return that is not answered yet; else 0 */
		unsigned n;
		unsigned flooded; /* periods in a row before that moment */
	} handling;
	struct attempt refused; /* last, */
	unsigned refusals; /* and so often since it succeeded */
	enum retry_phase retry;
	uint64_t retry_given; /* signals_given at the refusal */
	bool knows_stack;
	struct sigframe_stack stack; /* its alternate one */
	uint64_t mask_before; /* the thread's own, before the handler that was begun last */
	struct sigframe_signal held_signal; /* SIGNAL_FRAMED: how its handler begins */
	uint64_t held_mask; /* and with which mask */
	int left; /* the last signal that was left to the kernel, for its default action */
	uint64_t left_at; /* t.stops by then */
};

struct signals *signals_new(int (*before_event)(struct shepherd *s))
{
	struct signals *all = calloc(1, sizeof(*all));

	if (all)
		all->before_event = before_event;
	return all;
}

int signals_before_event(struct shepherd *s)
{
	return s->signals->before_event(s);
}

struct deputy_signals *signals_new_thread(void)
{
	return calloc(1, sizeof(struct deputy_signals));
}

siginfo_t *signals_passed_on(struct shepherd *s, int sig)
{
	return &s->signals->passed_on[sig];
}

void signals_do_not_count(struct deputy *d)
{
	d->signals->handling.given_ns = 0;
}

/* The deputy stands, and answers a question of one call with a struct of so many bytes. It stays masked. */
static int ask_deputy(struct deputy *d, unsigned nr, uint64_t a0, void *answer, size_t n)
{
	bool action = nr == SYS_rt_sigaction;
	uint64_t at;
	int64_t v = 0;
	int r = buffers_aside(d, &at);

	if (r == 0)
		r = tracee_mask_all(&d->t);
	if (r == 0)
		r = action ? tracee_syscall(&d->t, &v, nr, a0, 0, at, KERNEL_SIGSET_BYTES, 0, 0)
			   : tracee_syscall(&d->t, &v, nr, a0, at, 0, 0, 0, 0);
	if (r == 0)
		r = v < 0 ? (int)v : tracee_read(&d->t, at, answer, n);
	return r;
}

/* Only the guest's own calls change it, and those forget what was known. */
static int action_of(struct deputy *d, int sig, struct sigframe_action *ret)
{
	struct shepherd_action *known = &d->s->signals->actions[sig];
	int r = known->known ? 0
			     : ask_deputy(d, SYS_rt_sigaction, (uint64_t)sig, &known->action, sizeof(known->action));

	known->known = r == 0;
	*ret = known->action;
	return r;
}

/* Every frame names it, also that of a handler which does not use it: a kernel sets it from there at the return. */
static int stack_of(struct deputy *d, struct sigframe_stack *ret)
{
	struct deputy_signals *own = d->signals;
	int r = own->knows_stack ? 0 : ask_deputy(d, SYS_sigaltstack, 0, &own->stack, sizeof(own->stack));

	own->knows_stack = r == 0;
	*ret = own->stack;
	return r;
}

void signals_forget_stack(struct deputy *d)
{
	d->signals->knows_stack = false;
}

void signals_forget_action(struct shepherd *s, uint64_t sig)
{
	if (sig >= ARRAY_SIZE(s->signals->actions))
		return;
	s->signals->actions[sig].known = false;
	ignored_forget(s);
}

void signals_forget_actions(struct shepherd *s)
{
	for (uint64_t sig = 1; sig < ARRAY_SIZE(s->signals->actions); sig++)
		signals_forget_action(s, sig);
}

int signals_set_action(struct deputy *d, int sig, struct sigframe_action action)
{
	uint64_t at;
	int64_t v = 0;
	int r = buffers_aside(d, &at);

	if (r == 0)
		r = tracee_write(&d->t, at, &action, sizeof(action));
	if (r == 0)
		r = tracee_syscall(&d->t, &v, SYS_rt_sigaction, (uint64_t)sig, at, 0, KERNEL_SIGSET_BYTES, 0, 0);
	signals_forget_action(d->s, (uint64_t)sig);
	return r < 0 ? r : (int)v;
}

int signals_repeat_action(struct deputy *d, int sig)
{
	struct sigframe_action action = {0};
	int r = tracee_mask_all(&d->t);

	if (r == 0)
		r = action_of(d, sig, &action);
	return r < 0 || action.handler > 1 ? r : signals_set_action(d, sig, action);
}

/* SA_RESETHAND: the kernel clears the handler, and leaves flags and mask. */
static int reset_action(struct deputy *d, int sig, struct sigframe_action action)
{
	action.handler = 0;
	return signals_set_action(d, sig, action);
}

static bool is_child_of(const struct deputy *d, pid_t child)
{
	_cleanup_fclose_ FILE *children = proc_open_children(d->s->pid, d->t.pid);

	for (pid_t pid; (pid = proc_next_child(children));) {
		if (pid == child)
			return true;
	}
	return false;
}

/* Would the kernel have preferred the first thread? What may have been sent to one thread is left to that which has it.
 */
static bool is_for_first(const struct deputy *d)
{
	const siginfo_t *info = &d->t.info;

	switch (info->si_signo) {
	case SIGPIPE: /* whoever has written gets these */
	case SIGXFSZ:
	case SIGIO: /* a file may have one thread for its owner: F_OWNER_TID */
	case SIGURG:
	case SIGSEGV:
	case SIGBUS:
	case SIGILL:
	case SIGFPE:
	case SIGTRAP:
	case SIGSYS:
	case SIGCONT: /* to send one of these again would undo a stop or a SIGCONT that has come since */
	case SIGTSTP:
	case SIGTTIN:
	case SIGTTOU:
		return false;
	case SIGCHLD: /* the thread that has made the child is preferred, which may just have reaped it */
		if (info->si_code <= 0)
			return info->si_code == SI_USER;
		return call_is(&d->call.m) != SYSC_IS_WAIT_CHILD && !is_child_of(d, info->si_pid);
	default:
		return info->si_code == SI_USER || info->si_code == SI_KERNEL;
	}
}

static bool blocks_signal(const struct tracee *t, int sig)
{
	char text[32];
	uint64_t mask = t->saved_mask;

	if (!t->masked)
		mask = proc_read_status(t->pid, "SigBlk", text, sizeof(text)) < 0 ? ~0ULL : strtoull(text, nullptr, 16);
	return mask >> (sig - 1) & 1;
}

bool signals_pass_on(struct deputy *d)
{
	struct shepherd *s = d->s;
	const struct deputy *first = s->threads[0];
	int sig = d->t.sig;

	/* With the siginfo that it has, only the first thread itself could send it: kernel/signal.c,
	 * do_rt_tgsigqueueinfo(). */
	if (first == d || first->t.pid != s->pid || !is_for_first(d) || blocks_signal(&first->t, sig) ||
	    (sig >= SIGRTMIN && s->signals->passed_on[sig].si_signo) || /* each has a sender of its own */
	    tgkill(s->pid, first->t.pid, sig) < 0)
		return false;
	s->signals->passed_on[sig] = d->t.info;
	return true;
}

bool signals_is_ours(const siginfo_t *info)
{
	return info->si_code == SI_TKILL && info->si_pid == getpid();
}

void signals_name_sender(struct deputy *d)
{
	siginfo_t *sent = &d->s->signals->passed_on[d->t.sig];

	if (d != d->s->threads[0] || !sent->si_signo)
		return;
	if (signals_is_ours(&d->t.info))
		d->t.info = *sent;
	sent->si_signo = 0; /* if not, ours was one too many: another of the same number waited already */
}

static int send_signal(struct deputy *d, const struct sigframe_signal *sig)
{
	struct wire_signal m = {.tid = d->t.pid,
				.info = {sig->info, sizeof(sig->info)},
				.handler = sig->action.handler,
				.flags = sig->action.flags,
				.restorer = sig->back,
				.mask = sig->mask,
				.alt_sp = sig->stack.sp,
				.alt_size = sig->stack.size,
				.home_mono_ns = clock_mono_ns()};
	int r = signals_before_event(d->s);

	if (r == 0)
		r = wire_signal_encode(&m, link_out(d->s->link));
	return r < 0 ? r : shepherd_send(d->s);
}

bool signals_may_hand_over(const struct deputy *d)
{
	const struct shepherd *s = d->s;

	/* A call that was cut short ends with what it has done before the handler begins: home knows how much. */
	return !shepherd_moves(s) && !shepherd_on_disk(s) && !shepherd_home_now(s) && !threads_signal_held(s) &&
	       !d->part.bytes;
}

/* How the handler begins, and the mask that it has. What the kernel does with SA_RESETHAND is done. 1: a frame that
 * only a kernel can write. */
static int prepare_handler(struct deputy *d, struct sigframe_signal *sig, uint64_t *mask)
{
	int signo = d->t.sig, r;
	/* The mask in force, which sigsuspend() and ppoll() change for their time; the task's own is in saved_mask. */
	uint64_t blocked = d->s->facts.sig_blocked, back;

	static_assert(sizeof(sig->info) == sizeof(d->t.info), "siginfo_t travels as it is");
	*sig = (struct sigframe_signal){0};
	memcpy(sig->info, &d->t.info, sizeof(sig->info));
	r = action_of(d, signo, &sig->action);
	if (r == 0)
		r = stack_of(d, &sig->stack);
	if (r == -ENOMEM) /* it may map nothing more, not even for our question */
		return 1;
	back = sigframe_return_address(&sig->action, d->s->maps.vdso_start);
	if (r == 0 && (sig->action.handler <= 1 || !back))
		return 1;
	/* To set the default action would drop another one that waits, if that action is to ignore it. */
	if (r == 0 && (sig->action.flags & SA_RESETHAND) && (d->s->facts.sig_waiting >> (signo - 1) & 1))
		return 1;
	if (r == 0 && ((uint32_t)sig->stack.flags & SIGFRAME_AUTODISARM))
		return 1;
	if (r == 0)
		r = tracee_mask_all(&d->t);
	if (r == 0 && (sig->action.flags & SA_RESETHAND))
		r = reset_action(d, signo, sig->action);
	sig->back = back;
	sig->mask = d->t.saved_mask;
	*mask = blocked | sig->action.mask;
	if (!(sig->action.flags & SA_NODEFER))
		*mask |= 1ULL << (signo - 1); /* NOLINT(clang-analyzer-core.BitwiseShift): there are 64 */
	*mask &= ~NEVER_BLOCKED;
	return r;
}

int signals_hand_over(struct deputy *d)
{
	struct sigframe_signal sig;
	uint64_t mask;
	int r = prepare_handler(d, &sig, &mask);

	if (r != 0)
		return r;
	if (sig.action.flags & SA_RESETHAND)
		undo_note_effect(d->s, EFFECT_SIGNAL, nullptr);
	d->t.saved_mask = mask;
	d->signals->mask_before = sig.mask;
	if (fault_point(FAULT_SHEP_SIGNAL) < 0)
		return -EIO;
	r = send_signal(d, &sig);
	if (fate_is_pending(d->s))
		return -ECANCELED;
	d->signals_given++;
	/* What a return lets in leaves the thread no time in between, however long we take. */
	d->signals->handling.given_ns = d->signals->handling.returned_ns ? d->signals->handling.returned_ns
									 : clock_mono_ns();
	return r < 0 ? r : tracee_unmask(&d->t);
}

int signals_hold(struct deputy *d)
{
	int r = prepare_handler(d, &d->signals->held_signal, &d->signals->held_mask);

	return r < 0 ? r : r == 0;
}

/* Queued anew, with everything that its siginfo says: only the thread itself may do that (a sender's si_code may not
 * be forged by others, rt_tgsigqueueinfo(2)). It stays blocked until the process goes on. */
int signals_queue_anew(struct deputy *d, const siginfo_t *info, bool without_handler)
{
	static const struct sigframe_action none;
	uint64_t sig = (uint64_t)info->si_signo;
	int64_t at = 0, v = 0;
	int r = tracee_syscall(&d->t, &at, SYS_mmap, 0, IMAGE_PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS,
			       ~0ULL, 0);

	if (r == 0 && without_handler)
		r = tracee_write(&d->t, (uint64_t)at, &none, sizeof(none));
	if (r == 0 && without_handler)
		r = tracee_syscall(&d->t, &v, SYS_rt_sigaction, sig, (uint64_t)at, 0, sizeof(uint64_t), 0, 0);
	if (r == 0)
		r = tracee_write(&d->t, (uint64_t)at, info, sizeof(*info));
	if (r == 0)
		r = tracee_syscall(&d->t, &v, SYS_rt_tgsigqueueinfo, (uint64_t)d->s->pid, (uint64_t)d->t.pid, sig,
				   (uint64_t)at, 0, 0);
	if (r == 0 && v < 0)
		r = (int)v;
	if (r == 0)
		r = tracee_syscall(&d->t, &v, SYS_munmap, (uint64_t)at, IMAGE_PAGE, 0, 0, 0, 0);
	return r;
}

int signals_put_back(struct deputy *d)
{
	const struct sigframe_action *action = &d->signals->held_signal.action;
	int r = 0;

	if (d->signal == SIGNAL_FRAMED && (action->flags & SA_RESETHAND))
		r = signals_set_action(d, d->held.si_signo, *action);
	if (r == 0 && d->signal && d->signal != SIGNAL_QUEUED)
		r = signals_queue_anew(d, &d->held, false);
	d->signal = SIGNAL_NONE;
	return r;
}

static int read_memory(void *ctx, uint64_t addr, void *p, size_t n)
{
	struct deputy *d = ctx;

	return tracee_read(&d->t, addr, p, n);
}

static int write_memory(void *ctx, uint64_t addr, const void *p, size_t n)
{
	struct deputy *d = ctx;

	return tracee_write(&d->t, addr, p, n);
}

int signals_begin_at_home(struct deputy *d, struct regs *regs)
{
	const struct sigframe_memory mem = {read_memory, write_memory, d};
	bool in_call = (int64_t)REG_CALL(regs) >= 0 && image_is_restart((int64_t)REG_RESULT(regs));
	_cleanup_free_ struct sigframe_context *c = nullptr;
	struct cpu_layout here;
	ssize_t n;
	int r;

	if (d->signal != SIGNAL_FRAMED)
		return 1;
	c = calloc(1, sizeof(*c));
	n = c ? cpu_get_xstate(&d->t, c->xstate) : -ENOMEM;
	if (!c || n < 0)
		return (int)n;
	cpu_layout_here(&here);
	c->xstate_len = (size_t)n;
	c->regs = *regs;
	sigframe_cut_call(&c->regs, in_call ? (int64_t)REG_RESULT(regs) : 0, d->signals->held_signal.action.flags);
	if (sigframe_push(c, &d->signals->held_signal, &here, &mem) < 0)
		return 1; /* the kernel knows what follows then */
	r = cpu_set_xstate(&d->t, c->xstate, c->xstate_len, &here);
	if (r < 0)
		return r;
	*regs = c->regs;
	d->t.saved_mask = d->signals->held_mask;
	return 0;
}

int signals_let_in(struct deputy *d)
{
	enum deputy_state state = d->state;
	unsigned taken = 0;
	int r = tracee_unmask(&d->t);

	while (r == 0 && !deputy_is_held(d) && !d->t.group_stop && inspect_pending(d->t.pid, 0)) {
		if (++taken > IN_A_ROW_MOST) {
			shepherd_prefer_home(d->s, REASON_SIGNAL);
			break;
		}
		r = deputy_pause(d);
		if (r == 0)
			r = tracee_wait(&d->t, clock_mono_ns() + COME_NS);
		/* Another thread may have taken it. */
		if (r == 0 || r == -ETIMEDOUT)
			r = deputy_take_stop(d);
	}
	if (!fate_is_pending(d->s))
		d->state = state;
	return r;
}

static void check_flood(struct deputy *d)
{
	uint64_t now = clock_mono_ns(), since = now - d->signals->handling.since_ns;
	bool most, many;

	if (!d->signals->handling.given_ns) /* of a handler that began elsewhere */
		return;
	d->signals->handling.n++;
	d->signals->handling.sum_ns += now - d->signals->handling.given_ns;
	d->signals->handling.given_ns = 0;
	most = d->signals->handling.sum_ns >= since / 10 * 7;
	many = d->signals->handling.n >= MANY_SIGNALS;
	if (since < (most && !many ? MANY_MOST_NS : MANY_LEAST_NS))
		return;
	d->signals->handling.flooded = most && many ? d->signals->handling.flooded + 1 : 0;
	if (d->signals->handling.flooded >= FLOODED_MOST)
		shepherd_want_home(d->s, REASON_SIGNAL, 0);
	d->signals->handling.since_ns = now;
	d->signals->handling.sum_ns = d->signals->handling.n = 0;
}

/* Calls of the handler come in between. */
static void note_attempt(struct deputy *d, struct attempt attempt, bool refused)
{
	struct deputy_signals *own = d->signals;
	bool same = memcmp(&own->refused, &attempt, sizeof(attempt)) == 0;

	if (refused != same)
		own->refusals = 0;
	if (!refused)
		return;
	own->refused = attempt;
	if (++own->refusals >= REFUSALS_MOST)
		shepherd_want_home(d->s, REASON_SIGNAL, 0);
}

static struct attempt attempt_of(const struct wire_call *m)
{
	struct attempt call = {.nr = m->nr};

	memcpy(call.args, m->args, sizeof(call.args));
	return call;
}

void signals_note_answer(struct deputy *d, int64_t ret)
{
	struct deputy_signals *own = d->signals;
	bool crossed = d->signals_given != d->call.m.signals, refused = crossed && ret == -ERESTARTNOINTR_;
	bool returns = call_is(&d->call.m) == SYSC_IS_SIGRETURN;

	if (d->call.m.signals != own->retry_given) /* another handler has begun: the first may have jumped away */
		own->retry = RETRY_NONE;
	own->handling.returned_ns = 0;
	note_attempt(d, attempt_of(&d->call.m), refused);
	if (refused || (own->retry == RETRY_AFTER_HANDLER && returns && crossed)) {
		own->retry = RETRY_AFTER_HANDLER;
		own->retry_given = d->signals_given;
	} else if (own->retry == RETRY_AFTER_HANDLER && returns) {
		own->retry = RETRY_NEXT;
	}
}

bool signals_await_retry(const struct deputy *d)
{
	return d->signals->retry == RETRY_NEXT;
}

bool signals_take_retry(struct deputy *d)
{
	struct attempt call = attempt_of(&d->call.m);

	if (!signals_await_retry(d))
		return false;
	d->signals->retry = RETRY_NONE;
	return d->signals_given == d->call.m.signals && memcmp(&d->signals->refused, &call, sizeof(call)) == 0;
}

void signals_note_fault(struct deputy *d, const siginfo_t *info, bool refused)
{
	note_attempt(d, (struct attempt){-info->si_signo, {(uintptr_t)info->si_addr}}, refused);
}

int signals_return(struct deputy *d)
{
	int r;

	check_flood(d);
	d->signals->handling.returned_ns = clock_mono_ns();
	r = tracee_mask_all(&d->t);
	if (r == 0)
		d->t.saved_mask = d->call.m.args[0] & ~NEVER_BLOCKED;
	d->state = DEPUTY_BUSY;
	d->call.result = 0;
	d->call.phase = CALL_DONE;
	return r;
}

int signals_failed(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_signal_failed m;
	struct deputy *d;
	int r = wire_signal_failed_decode(&m, body, n);

	if (r < 0)
		return r;
	d = threads_find(s, (pid_t)m.tid);
	if (!d || !d->signals_given || d->state == DEPUTY_BUSY || m.signo < 1 || m.signo > SIGRTMAX)
		return -EPROTO;
	r = deputy_stop(d);
	if (r == 0)
		r = tracee_mask_all(&d->t);
	if (r < 0)
		return r;
	d->t.saved_mask = d->signals->held_signal.mask = d->signals->mask_before;
	d->no_stack = m.signo;
	d->state = DEPUTY_HELD;
	shepherd_want_home(s, REASON_SIGNAL, 0);
	return 0;
}

static bool sets_action(const struct deputy *d, int sig)
{
	return call_is(&d->call.m) == SYSC_IS_SIGACTION && d->call.m.args[1] && (int)d->call.m.args[0] == sig;
}

/* The kernel looks at the action of a signal only when the deputy runs again: kernel/signal.c, get_signal(). If another
 * thread had set a handler by then, a deputy would run it. So where such a call meets a signal that ends or stops the
 * process, whichever is second waits until the process is home. */
static bool action_changes(const struct deputy *d, int sig)
{
	for (size_t i = 0; sig != SIGSTOP && i < d->s->threads_n; i++) {
		const struct deputy *other = d->s->threads[i];

		if (other != d && other->state == DEPUTY_BUSY && sets_action(other, sig))
			return true;
	}
	return false;
}

bool signals_meet_call(const struct deputy *d)
{
	for (size_t i = 0; call_is(&d->call.m) == SYSC_IS_SIGACTION && i < d->s->threads_n; i++) {
		const struct deputy *other = d->s->threads[i];
		const struct deputy_signals *its = other->signals;

		if (other != d && its->left && its->left_at == other->t.stops && sets_action(d, its->left))
			return true;
	}
	return false;
}

static enum disposition judge_signal(struct deputy *d, int sig)
{
	enum disposition v;

	if (sig == SIGKILL)
		return DISPOSITION_TERMINATE;
	if (ignored_surely(d, sig))
		return DISPOSITION_IGNORE;
	if (inspect_signals(d->t.pid, &d->s->facts) < 0)
		return DISPOSITION_AT_HOME;
	v = disposition_of(d, &d->s->facts, sig);
	return (v == DISPOSITION_TERMINATE || v == DISPOSITION_STOP) && action_changes(d, sig) ? DISPOSITION_AT_HOME
											       : v;
}

int signals_default_under_way(const struct deputy *d)
{
	int sig = tracee_stands_before(&d->t);

	if (sig)
		return signals_fatal_waits(d) ? sig : 0;
	return d->signals->left_at == d->t.stops ? d->signals->left : 0;
}

int signals_arrived(struct deputy *d)
{
	struct shepherd *s = d->s;
	enum disposition v = judge_signal(d, d->t.sig);
	bool passed_on = v == DISPOSITION_HANDLER && signals_pass_on(d);
	int r = 0;
	/* SIGCONT may have undone a stop that nobody has seen but who sent both, and that has ended the call:
	 * signal(7). */
	bool ignored = passed_on || (v == DISPOSITION_IGNORE && d->t.sig != SIGCONT);

	signals_name_sender(d);
	if (passed_on || v == DISPOSITION_IGNORE || v == DISPOSITION_TERMINATE || v == DISPOSITION_STOP) {
		d->call.met &= ~(unsigned)CALL_MET_IGNORED;
		if (d->state == DEPUTY_BUSY && ignored)
			d->call.met |= CALL_MET_IGNORED;
		d->signals_ignored += ignored;
		if (v == DISPOSITION_IGNORE)
			ignored_count(d);
		if (v == DISPOSITION_TERMINATE || v == DISPOSITION_STOP) {
			d->signals->left = d->t.sig;
			d->signals->left_at = d->t.stops;
		}
		mailbox_goes_on(d);
		/* We drop what is ignored. By the time the kernel looked, another thread might have set a handler. */
		r = tracee_resume(&d->t, d->state == DEPUTY_BUSY ? TRACEE_TO_SYSCALL : TRACEE_CONT,
				  passed_on || v == DISPOSITION_IGNORE ? 0 : d->t.sig);
	} else {
		siginfo_t info = d->t.info;
		bool give = v == DISPOSITION_HANDLER && signals_may_hand_over(d) && !signals_pile_up(d), framed = false;

		if (d->state == DEPUTY_BUSY)
			r = call_note_result(d);
		if (give)
			undo_note_signal(d, &info);
		if (r == 0 && give)
			r = signals_hand_over(d);
		if (r == 0 && give)
			return ARRIVAL_GIVEN;
		if (r == 0 && v == DISPOSITION_HANDLER) {
			r = signals_hold(d);
			framed = r > 0;
		}
		if (r >= 0) {
			d->signal = framed ? SIGNAL_FRAMED : SIGNAL_HELD;
			d->held = info;
			shepherd_want_home(s, REASON_SIGNAL, 0);
			return ARRIVAL_HELD;
		}
	}
	if (r < 0 && r != -ESRCH)
		return deputy_lost(s, "a signal cannot be delivered");
	if (d->t.stop == TRACEE_ENDED) /* which the kernel tells only once */
		return process_ended(s);
	d->t.stop = TRACEE_RUNNING; /* killed, if it is not: the end follows */
	return ARRIVAL_PASSED;
}
