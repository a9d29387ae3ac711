/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What this host's kernel cannot do, and what its seccomp filter forbids. */
#ifndef GODWIT_GUEST_ABILITIES_H
#define GODWIT_GUEST_ABILITIES_H

#include "base/cleanup.h"
#include "base/err.h"

/* Finds out all of the following. It must run before the agent has a filter of its own. Fails if the host's filter
 * rules out guests. */
[[nodiscard]] int abilities_probe(struct err *e);
/* The kernel lacks the native calls from this number on. 0: it has all of them. */
unsigned abilities_first_lacking(void);
bool abilities_lack(unsigned nr);
/* For each number up to sysc_max(), whether the host's filter refuses the call. Null if the host has no filter. */
const bool *abilities_refused(void);
/* Returns true unless the kernel is known to deliver every answer: see agent_answer_again(). */
bool abilities_may_lose_answers(void);

#endif
