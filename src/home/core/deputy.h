/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The state of one thread's task at home. deputy.c has the theory. */
#ifndef GODWIT_HOME_DEPUTY_H
#define GODWIT_HOME_DEPUTY_H

#include "fate.h"
#include "shepherd.h"

/* A deputy gets this long for a step during a move, or to take a fatal signal. */
#define DEPUTY_STEP_NS (5 * NSEC_PER_SEC)

enum deputy_state {
	DEPUTY_NONE, /* The task is not a deputy yet, or no longer. */
	DEPUTY_IDLE, /* The deputy sleeps in pause(), or at its mailbox. */
	DEPUTY_PARKED, /* The deputy is kept at the exit of a call, because the next may follow at once. */
	DEPUTY_BUSY, /* The deputy is in a call of the guest. */
	DEPUTY_ASIDE, /* The shepherd has interrupted the call, and will restart it: call_step_aside(). */
	DEPUTY_STOPPED, /* Job control has stopped the deputy: signal/jobctl.c. */
	DEPUTY_HELD, /* The deputy is held at a signal that has to be delivered at home. */
	/* The task is home, makes the rest of a call, and then continues with image->regs: call/partial_io.c. */
	DEPUTY_FINISHES,
	DEPUTY_LATE, /* The move was given up, and the task has yet to reach the requested stop: move/freeze.c. */
	DEPUTY_STATE__MAX
};

/* The phases of the guest's last call in the deputy: call/calls.c. */
enum call_phase {
	CALL_NONE, /* The call is answered, or has not been dispatched yet. */
	CALL_WAITS, /* The call has not started. It waits for SIGCONT, or until FREEZE is sent. */
	CALL_ASKS, /* The call has not started. It waits for the host's answer: call/procfs.c. */
	CALL_ASKS_MAPS, /* The call waits likewise, for the guest's mappings: memory/unmapped.c. */
	CALL_POSTED, /* The call is in the mailbox, and the deputy is in it or about to be: call/post.c. */
	CALL_MADE, /* The call was injected, and the deputy is in it. */
	CALL_DONE, /* The kernel has returned `result`, which may be a restart code. */
	CALL_PHASE__MAX
};

/* What has interrupted a call since it was entered. Events may combine, and each means that the call restarts. */
enum call_event {
	CALL_MET_IGNORED = 1, /* An ignored signal has arrived. */
	CALL_MET_ASIDE = 2, /* The shepherd needs the deputy, so DEPUTY_ASIDE follows. */
	CALL_MET_HANDLER = 4, /* A signal that was ignored has a handler now: ignored_changed(). */
};

/* The phases of a signal that has to be delivered at home: signal/signals.c. */
enum signal_phase {
	SIGNAL_NONE,
	SIGNAL_HELD, /* The deputy is in its delivery stop. Only the kernel can start a handler for it. */
	SIGNAL_FRAMED, /* The deputy is in its delivery stop, and the shepherd can write the handler's frame. */
	SIGNAL_QUEUED, /* The signal is pending and blocked in the process's own queue. */
	SIGNAL_PHASE__MAX
};

/* What the deputy does around a posted call for a loan of signals: loan/signals.c. */
struct loan_steps {
	bool resets; /* Before the call, the deputy sets `mask`. */
	bool lends; /* After the call, the deputy reads its alarm and blocks `signals`. */
	uint64_t mask, signals;
};

/* One thread of the process. */
struct deputy {
	struct shepherd *s;
	struct tracee t;
	struct image_thread *image; /* This is the thread as it last left home; owned. */
	bool image_taken; /* image->regs belong to the present departure. */
	uint64_t image_mask; /* This was the signal mask at the checkpoint, or when the process went to disk. */
	enum deputy_state state;
	struct regs idle_regs;
	/* This timer runs while signals wait unseen: in DEPUTY_PARKED, or for a young process. */
	struct loop_watch *signal_timer;
	struct mailbox_place *place; /* This is the deputy's slot in the mailbox, or nullptr. */
	struct prompt_saved prompt; /* The task's priority is saved here while the shepherd drives it step by step. */

	struct { /* This is the guest's present call. */
		struct wire_call m; /* Its segments point into `segments`. */
		uint64_t args[6]; /* These are the arguments that the deputy passes. */
		uint64_t placed[6]; /* These are the arguments from sysc_place(), with all buffers above `base`. */
		uint64_t base; /* `local` mirrors this address: the scratch memory, or the buffer in the mailbox. */
		/* The deputy makes this call. It is m.nr, or the call for a remaining piece: call/partial_io.c. */
		unsigned nr;
		uint64_t whole[6]; /* These are the arguments of the whole call. */
		uint64_t had; /* This many bytes were transferred before the CALL arrived. */
		/* A call in pieces has transferred `sum` bytes, and this piece is for `piece` more. */
		uint64_t sum, piece;
		uint64_t started_ns;
		uint64_t question; /* This is the id of the UNMAPPED_ASK that was sent for the call, or 0. */
		enum call_phase phase;
		/* These say how the call is made, and are set before it is entered. */
		/* The call is posted instead of injected, so the deputy need not stop before or after it. */
		bool by_mail;
		bool in_place; /* The buffers are at the guest's own addresses. */
		bool resumed; /* The deputy makes restart_syscall() instead. */
		bool cut; /* A signal has crossed the call on the link, so the call must not sleep. */
		/* A signal has kept the call from being made, so signals that are pending now come after it. */
		bool precedes;
		/* An ignored signal has interrupted the call, so such signals are blocked when it restarts. */
		bool undisturbed;
		uint64_t blocks; /* In CALL_POSTED, these ignored signals are blocked during the call. */
		struct loan_steps loan; /* This is valid in CALL_POSTED, and until the result is taken. */
		unsigned met; /* In CALL_POSTED and CALL_MADE, these are bits of enum call_event. */
		bool has_run; /* The call has left the kernel at least once, and may have written into its buffers. */
		bool appends; /* The call is a write whose result checkpoint/undo/undo.c waits for. */
		/* These are valid in CALL_DONE. */
		bool not_entered; /* A signal came first when the call was last about to be entered. */
		int64_t result;
	} call;
	struct { /* A move has cut this call short. It returns when all is done: call/partial_io.c. */
		uint64_t bytes; /* This many bytes are done; 0 means that there is no such call. */
		unsigned nr;
		uint64_t args[6];
	} part;
	struct buf segments, answer;
	uint64_t scratch, scratch_size;
	uint8_t *local; /* This is the shepherd's copy of the scratch memory. */
	size_t local_size, image_size; /* These are its capacity, and the part that sysc_place() has filled. */
	struct { /* Only the shepherd knows the deadline of this call with a relative timeout: call/restart.c. */
		unsigned nr;
		uint64_t end_ns; /* This is 0 without such a call. */
	} timed;
	struct { /* The deputy's restart block in the kernel holds this call and its pointers. */
		bool live;
		unsigned nr;
		uint64_t args[6];
		bool in_scratch;
	} restart;

	int nice_told; /* The present host was told this nice value; -1 means none. */
	/* The process was stopped, and this thread has yet to take the signals that have waited: signal/jobctl.c. */
	bool was_stopped;
	bool filtered; /* A seccomp filter may kill the task for a call that it has not made itself: move/pause.c. */
	bool awaits_guest; /* The thread does not exist on the host yet, so all its signals are blocked. */
	uint64_t signals_given; /* This many signals were handed over to the thread on the present host. */
	uint64_t signals_answered; /* The thread had seen this many of them at its last call or fault. */
	uint64_t signals_ignored; /* This many ignored signals have woken the task, only because it is traced. */
	uint64_t ignored_stop; /* This is t.stops of a stop whose signal arrived while it was ignored. */
	int no_stack; /* This signal's handler found no stack, which means SIGSEGV at home; 0 means none. */
	enum signal_phase signal;
	siginfo_t held; /* This is valid unless `signal` is SIGNAL_NONE. */
	struct deputy_signals *signals; /* This and `view` are nullptr for a young process. */
	struct deputy_view *view; /* See call/procfs.c. */
};

static inline struct tracee *main_tracee(struct shepherd *s)
{
	return &s->threads[0]->t;
}

/* Returns the deadline for a step that starts now. A move can be refused, but any other timeout would lose the process.
 * So outside moves, a deputy that starves or whose control group is frozen gets as much time as the network. */
uint64_t deputy_deadline(const struct deputy *d);
struct regs deputy_asleep(const struct deputy *d); /* Returns registers that lead into pause(). */
bool deputy_sleeps(const struct regs *regs); /* Returns true for such registers, as opposed to a program's. */
/* Reads the result of the call that a signal has interrupted, and enters CALL_DONE. */
[[nodiscard]] int call_note_result(struct deputy *d);
bool call_makes_thread(const struct wire_call *m); /* Returns true if this clone() makes a thread. */

static inline bool call_waits(const struct deputy *d)
{
	return d->call.phase == CALL_WAITS || d->call.phase == CALL_ASKS || d->call.phase == CALL_ASKS_MAPS;
}

/* Returns true while the deputy is in execve(), so that its memory may be another program's by now. */
bool exec_under_way(const struct shepherd *s);
struct deputy *threads_find(struct shepherd *s, pid_t tid);
bool threads_signal_held(const struct shepherd *s); /* Returns true if deputy_is_held() for any thread. */

static inline bool deputy_is_held(const struct deputy *d) /* This holds at a signal that only home can deliver. */
{
	return d->signal != SIGNAL_NONE || d->no_stack;
}

#endif
