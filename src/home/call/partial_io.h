/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Transfers that return a short count because a move has interrupted them. */
#ifndef GODWIT_HOME_PARTIAL_IO_H
#define GODWIT_HOME_PARTIAL_IO_H

#include "home/core/shepherd.h"

void partial_freeze(struct deputy *d); /* Records a short transfer of a frozen thread that leaves home. */
void partial_for_host(struct deputy *d); /* Makes the thread's image repeat the call. */
void partial_for_home(const struct deputy *d, struct regs *regs); /* Gives the call in *regs its count so far. */
void partial_forget(struct deputy *d); /* Forgets the short transfer if the new CALL is a different one. */
/* Handles a call that was interrupted for a move. Replaces its result *ret by what the guest is told. */
void partial_cut(struct deputy *d, int64_t *ret);
/* Continues a short transfer, if the placed call repeats one. Returns 0 if nothing is left to do. */
[[nodiscard]] int partial_take_up(struct deputy *d);
/* Turns *ret, the result of a piece, into that of the whole call. Returns true if partial_next() may have another
 * piece. */
bool partial_add(struct deputy *d, int64_t *ret);
/* Returns true if the call was interrupted for a reason that the guest must not notice. What is left of it is then
 * ready to be rerun. */
bool partial_after(struct deputy *d, int64_t ret);
[[nodiscard]] int partial_next(struct deputy *d); /* Returns 1 if another piece is ready to be made. */
/* Handles a thread that is restored at home with these registers. Returns 1 if the thread makes the rest of its call,
 * and must remain traced. */
[[nodiscard]] int partial_resume_at_home(struct deputy *d, const struct regs *regs, uint64_t deadline);
/* Handles a stop or the end of such a thread: resumes it, or detaches from it. */
void partial_stopped(struct deputy *d);

#endif
