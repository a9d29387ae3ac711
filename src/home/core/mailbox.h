/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls that a deputy makes without a stop. */
#ifndef GODWIT_HOME_MAILBOX_H
#define GODWIT_HOME_MAILBOX_H

#include <sys/time.h>

#include "deputy.h"

#define MAILBOX_SIGNAL SIGURG /* a deputy has made what was posted */
/* Where it lies in the deputy: behind the threads' scratch memory. */
#define MAILBOX_AT 0x201000000000ULL
#define MAILBOX_ROOM ((size_t)32 << 10) /* for the buffers of one call */

struct mailbox *mailbox_new(void); /* NULL: out of memory */
/* No deputy has it any more, or may use it: a coming home has failed, or this is the shepherd of a child. */
void mailbox_forget(struct shepherd *s);
void mailbox_release(struct deputy *d); /* the thread has ended */
uint64_t mailbox_size(const struct shepherd *s); /* at MAILBOX_AT; 0: there is none */

/* May the call that has come be posted? Once for each. */
bool mailbox_suits(struct deputy *d);
/* Does the deputy wait at its mailbox, with no stop or signal that concerns the call? Then it need not be stopped. */
bool mailbox_attended(const struct deputy *d);
/* The deputy stands, and gets what it needs for a call that suits. 1; 0: it cannot have it. */
int mailbox_prepare(struct deputy *d) _must_check_;
/* Where the buffers of a posted call can lie, MAILBOX_ROOM bytes: for us, and in *ret_at for the deputy. */
uint8_t *mailbox_room(const struct deputy *d, uint64_t *ret_at);
/* The deputy is attended or prepared: it makes d->call, after it has closed what its guest has closed. */
int mailbox_post(struct deputy *d) _must_check_;
/* The deputy stands, and has no call: it is to sleep at its mailbox. 1; 0: it has no place there. */
int mailbox_send_there(struct deputy *d) _must_check_;
void mailbox_goes_on(struct deputy *d); /* it is resumed as it was stopped, so perhaps there */
uint64_t mailbox_blocks(const struct deputy *d); /* signals that only its posted call keeps blocked just now */
/* A deputy that has made its call, with d->call.result. It runs on, and is idle. NULL: none has. */
struct deputy *mailbox_take(struct shepherd *s);
unsigned mailbox_answered(const struct deputy *d); /* of the questions behind that call, up to the first that failed */
/* If that call lends signals: the mask without them, and ITIMER_REAL. */
uint64_t mailbox_own_mask(const struct deputy *d);
struct itimerval mailbox_alarm(const struct deputy *d);

/* It has stopped while its call was posted. True: for a signal that changes nothing, and it goes on. */
bool mailbox_ignores(struct deputy *d);

enum mailbox_stop {
	MAILBOX_BEFORE, /* the call was not begun; the deputy is idle */
	MAILBOX_WITHIN, /* the deputy stands as in a call that was injected and has a restart code */
	MAILBOX_BEHIND, /* the call has d->call.result; the deputy is idle */
};
/* The deputy has stopped while its call was posted, and will not go on at its mailbox. The above, or -errno. */
int mailbox_withdraw(struct deputy *d) _must_check_;

#endif
