/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends itself signals, and changes their actions, its mask and its ids in random ways (random-steps.h).
 * Promise: the output follows from the arguments alone, as each signal comes at a call or an instruction of its own.
 * Must not: use a signal whose default action ends or stops it, unless that is meant.
 */
#include <grp.h>
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "random-steps.h"

#define REALTIME 40
#define UNKNOWN_FLAG 0x400 /* SA_UNSUPPORTED, which the kernel clears */
#define DEEPEST 3 /* handlers within handlers */

static const int signals[] = {SIGUSR1, SIGUSR2, SIGPIPE, SIGURG, SIGWINCH, SIGALRM, REALTIME, REALTIME + 1};
static const struct timespec at_once;
static char other_stack[256 << 10];
static sigjmp_buf *way_out;
static unsigned depth;

static void simple_step(void);

static bool is_harmless(int signo)
{
	return signo == SIGURG || signo == SIGWINCH;
}

static sigset_t some_set(void)
{
	uint64_t bits = below(256);
	sigset_t set;

	bits &= below(2) ? 255 : below(256);
	(void)sigemptyset(&set);
	for (size_t i = 0; i < COUNT(signals); i++)
		(void)(bits >> i & 1 && sigaddset(&set, signals[i]));
	return set;
}

static void note_set(const sigset_t *set)
{
	uint64_t bits;

	memcpy(&bits, set, sizeof(bits));
	(void)noted((long)bits);
}

static void ask_mask(void)
{
	sigset_t set;

	(void)sigprocmask(SIG_BLOCK, nullptr, &set);
	note_set(&set);
}

/* ---- actions --------------------------------------------------------------------------------------------------- */

static void on_signal(int signo, siginfo_t *info, void *context)
{
	ucontext_t *before = context;
	int error = errno;

	(void)fprintf(said, "\n  handler of %d, code %d:", signo, info->si_code);
	(void)noted(info->si_code == SI_QUEUE ? info->si_value.sival_int : 0);
	(void)noted((uintptr_t)&error - (uintptr_t)other_stack < sizeof(other_stack));
	note_set(&before->uc_sigmask);
	if (below(2))
		ask_mask();
	if (++depth <= DEEPEST && below(3) == 0)
		simple_step();
	depth--;
	if (below(8) == 0)
		(void)sigaddset(&before->uc_sigmask, PICK(signals));
	if (signo == SIGSEGV)
		siglongjmp(*way_out, 1);
	errno = error;
}

static void note_action(const struct sigaction *a)
{
	(void)noted(a->sa_handler == SIG_DFL ? 0 : a->sa_handler == SIG_IGN ? 1 : 2);
	(void)noted((unsigned)a->sa_flags);
	note_set(&a->sa_mask);
}

static void set_action(void)
{
	static const int flags[] = {0, 0, SA_RESTART, SA_NODEFER, SA_ONSTACK, SA_ONSTACK | SA_NODEFER};
	struct sigaction a = {.sa_sigaction = on_signal, .sa_mask = some_set()}, old;
	int signo = PICK(signals);

	a.sa_flags = SA_SIGINFO | PICK(flags);
	if (is_harmless(signo) && below(3) == 0)
		a.sa_flags |= (int)SA_RESETHAND;
	if (below(4) == 0)
		a.sa_handler = is_harmless(signo) && below(2) ? SIG_DFL : SIG_IGN;
	if (noted(sigaction(signo, below(4) ? &a : nullptr, &old)) == 0)
		note_action(&old);
}

static void set_stack(void)
{
	stack_t s = {.ss_sp = other_stack, .ss_size = sizeof(other_stack), .ss_flags = below(3) ? 0 : SS_DISABLE}, old;

	if (noted(sigaltstack(depth || below(2) ? nullptr : &s, &old)) == 0)
		(void)noted(old.ss_flags);
}

/* ---- masks ----------------------------------------------------------------------------------------------------- */

static void set_mask(void)
{
	static const int ways[] = {SIG_BLOCK, SIG_UNBLOCK, SIG_UNBLOCK, SIG_SETMASK};
	sigset_t set = some_set(), old;
	int way = PICK(ways);

	/* In a row, as a host answers by itself what changes nothing. */
	for (uint64_t left = below(4) ? 1 : below(30); left; left--) {
		(void)noted(sigprocmask(way, &set, &old));
		note_set(&old);
		if (below(2))
			ask_mask();
	}
}

static void ask_often(void)
{
	for (uint64_t left = below(30); left; left--)
		ask_mask();
}

static void ask_actions(void)
{
	struct sigaction a;

	for (uint64_t left = below(12); left; left--) {
		if (noted(sigaction(PICK(signals), nullptr, &a)) == 0)
			note_action(&a);
	}
}

/* By the kernel's own structs, which may overlap or be missing. Nothing is sent meanwhile, so SIG_DFL does no harm. */
static void change_once(void)
{
	static const int some[] = {SIGFPE, SIGFPE, SIGXFSZ, SIGSYS, SIGHUP, SIGTTIN, SIGKILL, 0, REALTIME + 2};
	static const uint64_t flags[] = {0, SA_RESTART, SA_ONSTACK | SA_NODEFER, SA_RESETHAND};
	uint64_t v[8] = {below(4) * 4096, PICK(flags), below(2), below(UINT64_MAX)};
	bool odd = below(200) == 0, action = below(2);
	void *new = below(10) ? v : nullptr, *old = odd ? (char *)v + below(33) : below(3) ? (char *)(v + 4) : nullptr;
	sigset_t set = some_set();

	if (!action)
		memcpy(v, &set, sizeof(*v));
	if (odd && action)
		v[below(2)] = below(2) ? (uintptr_t)SIG_IGN : UNKNOWN_FLAG;
	if (!action && below(2))
		v[0] |= 1 << (SIGKILL - 1);
	if (odd && below(4) == 0)
		*(below(2) ? &new : &old) = (void *)8;
	(void)fprintf(said, "\n  %s%s:", action ? "action" : "mask", odd ? ", odd" : "");
	(void)noted(syscall(action ? SYS_rt_sigaction : SYS_rt_sigprocmask,
			    action ? some[below(odd ? COUNT(some) : 5)] : (int)below(odd ? 4 : 3), new, old,
			    odd && below(4) == 0 ? 16 : 8));
	for (size_t i = 0; i < COUNT(v); i++)
		(void)fprintf(said, " %" PRIx64, v[i]);
}

/* So often that home lends the signals. */
static void change_often(void)
{
	for (uint64_t left = below(600); left; left--)
		change_once();
}

/* The deputy changes its mask around such calls by itself. */
static void change_between_calls(void)
{
	sigset_t pending;

	for (uint64_t left = below(300); left; left--) {
		change_once();
		if (below(2))
			(void)noted(rmdir(""));
		else if (below(8) == 0 && sigpending(&pending) == 0)
			note_set(&pending);
	}
}

static void wait_with_mask(void)
{
	sigset_t set = some_set();

	(void)noted(below(2) ? ppoll(nullptr, 0, &at_once, &set)
			     : pselect(0, nullptr, nullptr, nullptr, &at_once, &set));
}

/* ---- sending and taking ---------------------------------------------------------------------------------------- */

static void send_signal(void)
{
	int signo = PICK(signals);
	union sigval value = {.sival_int = (int)below(100)};

	(void)noted(below(2)   ? kill(getpid(), signo)
		    : below(2) ? tgkill(getpid(), gettid(), signo)
			       : sigqueue(getpid(), signo, value));
}

static void break_pipe(void)
{
	int ends[2];

	if (pipe(ends) < 0)
		return;
	for (uint64_t left = below(30); left; left--)
		(void)noted(write(ends[1], "x", 1));
	(void)close(ends[0]);
	(void)noted(write(ends[1], "x", 1));
	(void)close(ends[1]);
}

static void take_signal(void)
{
	sigset_t set = some_set();
	struct signalfd_siginfo info;
	int fd = below(2) ? -1 : signalfd(-1, &set, SFD_NONBLOCK);

	(void)noted(fd < 0                              ? sigtimedwait(&set, nullptr, &at_once)
		    : read(fd, &info, sizeof(info)) < 0 ? -1
							: (long)info.ssi_signo);
	if (fd >= 0)
		(void)close(fd);
	if (sigpending(&set) == 0)
		note_set(&set);
}

static void fault(void)
{
	static int *volatile nowhere;
	sigjmp_buf here;

	way_out = &here;
	if (sigsetjmp(here, 1) == 0)
		*nowhere = 1;
	ask_mask();
}

/* ---- ids ------------------------------------------------------------------------------------------------------- */

static void ask_ids(void)
{
	gid_t groups[4], real, effective, saved;
	int n = getgroups(4, groups);

	(void)noted(n > 0 ? groups[0] : n);
	(void)noted(getresgid(&real, &effective, &saved) < 0 ? -1 : (long)(real * 100 + effective * 10 + saved));
	(void)noted(getgid() + getuid());
	(void)noted(umask((mode_t)below(64)));
}

/* Not the effective ones, by which it would stay at home. */
static void set_ids(void)
{
	gid_t id = (gid_t)below(5);

	(void)noted(below(2) ? setgroups(below(2), &id) : below(2) ? setresgid(-1, -1, id) : setresuid(-1, -1, id));
}

static void simple_step(void)
{
	static const struct step steps[] = {STEP(set_action, 2), STEP(set_mask, 3), STEP(send_signal, 4),
					    STEP(take_signal, 1), STEP(ask_ids, 1)};

	some_step(steps, COUNT(steps))->take();
}

/* ---- others ---------------------------------------------------------------------------------------------------- */

static void *in_thread(void *unused)
{
	set_mask();
	set_action();
	(void)noted(tgkill(getpid(), gettid(), PICK(signals)));
	ask_mask();
	return unused;
}

/* Neither thread may get a signal that waits for the whole process. */
static void thread(void)
{
	sigset_t all, old;
	pthread_t t;

	(void)sigfillset(&all);
	(void)sigprocmask(SIG_BLOCK, &all, &old);
	while (noted(sigtimedwait(&all, nullptr, &at_once)) > 0)
		;
	depth += DEEPEST;
	if (pthread_create(&t, nullptr, in_thread, nullptr) == 0)
		(void)pthread_join(t, nullptr);
	depth -= DEEPEST;
	(void)sigprocmask(SIG_SETMASK, &old, nullptr);
}

static void child(void)
{
	static const struct step steps[] = {STEP(simple_step, 1), STEP(set_action, 2), STEP(set_mask, 1)};

	in_child(steps, COUNT(steps));
}

static void program(void)
{
	static const short flags[] = {0, POSIX_SPAWN_SETSIGDEF, POSIX_SPAWN_SETSIGMASK,
				      POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK};
	sigset_t defaults = some_set(), mask = some_set();
	posix_spawnattr_t a;

	if (!posix_spawnattr_init(&a) && !posix_spawnattr_setflags(&a, PICK(flags)) &&
	    !posix_spawnattr_setsigdefault(&a, &defaults) && !posix_spawnattr_setsigmask(&a, &mask))
		spawn(nullptr, &a);
}

static const struct step steps[] = {
    STEP(set_action, 40),     STEP(set_stack, 8),    STEP(set_mask, 60),     STEP(ask_often, 10),
    STEP(wait_with_mask, 15), STEP(send_signal, 90), STEP(break_pipe, 4),    STEP(take_signal, 15),
    STEP(fault, 4),           STEP(ask_ids, 15),     STEP(set_ids, 4),       STEP(thread, 2),
    STEP(child, 8),           STEP(program, 3),      STEP(change_often, 10), STEP(change_between_calls, 10),
    STEP(ask_actions, 20),
};

/* First it tells what it has inherited. */
static void begin(void)
{
	struct sigaction a = {.sa_sigaction = on_signal, .sa_flags = SA_SIGINFO}, old;

	ask_mask();
	for (size_t i = 0; i < COUNT(signals); i++) {
		if (sigaction(signals[i], &a, &old) == 0)
			note_action(&old);
	}
	(void)sigaction(SIGSEGV, &a, nullptr);
}

int main(int argc, char **argv)
{
	return take_steps(argc, argv, begin, steps, COUNT(steps));
}
