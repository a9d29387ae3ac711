/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a thread of another process that is away runs, sleeps or is stopped. */
#ifndef GODWIT_HOME_TASK_STATE_H
#define GODWIT_HOME_TASK_STATE_H

#include "home/core/deputy.h"

[[nodiscard]] int task_state_listen(void); /* a descriptor that is readable when task_state_take() is due; -errno */
bool task_state_known(pid_t about); /* has the thread a shepherd of our user, who can be asked? */
/* Asks on behalf of the call that d is at. False: the thread is at home, or is another user's. */
bool task_state_ask(const struct deputy *d, pid_t about);
/* Takes one question or answer. Returns the deputy that has asked, if it is an answer: *ret is a letter of proc(5). */
struct deputy *task_state_take(struct shepherd *s, int fd, char *ret);
void task_state_told(const struct wire_view_tell *m); /* the host's answer to a question that was passed on */

#endif
