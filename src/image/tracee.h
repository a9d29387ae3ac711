/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One traced task: stop it, know how it stopped, read and write it, make it execute system calls.
 * Promise: a wait never outlives its deadline; a task that is given up by tracee_leave() goes on exactly where its
 * registers say, with the kernel's own restart of an interrupted call. Must not: put code into a task at home; calls
 * are made at a `syscall` instruction that is there already.
 *
 * The calling process must have SIGCHLD blocked: the waits use it to have a deadline.
 */
#ifndef GODWIT_IMAGE_TRACEE_H
#define GODWIT_IMAGE_TRACEE_H

#include <stdint.h>
#include <signal.h>
#include <sys/types.h>
#include "../base/err.h"
#include "regs.h"

#define NEVER_BLOCKED ((1ULL << (SIGKILL - 1)) | (1ULL << (SIGSTOP - 1))) /* in a signal mask of the kernel */
#define KERNEL_SIGSET_BYTES 8

enum tracee_stop {
	TRACEE_RUNNING,
	TRACEE_EVENT, /* PTRACE_INTERRUPT, inside the kernel's get_signal(): restart codes are still undecided */
	TRACEE_GROUP, /* stopped by job control; sig says by which signal */
	TRACEE_SIGNAL, /* about to be delivered sig; the siginfo is in `info` */
	TRACEE_ENTER, /* at the entry of a call */
	TRACEE_EXIT, /* at its end */
	TRACEE_STEP, /* one instruction further */
	TRACEE_CLONE, /* has made a new task, which is traced and stops by itself; its pid is in `child` */
	TRACEE_ENDED, /* exited or killed: status as from waitpid(2); reaped, unless its end was held */
};

struct tracee {
	pid_t pid;
	enum tracee_stop stop;
	int sig;
	int status;
	siginfo_t info;
	uint64_t stops; /* that were seen */
	pid_t child; /* the last one made */
	bool entered; /* the next syscall stop is the exit */
	bool asked; /* to stop; it has not since */
	uint64_t syscall_ip; /* address of a `syscall` instruction in the task, 0 = not known yet */
	int mem_fd; /* /proc/PID/mem, -1 until needed */
	bool masked; /* all signals are blocked for injection; saved_mask is the task's own */
	uint64_t saved_mask;
	uint64_t more, without; /* signals that are blocked for the call that it is in; and its mask without them */
	uint64_t patience_ns; /* so long a call of tracee_syscall() may take; 0: ten seconds */
	bool newborn; /* its first stop may have been told already, together with its maker's */
	bool exitkill; /* as tracee_exitkill() has set it */
	bool followed; /* tracee_detach() lets it go only as far as its next call */
	enum { /* tracee_hold_end() */
	       END_FREE,
	       END_INHERITED, /* its maker's option holds for it until its first stop */
	       END_TO_HOLD,
	       END_HELD, /* TRACEE_ENDED, but it still has all that it had, and nobody else knows */
	} end;
	bool group_stop; /* its process was stopped by job control when it last came to TRACEE_EVENT or TRACEE_GROUP */
	void (*meanwhile)(void *arg); /* called all the time while it is waited for; nullptr: nothing to do */
	void *meanwhile_arg;
	enum { /* a SIGSTOP that has come while all other signals were blocked: tracee_takes_stop() */
	       SIGSTOP_NONE,
	       SIGSTOP_DUE, /* the task stands before it */
	       SIGSTOP_TAKEN, /* the task is driven on, although its process may be stopped */
	} sigstop;
	struct stop_memory memory;
};

void tracee_init(struct tracee *t, pid_t pid);
/* The same for a task that a traced one has made (TRACEE_CLONE): it is traced from its birth. */
void tracee_init_child(struct tracee *t, pid_t pid, const struct tracee *parent);
void tracee_release(struct tracee *t); /* closes the fd; does not detach */

/* PTRACE_SEIZE; threads that it makes are traced too, children by fork() only if tracee_fork() made it. It keeps
 * running. -ESRCH, -EPERM (also when traced by another). */
[[nodiscard]] int tracee_seize(struct tracee *t, struct err *e);
/* The same, and tracee_interrupt(); -ETIMEDOUT after ns. execve(2) in any thread holds a lock that PTRACE_SEIZE needs,
 * and waits for the other threads' ends, which only their tracer can take. Uses SIGALRM and ITIMER_REAL. */
[[nodiscard]] int tracee_seize_and_interrupt(struct tracee *t, uint64_t ns);
/* From now on the task is killed when the tracer dies (on), or is let go (off). Task must be stopped. */
[[nodiscard]] int tracee_exitkill(struct tracee *t, bool on);
[[nodiscard]] int tracee_follow_forks(struct tracee *t, bool on); /* until any other option is set */
/* From now on the task is told as ended before it lets go of anything, and goes on ending at tracee_let_end(). Task
 * must be stopped. */
[[nodiscard]] int tracee_hold_end(struct tracee *t);
bool tracee_end_is_held(const struct tracee *t); /* also if no wait has told so yet */
/* A task that is held ends untraced. If it cannot, it is TRACEE_RUNNING again, and its end is to be waited for. */
void tracee_let_end(struct tracee *t);

/* Asks for a stop; the stop itself comes by tracee_wait(). Harmless when already stopped: another follows. */
[[nodiscard]] int tracee_interrupt(struct tracee *t);
/* Waits for the next stop or end. 0, -ETIMEDOUT, -ECHILD. t->stop tells. -ESRCH: it is a main thread that has ended,
 * and the other threads are to be waited for first. */
[[nodiscard]] int tracee_wait(struct tracee *t, uint64_t deadline_ns);
/* For all tasks: a wait asks once a second whether its task has a good reason to stand still. No deadline passes while
 * it has, nor soon afterwards. */
void tracee_set_excuse(bool (*excuses)(void *arg, pid_t pid), void *arg);
/* As tracee_wait() without waiting: 1 = changed, 0 = nothing new. */
[[nodiscard]] int tracee_poll(struct tracee *t);
void tracee_take_end(struct tracee *t); /* the same, but a stop is left untold */

/* Has something happened to any task that we trace, that was not taken by tracee_wait() or tracee_poll() yet? One
 * call, however many there are. Also true for an untaken end of a child. */
bool tracee_any_news(void);
/* tracee_wait() takes SIGCHLD, which may have told of another task, too. True from then until tracee_any_news() is
 * asked. A loop must not sleep meanwhile. */
bool tracee_news_missed(void);
/* The signal before which the task has stopped, when neither of the two has told so yet; or 0. */
int tracee_stands_before(const struct tracee *t);

enum tracee_resume { TRACEE_CONT, TRACEE_TO_SYSCALL, TRACEE_SINGLESTEP, TRACEE_LISTEN };
/* Lets the task run; sig is delivered when it was in TRACEE_SIGNAL (0: swallowed). */
[[nodiscard]] int tracee_resume(struct tracee *t, enum tracee_resume how, int sig);

/* From TRACEE_SIGNAL: has the kernel begin a handler of sig (which the task must have said something about), and stops
 * before its first instruction; registers, extended ones too, are the handler's then, and the signal that it stood
 * before is gone. Whether sig is blocked does not matter, and stays. -EFAULT: the kernel could not write its frame. */
[[nodiscard]] int tracee_begin_handler(struct tracee *t, int sig, uint64_t deadline_ns);

[[nodiscard]] int tracee_get_regs(struct tracee *t, struct regs *ret);
[[nodiscard]] int tracee_set_regs(struct tracee *t, const struct regs *regs);
/* For a task at home that has just come to TRACEE_EVENT or TRACEE_GROUP: where the kernel hides what became of its last
 * call, that is found out. It may make the call again for that, and stands at one of the two stops afterwards. */
[[nodiscard]] int tracee_clarify(struct tracee *t);

/* Does it run 32-bit code, or stand in or at the end of a call by `int 0x80`? REG_CALL is then a number of another
 * table. */
bool tracee_is_compat(struct tracee *t, const struct regs *regs);

/* Blocks every signal in the task, so that injected calls cannot be interrupted; and undoes it. */
[[nodiscard]] int tracee_mask_all(struct tracee *t);
[[nodiscard]] int tracee_unmask(struct tracee *t);
[[nodiscard]] int tracee_set_mask(struct tracee *t, uint64_t mask); /* its own, while not all are blocked */
/* The task stands at the entry of a call, or before it, with its own mask: blocks these as well until its next stop but
 * that at an entry. */
[[nodiscard]] int tracee_mask_more(struct tracee *t, uint64_t set);
/* Has the stopped task called prctl(PR_SET_SYSCALL_USER_DISPATCH)? Linux before 6.4 does not say. */
bool tracee_dispatches_calls(const struct tracee *t);
/* Does a signal wait for the stopped task, blocked or not? Two short calls, where inspect_pending() reads a file. */
bool tracee_signal_waits(const struct tracee *t);
/* Which of these (bit N-1) has waited longest, those for the thread before those for its process? 0: none is found. */
int tracee_first_signal(const struct tracee *t, uint64_t among);
/* Those that wait for its process and may have been for its whole group, from kill(2) or a terminal: bit N-1. */
uint64_t tracee_sent_signals(const struct tracee *t);
/* Has an instruction of the stopped task failed, and the signal for that is still to be told? The next stop is for it.
 */
bool tracee_fault_waits(const struct tracee *t);
/* True when the task, with all signals blocked, stands before a SIGSTOP. It takes it when it is resumed: only the
 * kernel knows whether a SIGCONT has undone it (kernel/signal.c, JOBCTL_STOP_DEQUEUED). The caller passes over the
 * group stop; after tracee_unmask() the task stops once more, which tells how things are by then. */
bool tracee_takes_stop(struct tracee *t);

uint64_t tracee_call_deadline(const struct tracee *t); /* for a call that begins now */
/* Makes the stopped task execute call nr and gives the raw result in *ret. Needs syscall_ip and tracee_mask_all().
 * The registers are changed; the caller sets them again. -errno only when the tracing failed. */
[[nodiscard]] int tracee_syscall(struct tracee *t, int64_t *ret, unsigned nr, uint64_t a0, uint64_t a1, uint64_t a2,
				 uint64_t a3, uint64_t a4, uint64_t a5);

/* Has the stopped task begin call nr and go on; its end, whatever cuts it short, is the next stop, TRACEE_EXIT. Needs
 * syscall_ip. The caller sets the registers again then. */
[[nodiscard]] int tracee_begin_syscall(struct tracee *t, unsigned nr, const uint64_t args[6], uint64_t deadline_ns);

/* The same as tracee_syscall() for clone(flags, 0, pidfd, 0, 0), whose child is traced from its birth: its
 * pid here is in t->child, its first stop comes by tracee_wait(). *ret is the call's result. */
[[nodiscard]] int tracee_fork(struct tracee *t, int64_t *ret, uint64_t flags, uint64_t pidfd);
/* clone(flags, 0, 0, child_tid, 0, word) with one stop instead of three, where a `ret` follows the instruction at
 * syscall_ip and a SIGSEGV does no harm: in a guest. *ret is an error, or 0: the task is still in the call,
 * TRACEE_CLONE. It may be given registers and resumed, and has the call's result then; for anything else,
 * tracee_end_call() comes first. */
[[nodiscard]] int tracee_fork_open(struct tracee *t, int64_t *ret, uint64_t flags, uint64_t child_tid, uint64_t word);
[[nodiscard]] int tracee_end_call(struct tracee *t, int64_t *ret);
/* The same as tracee_fork() by clone3(2), whose struct of `size` bytes lies at `args` in the task. */
[[nodiscard]] int tracee_fork_as(struct tracee *t, int64_t *ret, uint64_t args, uint64_t size);

/* Brings the task to a stop where the kernel still decides about restarting an interrupted call, with its own mask and
 * registers `regs`, whose result may be a restart code: whatever becomes of the tracer, it goes on rightly from there.
 */
[[nodiscard]] int tracee_settle(struct tracee *t, const struct regs *regs, uint64_t deadline_ns);
/* tracee_settle(), then detached. Tasks stopped by job control stay stopped. */
[[nodiscard]] int tracee_leave(struct tracee *t, const struct regs *regs, uint64_t deadline_ns);

/* Lets the task go from TRACEE_SIGNAL, with that signal; or (0) from the end of a call, or for another tracer. */
[[nodiscard]] int tracee_detach(struct tracee *t, int sig);

/* Memory, any protection. All of n bytes or -EFAULT. Not for pages that this process itself must supply. */
[[nodiscard]] int tracee_read(struct tracee *t, uint64_t addr, void *p, size_t n);
[[nodiscard]] int tracee_write(struct tracee *t, uint64_t addr, const void *p, size_t n);
/* -EFAULT also for a page that a userfaultfd has yet to give, which the others wait for. Slower. */
[[nodiscard]] int tracee_read_present(struct tracee *t, uint64_t addr, void *p, size_t n);
/* As the first two, but -EFAULT also where the task itself may not read or write. */
[[nodiscard]] int tracee_read_allowed(struct tracee *t, uint64_t addr, void *p, size_t n);
[[nodiscard]] int tracee_write_allowed(struct tracee *t, uint64_t addr, const void *p, size_t n);

/* Finds a `syscall` instruction inside [start,end) of the task and stores it in syscall_ip. -ENOENT if none. */
[[nodiscard]] int tracee_find_syscall(struct tracee *t, uint64_t start, uint64_t end);

#endif
