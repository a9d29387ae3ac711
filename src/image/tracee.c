/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tracing of one task by ptrace(2) in the SEIZE style; see tracee.h for what is promised. */
#include "tracee.h"

#include <errno.h>
#include <setjmp.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/ptrace.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../base/clock.h"
#include "../base/file.h"
#include "image.h"
#include "stop.h"

#define PEEKS_MOST 64 /* the kernel goes through the queue anew for each */
#define TRACEE_OPTIONS (PTRACE_O_TRACESYSGOOD | PTRACE_O_TRACECLONE)
#define GET_SYSCALL_USER_DISPATCH_CONFIG_ 0x4211 /* linux/ptrace.h */
#define LOOK_NS (5 * (long)NSEC_PER_MSEC)
#define END_LOOK_NS (50 * NSEC_PER_MSEC)
#define LOOK_OFTEN_NS (100 * (long)NSEC_PER_USEC)
#define EXCUSE_LOOK_NS NSEC_PER_SEC
#define EXCUSE_AFTER_NS (30 * NSEC_PER_SEC) /* for the rest of what the deadline was meant for */

static struct {
	bool (*excuses)(void *arg, pid_t pid);
	void *arg;
	uint64_t over_ns; /* when the last wait ended for which it did; 0: none */
} excuse;

static bool has_waited; /* of the whole process, as SIGCHLD is */

void tracee_init(struct tracee *t, pid_t pid)
{
	*t = (struct tracee){.pid = pid, .stop = TRACEE_RUNNING, .mem_fd = -1};
}

void tracee_init_child(struct tracee *t, pid_t pid, const struct tracee *parent)
{
	tracee_init(t, pid);
	t->newborn = true;
	t->exitkill = parent->exitkill;
	t->end = parent->end == END_FREE ? END_FREE : END_INHERITED;
	t->patience_ns = parent->patience_ns;
	t->syscall_ip = parent->syscall_ip;
	/* It begins with its maker's mask, and what that one gets back is its own, too. */
	t->masked = parent->masked;
	t->saved_mask = parent->saved_mask;
}

void tracee_release(struct tracee *t)
{
	if (t->mem_fd >= 0)
		(void)close(t->mem_fd);
	t->mem_fd = -1;
}

static int request(int req, const struct tracee *t, uintptr_t addr, uintptr_t data)
{
	return ptrace(req, t->pid, (void *)addr, (void *)data) == -1 ? -errno : 0;
}

int tracee_seize(struct tracee *t, struct err *e)
{
	int r = request(PTRACE_SEIZE, t, 0, TRACEE_OPTIONS);

	if (r < 0)
		return err_set(e, r, "process %d cannot be traced: %s", t->pid, strerror(-r));
	return 0;
}

static sigjmp_buf too_late;

/* A handler that returns would have the call made again. */
static void on_alarm(int signo)
{
	siglongjmp(too_late, 1);
}

int tracee_seize_and_interrupt(struct tracee *t, uint64_t ns)
{
	const struct timeval in = {(time_t)(ns / NSEC_PER_SEC), (suseconds_t)(ns % NSEC_PER_SEC / NSEC_PER_USEC)};
	volatile int r = -ETIMEDOUT;
	struct sigaction old;

	(void)sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_alarm, .sa_flags = SA_NODEFER}, &old);
	if (sigsetjmp(too_late, 0) == 0) {
		(void)setitimer(ITIMER_REAL, &(struct itimerval){.it_value = in}, nullptr);
		r = request(PTRACE_SEIZE, t, 0, TRACEE_OPTIONS);
	}
	(void)setitimer(ITIMER_REAL, &(struct itimerval){0}, nullptr);
	(void)sigaction(SIGALRM, &old, nullptr);
	if (r == -ETIMEDOUT) /* the signal may have come just as the call succeeded */
		return tracee_interrupt(t) == 0 ? 0 : -ETIMEDOUT;
	return r < 0 ? r : tracee_interrupt(t);
}

static int set_options(struct tracee *t, int more)
{
	return request(PTRACE_SETOPTIONS, t, 0,
		       (uintptr_t)(TRACEE_OPTIONS | more | (t->exitkill ? PTRACE_O_EXITKILL : 0) |
				   (t->end == END_TO_HOLD ? PTRACE_O_TRACEEXIT : 0)));
}

int tracee_exitkill(struct tracee *t, bool on)
{
	t->exitkill = on;
	return set_options(t, 0);
}

int tracee_follow_forks(struct tracee *t, bool on)
{
	return set_options(t, on ? PTRACE_O_TRACEFORK : 0);
}

int tracee_hold_end(struct tracee *t)
{
	t->end = END_TO_HOLD;
	return set_options(t, 0);
}

void tracee_let_end(struct tracee *t)
{
	if (t->end != END_HELD)
		return;
	t->end = END_FREE;
	if (request(PTRACE_DETACH, t, 0, 0) < 0) /* a SIGKILL has driven it on */
		t->stop = TRACEE_RUNNING;
}

/* The task stands at the beginning of its end. */
static bool holds_end(struct tracee *t)
{
	unsigned long status = 0;

	if (t->end != END_TO_HOLD || request(PTRACE_GETEVENTMSG, t, 0, (uintptr_t)&status) < 0) {
		(void)request(PTRACE_CONT, t, 0, 0);
		return false;
	}
	t->end = END_HELD;
	t->stop = TRACEE_ENDED;
	t->status = (int)status;
	return true;
}

int tracee_interrupt(struct tracee *t)
{
	int r;

	stop_note_interrupt(t);
	r = request(PTRACE_INTERRUPT, t, 0, 0);
	t->asked |= r == 0;
	return r;
}

/* Turns a status of waitpid(2) into what happened. ptrace(2) lists the cases. */
static void classify(struct tracee *t, int status)
{
	int sig;

	t->status = status;
	t->stops++;
	t->sig = 0;
	t->asked = false; /* any stop uses up an interrupt: kernel/signal.c, ptrace_stop() */
	if (!WIFSTOPPED(status)) {
		t->stop = TRACEE_ENDED;
		return;
	}
	if (t->end == END_INHERITED) {
		t->end = END_FREE;
		(void)set_options(t, 0);
	}
	sig = WSTOPSIG(status);
	if (t->more && (sig != (SIGTRAP | 0x80) || t->entered)) {
		(void)request(PTRACE_SETSIGMASK, t, KERNEL_SIGSET_BYTES, (uintptr_t)&t->without);
		t->more = 0;
	}
	if (status >> 16 == PTRACE_EVENT_CLONE || status >> 16 == PTRACE_EVENT_FORK) {
		unsigned long child = 0;

		(void)request(PTRACE_GETEVENTMSG, t, 0, (uintptr_t)&child);
		t->child = (pid_t)child;
		t->stop = TRACEE_CLONE;
		return; /* still inside the call */
	}
	if (status >> 16 == PTRACE_EVENT_STOP) {
		t->stop = sig == SIGTRAP ? TRACEE_EVENT : TRACEE_GROUP;
		t->sig = sig == SIGTRAP ? 0 : sig;
		t->group_stop = t->stop == TRACEE_GROUP;
	} else if (sig == (SIGTRAP | 0x80)) {
		t->entered = !t->entered;
		t->stop = t->entered ? TRACEE_ENTER : TRACEE_EXIT;
		return;
	} else {
		t->sig = sig;
		t->stop = TRACEE_SIGNAL;
		if (request(PTRACE_GETSIGINFO, t, 0, (uintptr_t)&t->info) < 0)
			memset(&t->info, 0, sizeof(t->info));
		if (sig == SIGTRAP && t->info.si_code == TRAP_TRACE)
			t->stop = TRACEE_STEP;
	}
	/* Any stop between entry and exit means that the call has left the kernel's entry code: a restarted call
	 * enters anew. */
	t->entered = false;
}

int tracee_poll(struct tracee *t)
{
	int status;
	pid_t r;

	if (t->stop == TRACEE_ENDED)
		return 0;
	r = waitpid(t->pid, &status, __WALL | WNOHANG);
	if (r < 0)
		return -errno;
	if (r == 0)
		return 0;
	if (status >> 16 == PTRACE_EVENT_EXIT)
		return holds_end(t);
	classify(t, status);
	stop_note(t);
	return 1;
}

void tracee_take_end(struct tracee *t)
{
	siginfo_t info = {0};

	if (t->stop != TRACEE_ENDED && waitid(P_PID, (id_t)t->pid, &info, WEXITED | WNOHANG | WNOWAIT | __WALL) == 0 &&
	    info.si_pid && info.si_code != CLD_TRAPPED)
		(void)!tracee_poll(t);
}

bool tracee_news_missed(void)
{
	return has_waited;
}

bool tracee_any_news(void)
{
	siginfo_t info = {0};

	has_waited = false;
	return waitid(P_ALL, 0, &info, WEXITED | WSTOPPED | WNOHANG | WNOWAIT | __WALL) == 0 && info.si_pid;
}

/* The code of a stop that tracee_poll() has yet to take; or 0. */
static int untold_stop(const struct tracee *t)
{
	siginfo_t info = {0};

	return waitid(P_PID, (id_t)t->pid, &info, WSTOPPED | WNOHANG | WNOWAIT | __WALL) < 0 ? 0 : info.si_status;
}

int tracee_stands_before(const struct tracee *t)
{
	int code = t->stop == TRACEE_RUNNING ? untold_stop(t) : 0;

	return code < _NSIG && code != SIGTRAP ? code : 0; /* the rest are no signals */
}

bool tracee_end_is_held(const struct tracee *t)
{
	return t->end == END_HELD || (t->end == END_TO_HOLD && untold_stop(t) >> 8 == PTRACE_EVENT_EXIT);
}

/* The kernel tells of a main thread's end only when the other threads were waited for, which is up to our caller. */
static bool ends_untold(const struct tracee *t)
{
	struct proc_stat st;
	char tgid[20];

	return proc_read_thread_stat(t->pid, t->pid, &st) == 0 && st.state == 'Z' && st.num_threads > 1 &&
	       proc_read_status(t->pid, "Tgid", tgid, sizeof(tgid)) == 0 && strtol(tgid, nullptr, 10) == t->pid;
}

void tracee_set_excuse(bool (*excuses)(void *arg, pid_t pid), void *arg)
{
	excuse.excuses = excuses;
	excuse.arg = arg;
}

static int wait_until(struct tracee *t, uint64_t deadline_ns)
{
	uint64_t end_look_ns = 0;
	sigset_t set;

	has_waited = true;
	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGCHLD);
	if (t->newborn) {
		int r = tracee_poll(t);

		t->newborn = false;
		if (r != 0)
			return r < 0 ? r : 0;
	}
	for (;;) {
		struct timespec ts = {0};
		uint64_t now = clock_mono_ns();
		int r;

		long look = t->meanwhile ? LOOK_OFTEN_NS : LOOK_NS;

		if (t->meanwhile)
			t->meanwhile(t->meanwhile_arg);
		/* SIGCHLDs of several stops merge, and a signalfd may have eaten one: never sleep long on it. Sleeping
		 * first and looking afterwards is right nearly always, for the stop is still to come. */
		if (now < deadline_ns && deadline_ns - now < (uint64_t)look)
			ts.tv_nsec = (long)(deadline_ns - now);
		else if (now < deadline_ns)
			ts.tv_nsec = look;
		(void)sigtimedwait(&set, nullptr, &ts);
		r = tracee_poll(t);
		if (r != 0)
			return r < 0 ? r : 0;
		if (now >= deadline_ns)
			return -ETIMEDOUT;
		if (end_look_ns && now >= end_look_ns && ends_untold(t))
			return -ESRCH;
		if (now >= end_look_ns)
			end_look_ns = now + END_LOOK_NS;
	}
}

int tracee_wait(struct tracee *t, uint64_t deadline_ns)
{
	bool excused = false;
	int r;

	if (!excuse.excuses)
		return wait_until(t, deadline_ns);
	if (excuse.over_ns && deadline_ns <= excuse.over_ns) /* callers use one deadline for several waits */
		deadline_ns = excuse.over_ns + EXCUSE_AFTER_NS;
	for (;;) {
		uint64_t until = MIN(deadline_ns, clock_mono_ns() + EXCUSE_LOOK_NS);

		r = wait_until(t, until);
		if (r != -ETIMEDOUT || until == deadline_ns)
			break;
		if (!excuse.excuses(excuse.arg, t->pid))
			continue;
		excused = true;
		deadline_ns = MAX(deadline_ns, until + EXCUSE_AFTER_NS);
	}
	if (excused)
		excuse.over_ns = clock_mono_ns();
	return r;
}

int tracee_resume(struct tracee *t, enum tracee_resume how, int sig)
{
	static const int requests[] = {
	    [TRACEE_CONT] = PTRACE_CONT,
	    [TRACEE_TO_SYSCALL] = PTRACE_SYSCALL,
	    [TRACEE_SINGLESTEP] = PTRACE_SINGLESTEP,
	    [TRACEE_LISTEN] = PTRACE_LISTEN,
	};
	int given = t->sigstop == SIGSTOP_DUE ? SIGSTOP : sig;
	/* SIGKILL drives a stopped task on to its end, and the kernel would let it go on from there. */
	int r = tracee_end_is_held(t) ? -ESRCH : request(requests[how], t, 0, (uintptr_t)given);

	if (r == 0) {
		if (t->sigstop == SIGSTOP_DUE)
			t->sigstop = SIGSTOP_TAKEN;
		stop_note_resume(t, how == TRACEE_TO_SYSCALL || how == TRACEE_LISTEN || (t->asked && !t->entered));
		t->stop = TRACEE_RUNNING;
		if (how != TRACEE_TO_SYSCALL)
			t->entered = false;
	}
	return r;
}

int tracee_begin_handler(struct tracee *t, int sig, uint64_t deadline_ns)
{
	uint64_t mask, open;
	int r = request(PTRACE_GETSIGMASK, t, KERNEL_SIGSET_BYTES, (uintptr_t)&mask);

	open = ~(1ULL << (sig - 1));
	if (r == 0)
		r = request(PTRACE_SETSIGMASK, t, KERNEL_SIGSET_BYTES, (uintptr_t)&open);
	if (r == 0)
		r = tracee_resume(t, TRACEE_SINGLESTEP, sig);
	if (r == 0)
		r = tracee_wait(t, deadline_ns);
	if (r < 0 || t->stop == TRACEE_ENDED)
		return r < 0 ? r : -ESRCH;
	r = request(PTRACE_SETSIGMASK, t, KERNEL_SIGSET_BYTES, (uintptr_t)&mask);
	/* The stop of a step into a handler; a trap has another code: kernel/signal.c, signal_delivered(). */
	if (r == 0 && (t->stop != TRACEE_SIGNAL || t->sig != SIGTRAP || t->info.si_code != SIGTRAP))
		r = -EFAULT;
	return r;
}

int tracee_mask_all(struct tracee *t)
{
	uint64_t all = ~0ULL;
	int r;

	if (t->masked)
		return 0;
	/* For a task inside sigsuspend() or ppoll() this is its own mask, not the temporary one: right, because the
	 * call is made again when the task goes on. kernel/ptrace.c. */
	r = request(PTRACE_GETSIGMASK, t, KERNEL_SIGSET_BYTES, (uintptr_t)&t->saved_mask);
	if (r == 0)
		r = request(PTRACE_SETSIGMASK, t, KERNEL_SIGSET_BYTES, (uintptr_t)&all);
	if (r == 0)
		t->masked = true;
	return r;
}

int tracee_unmask(struct tracee *t)
{
	int r;

	if (!t->masked)
		return 0;
	r = request(PTRACE_SETSIGMASK, t, KERNEL_SIGSET_BYTES, (uintptr_t)&t->saved_mask);
	if (r < 0)
		return r;
	t->masked = false;
	if (t->sigstop != SIGSTOP_TAKEN)
		return 0;
	t->sigstop = SIGSTOP_NONE;
	return tracee_interrupt(t);
}

int tracee_set_mask(struct tracee *t, uint64_t mask)
{
	return request(PTRACE_SETSIGMASK, t, KERNEL_SIGSET_BYTES, (uintptr_t)&mask);
}

int tracee_mask_more(struct tracee *t, uint64_t set)
{
	uint64_t mask;
	int r = request(PTRACE_GETSIGMASK, t, KERNEL_SIGSET_BYTES, (uintptr_t)&mask);

	if (r < 0 || t->more || !(set & ~mask))
		return r;
	t->without = mask;
	mask |= set;
	r = request(PTRACE_SETSIGMASK, t, KERNEL_SIGSET_BYTES, (uintptr_t)&mask);
	if (r == 0)
		t->more = set & ~t->without;
	return r;
}

bool tracee_dispatches_calls(const struct tracee *t)
{
	struct {
		uint64_t mode, selector, offset, len;
	} config = {0}; /* struct ptrace_sud_config */

	return request(GET_SYSCALL_USER_DISPATCH_CONFIG_, t, sizeof(config), (uintptr_t)&config) == 0 && config.mode;
}

bool tracee_signal_waits(const struct tracee *t)
{
	struct __ptrace_peeksiginfo_args args = {.nr = 1};
	siginfo_t info;

	for (args.flags = 0; args.flags <= PTRACE_PEEKSIGINFO_SHARED; args.flags++) {
		if (ptrace(PTRACE_PEEKSIGINFO, t->pid, &args, &info) != 0)
			return true; /* or it cannot be said */
	}
	return false;
}

int tracee_first_signal(const struct tracee *t, uint64_t among)
{
	struct __ptrace_peeksiginfo_args args = {.nr = 1};
	siginfo_t info;

	for (args.flags = 0; args.flags <= PTRACE_PEEKSIGINFO_SHARED; args.flags++) {
		for (args.off = 0; args.off < PEEKS_MOST && ptrace(PTRACE_PEEKSIGINFO, t->pid, &args, &info) > 0;
		     args.off++) {
			if (among >> (info.si_signo - 1) & 1)
				return info.si_signo;
		}
		if (args.off == PEEKS_MOST)
			break;
	}
	return 0;
}

uint64_t tracee_sent_signals(const struct tracee *t)
{
	struct __ptrace_peeksiginfo_args args = {.flags = PTRACE_PEEKSIGINFO_SHARED, .nr = 32};
	siginfo_t info[32];
	uint64_t set = 0;
	long n;

	for (; (n = ptrace(PTRACE_PEEKSIGINFO, t->pid, &args, info)) > 0; args.off += (uint64_t)n) {
		for (long i = 0; i < n; i++) {
			if (info[i].si_code == SI_USER || (info[i].si_code == SI_KERNEL && info[i].si_signo != SIGALRM))
				set |= 1ULL << (info[i].si_signo - 1);
		}
	}
	return set;
}

bool tracee_fault_waits(const struct tracee *t)
{
	struct __ptrace_peeksiginfo_args args = {.nr = 1};
	siginfo_t info;

	for (; ptrace(PTRACE_PEEKSIGINFO, t->pid, &args, &info) == 1; args.off++) {
		bool sync = info.si_signo == SIGSEGV || info.si_signo == SIGBUS || info.si_signo == SIGILL ||
			    info.si_signo == SIGTRAP || info.si_signo == SIGFPE || info.si_signo == SIGSYS;

		if (sync && info.si_code > 0)
			return true;
	}
	return false;
}

bool tracee_takes_stop(struct tracee *t)
{
	bool is_stop = t->stop == TRACEE_SIGNAL && t->sig == SIGSTOP && t->masked;

	if (is_stop)
		t->sigstop = SIGSTOP_DUE;
	return is_stop;
}

int tracee_settle(struct tracee *t, const struct regs *regs, uint64_t deadline_ns)
{
	int r;

	/* Restart codes are decided in get_signal(): only an event or group stop lies inside it. */
	while (t->stop != TRACEE_EVENT && t->stop != TRACEE_GROUP) {
		r = tracee_mask_all(t);
		(void)tracee_takes_stop(t);
		if (r == 0)
			r = tracee_interrupt(t);
		if (r == 0)
			r = tracee_resume(t, TRACEE_CONT, 0);
		if (r == 0)
			r = tracee_wait(t, deadline_ns);
		if (r < 0)
			return r;
		if (t->stop == TRACEE_ENDED)
			return -ESRCH;
	}
	r = stop_set_for_kernel(t, regs, deadline_ns);
	if (r == 0)
		r = tracee_unmask(t);
	return r < 0 || !t->exitkill ? r : tracee_exitkill(t, false);
}

int tracee_leave(struct tracee *t, const struct regs *regs, uint64_t deadline_ns)
{
	int r = tracee_settle(t, regs, deadline_ns);

	return r < 0 ? r : tracee_detach(t, 0);
}

int tracee_detach(struct tracee *t, int sig)
{
	int how = !t->followed ? PTRACE_DETACH : t->stop == TRACEE_GROUP ? PTRACE_LISTEN : PTRACE_SYSCALL;
	int r = request(how, t, 0, (uintptr_t)sig);

	stop_note_resume(t, false);
	if (r == 0)
		t->stop = TRACEE_RUNNING;
	return r;
}
