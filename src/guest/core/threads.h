/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The threads of the guest. */
#ifndef GODWIT_GUEST_THREADS_H
#define GODWIT_GUEST_THREADS_H

#include "agent.h"
#include "guest/task/fork.h"

#include "image/access.h"

/* What a thread is at, besides its calls: threads.c */
enum thread_phase {
	THREAD_GOES, /* nothing: it runs, or stands for a moment */
	THREAD_DUE, /* home has made the thread or process `child`; it waits for its turn to do so here */
	THREAD_MAKES, /* it is about to make the thread `child`, which home has already */
	THREAD_LENDS, /* its own child has our memory, in vfork(): it stands until then */
	THREAD_ACCESSES, /* home makes one of its instructions, and it stands until then: memory/shared_objects.c */
	THREAD_STACKLESS, /* a handler could not begin: it stands, and home decides */
	THREAD_LEAVES, /* home's thread has ended, and this one is about to */
	THREAD_PHASE__MAX
};

/* What becomes of the thread's last call that the filter has asked about: forward.c */
enum call_phase {
	CALL_NONE, /* it is answered */
	CALL_AT_HOME, /* the deputy has it */
	CALL_PUT_OFF, /* it is held until it may map a file or make a process: task/fork_lock.c */
	CALL_NEEDS_CONTENT, /* it is held until more of a file has come: loan/file.c */
	CALL_NEEDS_TURN, /* it is held behind another thread that reads by the same position */
	CALL_AWAITS, /* it is held until a channel or a quiet descriptor has news: loan/held.c */
	CALL_WAITS_HERE, /* this host's kernel waits until a point in time, or has done so: time/futex_timeout.c */
	CALL_PHASE__MAX
};

/* Beside the signals that wait in the thread's list: signal/signals.c */
enum signal_phase {
	SIGNAL_NONE,
	SIGNAL_FAULT_ASKED, /* an instruction has failed, and the thread stands there until home says what follows */
	SIGNAL_FAULT_HANDLED, /* the handler for that is just being begun */
	SIGNAL_RETURNS, /* home has taken the mask of rt_sigreturn(), and `returns` is next */
	SIGNAL_PHASE__MAX
};

/* Who makes a call again that a move has interrupted. */
enum reissue_place {
	REISSUE_NONE,
	REISSUE_AT_HOME,
	REISSUE_HERE, /* this host's kernel: nobody tells us when it has done so */
};

/* task/suspend.c */
enum hold_state {
	HOLD_NONE,
	HOLD_OUT, /* of a call that is not answered yet */
	HOLD_OUT_ASKED, /* and it was to stop behind that */
};

struct agent_call {
	enum call_phase phase; /* the rest is of the last one that was at home */
	uint64_t id; /* of the notification */
	uint64_t seq;
	uint64_t since_ns, since_boot_ns;
	unsigned nr;
	uint64_t args[6];
	enum sysc_meaning is;
	bool met_lease; /* a file went back meanwhile, perhaps because this call has met home's lease on it */
	bool replaces; /* mmap: what lies there goes */
	uint32_t file; /* mmap: home's number for it; 0: not told yet */
};

/* A signal whose handler is to begin as soon as the thread stands. */
struct guest_signal {
	struct guest_signal *next;
	struct sigframe_signal signal;
};

/* An instruction of a thread has failed; signal/cpu_faults.c. */
struct guest_trap {
	siginfo_t info;
	struct sigframe_trap values; /* of the last one here: as in the kernel, frames of all signals have them */
};

/* A wait that the kernel here makes with a point in time of ours; time/futex_realtime.c. */
struct guest_until {
	bool active;
	struct regs regs; /* as the guest made the call */
	clockid_t clock; /* the guest's */
	int64_t at; /* by that clock */
	int64_t ahead; /* of that clock against the one that it is made by, when it began */
	unsigned point; /* in the page of the clocks */
};

enum wait_stage {
	WAIT_IS_HERE,
	WAIT_PROBES, /* home makes it without waiting, and we go on with it afterwards */
	WAIT_LEAVES, /* home makes what is left of it */
};

/* Its last read, write or wait that may have been held: loan/held.c, loan/waits.c */
struct guest_wait {
	uint64_t id; /* of the notification */
	enum wait_stage stage;
	bool held, probed; /* it has been */
	int64_t code; /* what a signal makes of it; 0: it has not really waited, and is made again */
	uint64_t since_ns, timeout_ns;
	int64_t since_home; /* by the guest's monotonic clock; negative: not known */
	uint64_t asked_ns; /* since when it waits for an answer of home; 0: it does not */
	uint64_t tick; /* of the watches, when it began */
	struct seccomp_notif whole; /* in WAIT_PROBES */
};

/* signal/mask.c */
struct guest_mask {
	enum { MASK_UNKNOWN, MASK_ASKED, MASK_SET, MASK_KNOWN } state; /* the middle two: when home has answered */
	uint64_t set;
	uint64_t keeps, adds; /* bits, by its last rt_sigprocmask() */
};

/* One thread of the guest. */
struct guest_thread {
	struct agent *a;
	struct tracee t;
	struct image_thread *image; /* tid: at home, and in the guest's pid namespace; owned by the agent's list */
	struct agent_call call;
	struct seccomp_notif held; /* the call that is held */
	uint64_t held_done; /* bytes of it that the guest has */
	struct guest_wait wait;
	struct {
		uint64_t id; /* of the notification of its last call */
		uint64_t renewed; /* of the one by which it has made that call again: task/suspend.c; 0: none */
		bool at_risk; /* the kernel may lose its answer, and it must not be made twice */
		bool kept; /* the answer, until the thread has stopped behind the call */
		int64_t ret;
	} answer;
	int nice; /* as home says */
	struct sigframe_action action; /* that its rt_sigaction(2) sets, if it does: signal/actions.c */
	bool sets;
	uint64_t action_change; /* the last of that action when the call went home */
	struct { /* its last relative wait that a stop has interrupted: time/futex_restart.c */
		uint64_t ip; /* behind the call; 0: none */
		bool stands; /* it is in that stop */
	} futex;
	uint64_t slept_at; /* behind the call of its last sleep on this host: time/sleeps.c; 0: none */
	bool fd_may_change; /* cache/answers.c: at its last question, a call was at home that may replace the descriptor
			     */
	enum { STACK_UNKNOWN, STACK_TOLD, STACK_SET } stack_is; /* as its last handler began; by sigaltstack(2) since */
	struct sigframe_stack stack; /* the alternate one, while STACK_TOLD */
	uint64_t makes_tid_address; /* set_tid_address(2) of the thread that it makes */
	enum thread_phase phase;
	enum hold_state hold;
	bool paced; /* it stands for precopy_holds() alone */
	bool stop_due; /* agent_note_stop() */
	pid_t child; /* as the phase has it */
	struct image_cpu cpu_seen; /* of its CPU time here, what image->used has already */
	struct guest_fork fork; /* the process that it is about to make */
	int lifeline; /* of the agent of a child that has our memory */
	struct loop_watch *lifeline_watch;
	struct guest_until until;
	struct { /* its waits by CLOCK_MONOTONIC: futex_realtime_pays() */
		uint64_t last_ns; /* when the last one began */
		unsigned exact; /* so many more are to end on time, as one has timed out */
	} brief;
	struct guest_signal *signals; /* in the order in which they came; owned */
	uint64_t signals_seen;
	struct sigframe_context *returns; /* what rt_sigreturn() brings back; owned. NULL: does not return */
	enum signal_phase signal;
	struct guest_trap trap;
	struct access access; /* its last to a shared object */
	uint64_t access_ns; /* when home was last asked for one */
	unsigned swaps_lost; /* of those, in a row */
	uint64_t fault_page; /* of a file, for which it has waited last */
	struct spin spin;
	struct guest_mask mask;
	uint64_t effects; /* of the epoch, when it last asked home something */
	int64_t settled; /* restart code of the call that the freeze cut off; 0 = none */
	struct { /* the call that it makes again because a move interrupted it */
		enum reissue_place place;
		uint64_t args[3];
		int64_t code;
		unsigned nr;
		uint64_t ip;
	} reissue;
};

/* It stands, and neither goes on nor begins a handler until its phase is over. */
static inline bool thread_is_held(const struct guest_thread *g)
{
	return g->phase == THREAD_LENDS || g->phase == THREAD_ACCESSES;
}

static inline struct tracee *main_tracee(struct agent *a)
{
	return &a->threads[0]->t;
}

struct guest_thread *thread_add(struct agent *a, pid_t tid, pid_t pid); /* pid: as we see it. NULL: out of memory */
struct guest_thread *thread_find(struct agent *a, pid_t pid);
struct guest_thread *thread_of_tid(struct agent *a, int64_t tid); /* as home knows it */
/* Is a call other than `seq` at home that may do so much to the descriptor, or more? */
bool threads_may_change(const struct agent *a, uint64_t seq, int fd, enum sysc_leaves least);
/* The thread whose call `seq` is at home, and the last one that has gone there; or NULL. */
const struct guest_thread *threads_last_caller(const struct agent *a, uint64_t seq);
void thread_remove(struct guest_thread *g); /* frees it */
/* The calls that make or end a thread. 1: was one of them. */
int thread_call(struct guest_thread *g, const struct seccomp_notif *req) _must_check_;
/* Lets those that wait for their turn make their thread or process, as far as it has come. */
int threads_next_birth(struct agent *a) _must_check_;
/* Home has made the thread, or ended it: now the guest does the same. */
int thread_made(struct guest_thread *g, int64_t tid) _must_check_;
int thread_ended_at_home(struct guest_thread *g) _must_check_;
/* The guest's thread has made another, and stands. */
int thread_born(struct guest_thread *g) _must_check_;
/* It stands without having made the thread that it was to make: home's is not needed. */
int thread_not_made(struct guest_thread *g) _must_check_;
/* A request to init of the guest's pid namespace, which sends it back with the result. */
struct next_id {
	uint64_t asked_ns; /* tells it from an earlier one whose agent has given up */
	pid_t tid;
	int result;
};

/* The next task of the guest's pid namespace will have this id. */
int thread_next_id(struct agent *a, pid_t tid) _must_check_;
/* Builds the other threads of an image out of the main one. */
int threads_build(struct agent *a, struct err *e) _must_check_;

#endif
