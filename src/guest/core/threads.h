/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The threads of the guest, and the state of each. */
#ifndef GODWIT_GUEST_THREADS_H
#define GODWIT_GUEST_THREADS_H

#include "agent.h"

#include "image/access.h"

/* The phase says what a thread is doing besides its calls. task/clone.c shows the transitions. */
enum thread_phase {
	THREAD_NORMAL, /* The thread runs, or is stopped briefly. */
	THREAD_CLONE_QUEUED, /* Home has created the task `child`, and the thread waits for its turn to do the same. */
	THREAD_CLONING, /* The thread is about to create the thread `child`, which home already has. */
	THREAD_IN_VFORK, /* The thread stays stopped while its child of vfork() uses the guest's memory. */
	THREAD_REMOTE_ACCESS, /* The thread stays stopped while home executes its instruction: mmap/shared_objects.c. */
	THREAD_STACKLESS, /* A handler could not start. The thread stays stopped, and home decides. */
	THREAD_EXITING, /* The deputy's thread has exited, and this thread is about to. */
	THREAD_PHASE__MAX
};

/* This phase belongs to the last call that the filter has reported for a thread. dispatch.c shows the transitions. */
enum call_phase {
	CALL_NONE, /* The call is answered. */
	CALL_AT_HOME, /* The deputy has the call. */
	CALL_DEFERRED, /* The call is held until it may map a file or create a process: task/fork_lock.c. */
	CALL_NEEDS_CONTENT, /* The call is held until more of a file has arrived: loan/file.c. */
	CALL_NEEDS_TURN, /* The call is held behind another thread that reads by the same file position. */
	CALL_AWAITS, /* The call is held until a channel or a quiet descriptor has an event: loan/held.c. */
	CALL_WAITS_HERE, /* The host's kernel waits, or has waited, for an absolute time: time/futex_timeout.c. */
	CALL_PHASE__MAX
};

/* This phase is independent of the signals in the thread's queue. signal/signals.c shows the transitions. */
enum signal_phase {
	SIGNAL_NONE,
	SIGNAL_FAULT_ASKED, /* An instruction has faulted, and the thread stays stopped there until home decides. */
	SIGNAL_FAULT_HANDLED, /* The handler for that fault is being started. */
	SIGNAL_RETURNS, /* Home has applied the mask of rt_sigreturn(), and `returns` is restored next. */
	SIGNAL_PHASE__MAX
};

/* A call that a move has interrupted is restarted in one of these places. */
enum reissue_place {
	REISSUE_NONE,
	REISSUE_AT_HOME,
	REISSUE_HERE, /* The host's kernel restarts the call, and the agent is not told when. */
};

/* task/suspend.c takes threads out of their calls while the machine suspends. */
enum hold_state {
	HOLD_NONE,
	HOLD_OUT, /* The thread is out of a call that is still unanswered. */
	HOLD_OUT_ASKED, /* In addition, the thread had been asked to stop after that call. */
};

/* The statistics count a call by the source of its result. */
enum answer_source {
	ANSWER_OF_AGENT, /* The result comes from a loan, the cache, a clock, or home's REPLY. */
	ANSWER_OF_DIRECT_FILE,
	ANSWER_OF_KERNEL, /* The host's kernel makes the call, and has the result. */
};

/* All fields except `phase` describe the last call that went home. */
struct agent_call {
	enum call_phase phase;
	uint64_t id; /* The seccomp notification has this id. */
	uint64_t seq;
	uint64_t since_ns, since_boot_ns;
	unsigned nr;
	uint64_t args[6];
	enum sysc_meaning is;
	bool met_lease; /* A file was returned meanwhile, perhaps because this call broke home's lease on it. */
	bool replaces; /* The mmap() replaces what is mapped at its address. */
	uint32_t file; /* Home numbers the file of an mmap(). This is 0 until MAPPED arrives. */
};

/* The handler of a queued signal starts as soon as the thread is stopped. */
struct guest_signal {
	struct guest_signal *next;
	struct sigframe_signal signal;
};

/* signal/cpu_faults.c records a faulting instruction here. */
struct guest_trap {
	siginfo_t info;
	struct sigframe_trap values; /* As in the kernel, every signal frame shows the values of the last fault here. */
};

/* The host's kernel makes this wait with a deadline that the agent supplies: see time/futex_realtime.c. */
struct guest_until {
	bool active;
	struct regs regs; /* The guest made the call with these registers. */
	clockid_t clock; /* The guest asked for this clock. */
	int64_t at; /* The deadline is by the guest's clock. */
	int64_t ahead; /* When the wait started, the guest's clock was this far ahead of the clock that times it. */
	unsigned point; /* The deadline has this index in the clock page. */
};

enum wait_stage {
	WAIT_IS_HERE,
	WAIT_PROBES, /* Home makes the call without blocking, and the agent continues the wait afterwards. */
	WAIT_LEAVES, /* Home makes the rest of the wait. */
};

/* This is a thread's last read, write or wait that may have been held: see loan/held.c and loan/waits.c. */
struct guest_wait {
	uint64_t id; /* The seccomp notification has this id. */
	enum wait_stage stage;
	bool held, probed; /* The call has been held, or probed, at least once. */
	int64_t code; /* A signal ends the call with this code. With 0, the call has not really waited, and restarts. */
	uint64_t since_ns, timeout_ns;
	int64_t since_home; /* The start is by the guest's monotonic clock, or negative if it is unknown. */
	uint64_t asked_ns; /* The call started to wait for an answer from home at this time, or 0. */
	uint64_t tick; /* The watches had this tick when the call started. */
	struct seccomp_notif whole; /* WAIT_PROBES keeps the original call here. */
};

/* signal/mask.c tracks a thread's signal mask. */
struct guest_mask {
	/* MASK_ASKED and MASK_SET take effect when home has answered. */
	enum { MASK_UNKNOWN, MASK_ASKED, MASK_SET, MASK_KNOWN } state;
	uint64_t set;
	uint64_t keeps, adds; /* The thread's last rt_sigprocmask() keeps and adds these bits. */
};

/* A thread is about to create this process: see task/fork.c. */
struct guest_fork {
	bool active;
	uint64_t flags, stack, parent_tid, child_tid, tls, pidfd_at; /* These are the arguments of clone(2). */
	unsigned signal; /* Home sends this signal when the child exits. */
	int slot; /* The child's agent gets this slot of the family. It is released if there will be no agent. */
	uint64_t actions; /* actions_mark() returned this when the call went home. */
	pid_t pid;
	int pidfd; /* Home reports this descriptor number. */
	bool young; /* The child starts without an agent of its own: see young.h. */
	bool gone; /* The young child has ended at home before it was created here. */
	uint64_t mask; /* A young child starts with these signals blocked. */
	uint64_t mig, link_id;
	uint8_t psk[64];
	size_t psk_len;
};

struct guest_thread {
	struct agent *a;
	struct guest_process *proc; /* This is the agent's guest, or a young child. */
	struct tracee t;
	struct image_thread *image; /* The thread owns this. Its tid is valid at home and in the guest's namespace. */
	struct agent_call call;
	struct seccomp_notif held; /* A held call is kept here. */
	uint64_t held_done; /* The guest already has this many bytes of the held call. */
	bool was_awaiting; /* The call that is being dispatched comes out of CALL_AWAITS. */
	struct guest_wait wait;
	struct {
		uint64_t id; /* The notification of the thread's last call has this id. */
		uint64_t renewed; /* If task/suspend.c has restarted that call, this is the new id, and otherwise 0. */
		bool at_risk; /* The kernel may lose the answer, and the call must not be made twice. */
		bool kept; /* `ret` is kept until the thread has stopped after the call. */
		int64_t ret;
	} answer;
	int nice; /* Home reports this nice value. */
	struct sigframe_action action; /* The thread's rt_sigaction(2) installs this action, if `sets` is true. */
	bool sets;
	uint64_t action_change; /* The action had this change number when the call went home. */
	struct { /* time/futex_restart.c records the last relative wait that a stop has interrupted. */
		uint64_t ip; /* The call returns to this address. It is 0 if there is no such wait. */
		bool stands; /* The thread is still in that stop. */
	} futex;
	uint64_t slept_at; /* The thread's last sleep on this host returns to this address, or 0: time/sleeps.c. */
	/* At the thread's last query, a call was at home that may replace the descriptor: see cache/answers.c. */
	bool fd_may_change;
	/* The alternate stack is STACK_TOLD when a handler starts, and STACK_SET after a later sigaltstack(2). */
	enum { STACK_UNKNOWN, STACK_TOLD, STACK_SET } stack_is;
	struct sigframe_stack stack; /* The alternate stack is valid in STACK_TOLD. */
	uint64_t makes_tid_address; /* The thread that is being created gets this set_tid_address(2). */
	enum thread_phase phase;
	enum hold_state hold;
	bool paced; /* Only throttle_holds() keeps the thread stopped. */
	bool stop_due; /* agent_note_stop() sets this. */
	pid_t child; /* The phase says which task this is. */
	struct image_cpu cpu_seen; /* image->used already includes this much of the thread's CPU time here. */
	struct guest_fork fork;
	int lifeline; /* This pipe closes when the agent of a child that shares the guest's memory ends. */
	struct loop_watch *lifeline_watch;
	struct guest_until until;
	struct { /* futex_realtime_pays() tracks the thread's waits by CLOCK_MONOTONIC. */
		uint64_t last_ns; /* The last wait started then. */
		unsigned exact; /* After a wait has timed out, this many more are to end on time. */
	} brief;
	struct guest_signal *signals; /* The thread owns this queue, which is in the order of arrival. */
	uint64_t signals_seen;
	struct sigframe_context *returns; /* rt_sigreturn() restores this context. It is owned, and otherwise null. */
	enum signal_phase signal;
	struct guest_trap trap;
	struct access access; /* This is the thread's last access to a shared object. */
	uint64_t access_ns; /* Home was last asked for an access then. */
	unsigned swaps_lost; /* This many compare-and-swap accesses have failed in a row. */
	uint64_t fault_page; /* The thread last waited for this page of a file. */
	struct spin spin;
	struct guest_mask mask;
	uint64_t effects; /* The epoch had this many effects when the thread last sent a request home. */
	int64_t settled; /* The call that the freeze interrupted has this restart code. It is 0 without such a call. */
	struct { /* The thread restarts this call because a move interrupted it. */
		enum reissue_place place;
		uint64_t args[3];
		int64_t code;
		unsigned nr;
		uint64_t ip;
	} reissue;
};

/* Returns true if the thread is stopped, and must neither resume nor start a handler until its phase ends. */
static inline bool thread_is_held(const struct guest_thread *g)
{
	return g->phase == THREAD_IN_VFORK || g->phase == THREAD_REMOTE_ACCESS;
}

/* Returns true if the thread has to stop, so that a handler can start or return. */
static inline bool signals_wait(const struct guest_thread *g)
{
	return g->signals || g->signal == SIGNAL_RETURNS;
}

/* Returns true if a call in this phase is held for a loan, and is dispatched again once a->loans_due is set. */
static inline bool call_waits_for_loan(enum call_phase phase)
{
	return phase == CALL_NEEDS_CONTENT || phase == CALL_NEEDS_TURN || phase == CALL_AWAITS;
}

/* Returns true if the call is an mmap() of a file that is at home. Its first two arguments give the range. */
static inline bool call_is_pending_map(const struct agent_call *c)
{
	return c->phase == CALL_AT_HOME && c->is == SYSC_IS_MAP;
}

static inline struct tracee *process_tracee(const struct guest_process *proc)
{
	return &proc->threads[0]->t;
}

static inline struct tracee *main_tracee(struct agent *a)
{
	return process_tracee(&a->guest);
}

/* Adds a thread. `tid` is its id at home, and `pid` its id in the agent's namespace. Returns null if memory is short.
 */
struct guest_thread *thread_add(struct guest_process *proc, pid_t tid, pid_t pid);
/* Removes the thread from its process's list and frees it. */
void thread_remove(struct guest_thread *g);
/* These functions find a thread by its id in the agent's namespace, or by its id at home. They may return null. */
struct guest_thread *thread_find(struct agent *a, pid_t pid);
struct guest_thread *thread_of_tid(struct guest_process *proc, int64_t tid);
/* Frees a queue of signals. */
void signals_release(struct guest_signal **list);

/* Returns true if a call other than `seq` is at home that may affect the descriptor at least as much as `least`. */
bool threads_may_change(const struct agent *a, uint64_t seq, int fd, enum sysc_leaves least);
/* Returns the thread whose call `seq` is at home, if no later call has gone there, and otherwise null. */
const struct guest_thread *threads_last_caller(const struct agent *a, uint64_t seq);
/* Notes in each thread's call that a file is being returned on which home had a lease. */
void threads_note_lease(struct agent *a);

/* Notes that the thread's tracee has stopped or ended. agent_step() handles that once the handler has returned. */
void agent_note_stop(struct guest_thread *g);
/* Interrupts all running threads, except those that are exiting. */
void agent_interrupt_all(struct agent *a);

#endif
