/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A process that was forked away from home, before it has helpers of its own. */
#ifndef GODWIT_HOME_PREEXEC_H
#define GODWIT_HOME_PREEXEC_H

#include "fork.h"

/* This timeout is long because a new process must wait for its turn where many run. */
#define YOUNG_LEAVE_NS (30 * NSEC_PER_SEC)

/* The child stands at its birth, traced by us, in s->children. 1: it is ours to look after, and the host has been told;
 * 0: the host does not know such. */
[[nodiscard]] int preexec_begin(struct deputy *maker, const struct tracee *t, struct shepherd_child *c);
void preexec_release(struct shepherd_child *c); /* forgets it; the process stays as it is */
void preexec_kill(struct shepherd_child *c); /* the host could not make it: nothing of it is left but the zombie */

[[nodiscard]] int preexec_call(struct shepherd *s, const struct wire_call *m); /* -EPROTO: there is none of that id */
int preexec_look(struct shepherd *s); /* one of them may have stopped or ended, or have a signal */
[[nodiscard]] int preexec_grows(struct shepherd *s, const uint8_t *body, size_t n); /* YOUNG_GROWS */
[[nodiscard]] int preexec_gone(struct shepherd *s, const uint8_t *body, size_t n); /* YOUNG_GONE */
[[nodiscard]] int preexec_peak(struct shepherd *s, const uint8_t *body, size_t n); /* YOUNG_PEAK */
[[nodiscard]] int preexec_masks(struct shepherd *s, const uint8_t *body, size_t n); /* YOUNG_MASK */
[[nodiscard]] int preexec_action(struct shepherd *s, const uint8_t *body, size_t n); /* YOUNG_ACTION */
[[nodiscard]] int preexec_call_at_end(struct shepherd *s, const uint8_t *body, size_t n); /* CALL, meanwhile */
/* Queues YOUNG_WANTED for every young child, so that each gets helpers of its own. */
[[nodiscard]] int preexec_ask_all_to_grow(struct shepherd *s);

#endif
