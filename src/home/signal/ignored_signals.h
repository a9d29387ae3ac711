/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Signals that the process ignores, and that wake it only because it is traced. */
#ifndef GODWIT_HOME_IGNORED_SIGNALS_H
#define GODWIT_HOME_IGNORED_SIGNALS_H

#include "home/core/shepherd.h"

struct ignored *ignored_new(void); /* nullptr: out of memory */
void ignored_forget(struct shepherd *s); /* which they are may have changed */
[[nodiscard]] int ignored_enter(struct deputy *d); /* the deputy stands at the entry of its call, or before */
/* The signals that its call is to block besides, as ignored_enter() would. */
[[nodiscard]] int ignored_during(struct deputy *d, uint64_t *ret);
[[nodiscard]] int ignored_block(struct deputy *d); /* any traced thread, before a call */
/* What waits for the thread, which stands: 0 nothing, 1 only such signals, -1 others. */
int ignored_waiting(struct deputy *d);
bool ignored_surely(struct deputy *d, int sig); /* it is such a one; false also where that is not known at once */
void ignored_count(struct deputy *d); /* one has stopped it; a flood costs nothing at home */
bool ignored_came(struct deputy *d, int sig); /* it has waited for this one, and got it only because it is traced */
/* Before each call. True: it changes the action of such a signal, and one waits that the kernel would have dropped. */
bool ignored_needs_drop(struct deputy *by);
[[nodiscard]] int ignored_drop(struct deputy *by); /* after that, once it stands */
[[nodiscard]] int ignored_changed(struct deputy *by); /* its rt_sigaction() has been made */

#endif
