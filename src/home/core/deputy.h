/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The original task: what it can be asked to do. */
#ifndef GODWIT_HOME_DEPUTY_H
#define GODWIT_HOME_DEPUTY_H

#include "end.h"
#include "shepherd.h"

enum deputy_state {
	DEPUTY_NONE, /* not a deputy (yet, or any more) */
	DEPUTY_IDLE, /* sleeps in pause(), or at its mailbox */
	DEPUTY_PARKED, /* held at the end of a call, because the next may follow at once */
	DEPUTY_BUSY, /* in a call of the guest */
	DEPUTY_ASIDE, /* its call has been interrupted for us, and is made again: call_step_aside() */
	DEPUTY_STOPPED, /* stopped by job control: signal/jobctl.c */
	DEPUTY_HELD, /* held at a signal that has to be delivered at home */
	DEPUTY_FINISHES, /* home again: it makes the rest of a call, and then goes on with image->regs; partial_io.c */
	DEPUTY_LATE, /* its move is given up, and it has yet to come to the stop that was asked for; move/freeze.c */
	DEPUTY_STATE__MAX
};

/* The guest's last call, from the deputy's side: calls.c */
enum call_phase {
	CALL_NONE, /* it is answered, or was not looked at yet */
	CALL_WAITS, /* not begun: for SIGCONT, or until FREEZE is on its way */
	CALL_ASKS, /* not begun: for the host's answer, task/procfs.c */
	CALL_ASKS_MAPS, /* the same: memory/unmapped.c */
	CALL_POSTED, /* the deputy has it in its mailbox, and is about to make it or in it: mailbox.c */
	CALL_MADE, /* it was injected, and the deputy is in it */
	CALL_DONE, /* the kernel has answered it with `result`, which may be a restart code */
	CALL_PHASE__MAX
};

/* What has interrupted a call since it was entered. Any may come together; each means that it is made again. */
enum call_event {
	CALL_MET_IGNORED = 1, /* a signal that nobody wants */
	CALL_MET_ASIDE = 2, /* we need the deputy: DEPUTY_ASIDE is to follow */
	CALL_MET_HANDLER = 4, /* a signal has a handler now: ignored_changed() */
};

/* A signal that has to be delivered at home: signal/signals.c */
enum signal_phase {
	SIGNAL_NONE,
	SIGNAL_HELD, /* the deputy stands before it; only the kernel can begin its handler, if it has one */
	SIGNAL_FRAMED, /* the same, but its handler can begin by a frame of ours */
	SIGNAL_QUEUED, /* it waits in the process's own queue, blocked */
	SIGNAL_PHASE__MAX
};

/* What the deputy does around a posted call for a loan of signals: loan/signals.c */
struct loan_steps {
	bool resets; /* first, it takes `mask` */
	bool lends; /* last, it reads its alarm and blocks `signals` */
	uint64_t mask, signals;
};

/* One thread of the process. */
struct deputy {
	struct shepherd *s;
	struct tracee t;
	struct image_thread *image; /* at the last departure; owned */
	bool image_taken; /* image->regs are those of this departure */
	uint64_t image_mask; /* its signal mask at the checkpoint, or when it went to disk */
	enum deputy_state state;
	struct regs idle_regs;
	struct loop_watch *signal_timer; /* while signals wait unseen: in DEPUTY_PARKED, or for a young process */
	struct mailbox_place *place; /* NULL: it has no slot in the mailbox */
	struct prompt_saved prompt; /* while it is driven step by step */

	struct { /* the call that it is in */
		struct wire_call m; /* segments point into `segments` */
		uint64_t args[6]; /* as the deputy has them */
		uint64_t placed[6]; /* as sysc_place() made them, all buffers behind `base` */
		uint64_t base; /* of what `local` is an image of: the scratch memory, or its room in the mailbox */
		unsigned nr; /* that the deputy makes: m.nr, or a piece of what is left of it; partial_io.c */
		uint64_t whole[6]; /* args, of all of it */
		uint64_t had; /* bytes that were done before it came */
		uint64_t sum, piece; /* if it is made in pieces: bytes done by now; of this piece */
		uint64_t begun_ns;
		uint64_t question; /* UNMAPPED_ASK for its sake; 0: none */
		enum call_phase phase;
		/* How it is made; settled before it is entered: */
		bool by_mail; /* it is posted, not injected; the deputy need not stand before or after it */
		bool in_place; /* its buffers are at the guest's own addresses */
		bool resumed; /* is restart_syscall() in truth */
		bool cut; /* a signal came while it was on its way here: it does not wait for anything */
		bool precedes; /* a signal has kept it from being made: those that wait now come after it */
		bool undisturbed; /* a signal that nobody wants has ended it, and shall not do so again */
		uint64_t blocks; /* in CALL_POSTED: signals that nobody wants, blocked for its time */
		struct loan_steps loan; /* in CALL_POSTED, and until the result is taken */
		unsigned met; /* in CALL_POSTED and CALL_MADE: bits of enum call_event */
		bool has_run; /* it has left the kernel at least once, and may have written into its buffers */
		bool appends; /* it is a write whose result undo.c waits for */
		/* In CALL_DONE: */
		bool not_entered; /* a signal was first, the last time that it was to be made */
		int64_t result;
	} call;
	struct { /* what a move has cut short: it returns when all is done; partial_io.c */
		uint64_t bytes; /* that are done; 0: there is none */
		unsigned nr;
		uint64_t args[6];
	} part;
	struct buf segments, answer;
	uint64_t scratch, scratch_size;
	uint8_t *local; /* image of the scratch memory */
	size_t local_size, image_size; /* room; what sysc_place() filled */
	struct { /* a call with a relative time that only we know how to continue: restart.c */
		unsigned nr;
		uint64_t end_ns; /* 0: none */
	} timed;
	struct { /* what the kernel's restart block of the deputy holds: the call and its pointers */
		bool live;
		unsigned nr;
		uint64_t args[6];
		bool in_scratch;
	} restart;

	int nice_told; /* to the present host; -1: nothing */
	bool stood; /* the process was stopped, and this thread has not taken yet what signals have waited:
		       signal/jobctl.c */
	bool filtered; /* A seccomp filter may kill it for a call that it has not made itself: move/pause.c. */
	bool unborn; /* not on the host yet: all signals are blocked */
	uint64_t signals_given; /* handed over to its thread on the present host */
	uint64_t signals_answered; /* of those, which it had at its last call or fault */
	uint64_t signals_ignored; /* that came although nobody wants them: untraced, it would not have been woken */
	uint64_t ignored_stop; /* t.stops of a stop whose signal came while it was ignored */
	int no_stack; /* the signal whose handler found no stack: a SIGSEGV at home; 0: none */
	enum signal_phase signal;
	siginfo_t held; /* unless that is SIGNAL_NONE */
	struct deputy_signals *signals; /* NULL for a young process, as `view` is */
	struct deputy_view *view; /* task/procfs.c */
};

static inline struct tracee *main_tracee(struct shepherd *s)
{
	return &s->threads[0]->t;
}

/* For a step that it begins now. A move can be refused instead, but for all else the process would be lost: so a deputy
 * that starves, or whose control group is frozen, is waited for as a network is. */
uint64_t deputy_deadline(const struct deputy *d);
/* After STARTED: all become idle, and memory is dropped, unless the guest has yet to get it. */
int deputy_make(struct shepherd *s, struct err *e) _must_check_;
/* This one stands, with all its signals blocked: drops every page that only the process has, but what a call is using
 * and what the guest has yet to get. It begins at the address *at. 1: the time is up, and *at is where to go on. */
int deputy_drop_memory(struct deputy *d, uint64_t *at, uint64_t until_ns) _must_check_;
/* Drops it all at once, and makes it unreadable. The conditions of absent_prepare() apply. */
int deputy_empty(struct deputy *d) _must_check_;
/* A deputy that is in no call stands, with all its signals blocked, for calls of ours; and goes back to what it did.
 * NULL: it failed, or there is none at the moment (*ret_error: 0); as soon as there is, deputy_is_free() is called. */
struct deputy *deputy_borrow(struct shepherd *s, int *ret_error);
/* It is in a call: if nobody can tell, that is interrupted for a moment, in which deputy_borrow() finds it. 1: soon; 0:
 * it has to be waited for. */
int deputy_ask_aside(struct deputy *d) _must_check_;
int deputy_is_free(struct shepherd *s) _must_check_; /* what had to wait for a deputy is done */
int deputy_give_back(struct deputy *d) _must_check_;
struct regs deputy_asleep(const struct deputy *d); /* registers that lead into pause() */
bool deputy_sleeps(const struct regs *regs); /* they are such ones, and not those of a program */
int deputy_idle(struct deputy *d) _must_check_; /* from any stop */
int deputy_pause(struct deputy *d) _must_check_; /* the same of one that may run: neither stopped nor held */
/* From idle to a stop; a signal that came has been handed over, or is held. */
int deputy_stop(struct deputy *d) _must_check_;
int deputy_take_stop(struct deputy *d) _must_check_; /* the same from any stop that was not looked at */
int deputy_idle_all(struct shepherd *s) _must_check_; /* those that stand, and have no call to finish */
void deputy_look(struct deputy *d); /* acts on the stop that t shows */
void deputy_read_mail(struct shepherd *s); /* answers a posted call that has been made, if there is one */
/* For whoever waits for a host and lets nobody else do anything: gives the process a signal that is there and ends it,
 * whatever becomes of it on the host. False: there is none. True: it has ended, or else cannot go on any more. */
bool deputy_obeys_end(struct shepherd *s);
/* Ends the call under way by interrupting it; *ret is its result or its restart code. */
int deputy_settle(struct deputy *d, int64_t *ret, struct err *e) _must_check_;

#endif
