/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The shared memory through which a deputy makes calls without a stop. */
#ifndef GODWIT_HOME_MAILBOX_H
#define GODWIT_HOME_MAILBOX_H

#include <sys/time.h>

#include "deputy.h"

#define MAILBOX_SIGNAL SIGURG /* A deputy sends this when it has made the posted calls. */
/* The mailbox has this address in the deputy, above the threads' scratch memory. */
#define MAILBOX_AT 0x201000000000ULL
#define MAILBOX_BUFFER_BYTES ((size_t)32 << 10) /* The buffers of one posted call may take this much. */

struct mailbox *mailbox_new(void); /* Returns nullptr if memory is short. */
/* Drops the mailbox, which no deputy has or may use any more. A return has failed, or this is the shepherd of a
 * child. */
void mailbox_forget(struct shepherd *s);
void mailbox_release(struct deputy *d); /* Frees the slot of a thread that has ended. */
uint64_t mailbox_size(const struct shepherd *s); /* Returns the size of the mapping at MAILBOX_AT, or 0 without one. */

/* Returns true if the deputy waits at its mailbox, and no stop or signal concerns the call. It then need not be
 * stopped. */
bool mailbox_attended(const struct deputy *d);
/* Gives the stopped deputy a slot for a suitable call. Returns 1, or 0 if it cannot have one. */
[[nodiscard]] int mailbox_prepare(struct deputy *d);
/* Returns the MAILBOX_BUFFER_BYTES for the buffers of a posted call. *ret_at is their address in the deputy. */
uint8_t *mailbox_buffer(const struct deputy *d, uint64_t *ret_at);
/* Lets a stopped deputy without a call sleep at its mailbox. Returns 1, or 0 if it has no usable slot. */
[[nodiscard]] int mailbox_send_there(struct deputy *d);
/* Records that the deputy resumes where it stopped, which may be at its mailbox. */
void mailbox_goes_on(struct deputy *d);
/* Returns the signals that only the posted call keeps blocked just now. */
uint64_t mailbox_blocks(const struct deputy *d);
/* Returns how many queries after the call were answered before the first failure. */
unsigned mailbox_answered(const struct deputy *d);
/* After a call that lends signals, these return the mask without those signals, and ITIMER_REAL. */
uint64_t mailbox_own_mask(const struct deputy *d);
struct itimerval mailbox_alarm(const struct deputy *d);

#endif
