/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: A process that keeps blocking signals and setting handlers gets each signal once, in order, and only
 * where its mask and action allow. Proves: rt_sigprocmask rt_sigaction
 */
#include <setjmp.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define BOUNDARIES_BY_HAND
#include "promise.h"

#define QUEUED 40
#define BURSTS 4
#define BURST 3
#define PAUSE_US 40000 /* time for the changes that earn a loan */
#define FAULT_EVERY 20000 /* turns */
#define CALLS_EVERY 8192 /* turns, of which the first few have other calls */
#define CALLS 64

static volatile sig_atomic_t inside, which, queued, plain, other;
static sigjmp_buf way_out;

static void on_queued(int sig, siginfo_t *info, void *context)
{
	must(!inside && info->si_value.sival_int == queued);
	must(!sigismember(&((ucontext_t *)context)->uc_sigmask, sig));
	queued++;
}

static void on_even(int sig)
{
	must(!inside && which == 0);
	if (sig == SIGSEGV)
		siglongjmp(way_out, 1);
	plain++;
}

static void on_odd(int sig)
{
	must(!inside && which == 1);
	if (sig == SIGSEGV)
		siglongjmp(way_out, 1);
	plain++;
}

/* No change names this one. */
static void on_other(int sig, siginfo_t *info, void *context)
{
	must(!inside || sigismember(&((ucontext_t *)context)->uc_sigmask, QUEUED));
	other++;
}

static void send_signals(pid_t to)
{
	must(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0);
	for (int i = 0; i < BURSTS * BURST; i++) {
		if (i % BURST == 0)
			(void)usleep(PAUSE_US);
		must(sigqueue(to, QUEUED, (union sigval){.sival_int = i}) == 0);
	}
	(void)usleep(PAUSE_US);
	must(kill(to, SIGUSR2) == 0);
	(void)usleep(PAUSE_US);
	must(kill(to, SIGUSR1) == 0);
	_exit(0);
}

static void take_turn(unsigned turn)
{
	static void (*const handlers[])(int) = {on_even, on_odd};
	static int *volatile nowhere;
	sigset_t some, old;

	must(sigemptyset(&some) == 0 && sigaddset(&some, QUEUED) == 0 && sigaddset(&some, SIGUSR1) == 0);
	must(sigprocmask(SIG_BLOCK, &some, &old) == 0 && !sigismember(&old, QUEUED));
	inside = 1;
	if (turn % CALLS_EVERY < CALLS)
		must(getppid() > 0);
	must(signal(SIGUSR1, handlers[!which]) == handlers[which] &&
	     signal(SIGSEGV, handlers[!which]) == handlers[which]);
	which = !which;
	inside = 0;
	must(sigprocmask(turn % 3 ? SIG_SETMASK : SIG_UNBLOCK, turn % 3 ? &old : &some, &old) == 0 &&
	     sigismember(&old, QUEUED));
	if (turn % CALLS_EVERY < CALLS / 2)
		must(getppid() > 0);
	if (turn % FAULT_EVERY == 0 && sigsetjmp(way_out, 1) == 0)
		*nowhere = 1;
}

static void round_(void)
{
	const struct sigaction action = {.sa_sigaction = on_queued, .sa_flags = SA_SIGINFO | SA_RESTART};
	const struct sigaction apart = {.sa_sigaction = on_other, .sa_flags = SA_SIGINFO | SA_RESTART};
	pid_t self = getpid(), sender;
	int status;

	which = queued = plain = other = 0;
	must(sigaction(SIGUSR2, &apart, nullptr) == 0);
	must(sigaction(QUEUED, &action, nullptr) == 0 && signal(SIGUSR1, on_even) != SIG_ERR &&
	     signal(SIGSEGV, on_even) != SIG_ERR);
	sender = promise_fork();
	if (sender == 0)
		send_signals(self);
	boundary();
	for (unsigned turn = 1; !plain || !other || queued < BURSTS * BURST; turn++)
		take_turn(turn);
	must(waitpid(sender, &status, 0) == sender);
	say("%d queued, %d plain, %d other; the sender ends with %d", queued, plain, other, status);
}

int main(void)
{
	return promise_run(round_);
}
