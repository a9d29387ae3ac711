/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls that return how much is done, and not all was, because of a move. */
#ifndef GODWIT_HOME_PARTIAL_IO_H
#define GODWIT_HOME_PARTIAL_IO_H

#include "shepherd.h"

void partial_freeze(
    struct deputy *d); /* the process stands, and leaves home: notes it, if the thread is in such a call */
void partial_for_host(struct deputy *d); /* the thread's image is to make the call again */
void partial_for_home(const struct deputy *d, struct regs *regs); /* or has its result so far */
void partial_forget(struct deputy *d); /* a CALL has come that is another one */
/* The deputy is in a call that was interrupted for a move, with *ret: it becomes what the guest is told. */
void partial_cut(struct deputy *d, int64_t *ret);
/* The deputy's read() waits for a least count, and would return what it has so far if it were interrupted. */
bool partial_gathers(const struct deputy *d);
/* A call is laid out, and may be the one that goes on. 0: nothing is left to do. */
int partial_take_up(struct deputy *d) _must_check_;
/* The call has returned *ret, which becomes the result of all of it. True: partial_next() may have more for the deputy.
 */
bool partial_add(struct deputy *d, int64_t *ret);
/* It was interrupted for no reason that the guest may know, with ret. True: partial_next() has what is left. */
bool partial_after(struct deputy *d, int64_t ret);
int partial_next(struct deputy *d) _must_check_; /* 1: the next piece is laid out */
/* The thread is whole at home, with these registers. 1: it makes the rest of its call, and is not to be let go. */
int partial_begin(struct deputy *d, const struct regs *regs, uint64_t deadline) _must_check_;
void partial_stopped(struct deputy *d); /* such a one stands or has ended: it goes on, or is let go */

#endif
