/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Leader and followers: one thread at a time runs a loop and makes its calls itself, so that a quick call costs no
 * switch. If a call keeps it, another thread takes the lead.
 * Promise: the loop stands still for LEADER_HELD_NS at most; what one leader has written, the next one sees. Must not:
 * know what the calls are.
 */
#ifndef GODWIT_FILES_LEADER_H
#define GODWIT_FILES_LEADER_H

#include "../base/cleanup.h"
#include "../base/clock.h"

#define LEADER_HELD_NS (20 * NSEC_PER_MSEC)
#define LEADER_THREADS_MAX 256

/* Calls round() for ever, in the thread that leads. Each thread has a umask of its own. */
[[noreturn]] void leader_run(void (*round)(void *arg), void *arg);
/* Is a thread ready to take the lead? No: LEADER_THREADS_MAX are held up, or the system grants no more. */
bool leader_has_follower(void);
/* Calls fn, which must touch nothing of the loop's. slow: the lead is passed on at once. False: another thread leads by
 * now, and round() must return without touching anything of the loop's either. */
[[nodiscard]] bool leader_call(void (*fn)(void *arg), void *arg, bool slow);

#endif
