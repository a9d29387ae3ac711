/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A process at home is paused on godwitd's order. */
#ifndef GODWIT_HOME_PAUSE_H
#define GODWIT_HOME_PAUSE_H

#include "home/core/shepherd.h"

struct pause *pause_new(void); /* nullptr: out of memory */
[[nodiscard]] int pause_ordered(struct shepherd *s, const uint8_t *body, size_t n); /* HELPER_PAUSE */
/* Does what is due after an event. Returns false if there is no pause. Otherwise the caller carries out a new order to
 * move, and then calls pause_continue(). */
bool pause_step(struct shepherd *s);
bool pause_continue(struct shepherd *s); /* Sets the timer. Returns false if a move has ended the pause. */
bool pause_is_ordered(const struct shepherd *s); /* That is true also while the process runs for a signal. */
bool pause_keeps_shepherd(const struct shepherd *s); /* An order stands, or has ended only seconds ago. */
[[nodiscard]] int pause_refuse_move(const struct shepherd *s, struct err *e);
/* Ends the pause for a move, which takes over the stopped threads. Returns false if there are none. */
bool pause_hand_over(struct shepherd *s);
void pause_release(struct shepherd *s); /* Lets the threads go on, because the shepherd ends. */

#endif
