/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A small epoll loop: fds, one-shot timers, and signals by signalfd.
 * Callbacks should note what they find; loop_after_each() names who acts on it, outside of all of them.
 * Promise: callbacks may add and remove any watch, also their own, while they run; a removed watch is never
 * called again. Must not: be shared by threads.
 */
#ifndef GODWIT_BASE_LOOP_H
#define GODWIT_BASE_LOOP_H

#include <stdint.h>
#include <signal.h>
#include "cleanup.h"

struct loop;
struct loop_watch; /* an fd or a timer; freed by loop_remove() or loop_free() */

typedef void (*loop_fd_fn)(void *arg, int fd, uint32_t events); /* EPOLL* bits */
typedef void (*loop_timer_fn)(void *arg);
typedef void (*loop_signal_fn)(void *arg, int signo);

[[nodiscard]] int loop_new(struct loop **ret); /* -errno */
void loop_free(struct loop *l); /* nullptr is legal; closes no fd that was given in */

/* Watches fd (not owned). Returns nullptr when out of memory or refused by epoll. */
struct loop_watch *loop_add_fd(struct loop *l, int fd, uint32_t events, loop_fd_fn fn, void *arg);
[[nodiscard]] int loop_set_events(struct loop_watch *w, uint32_t events);

/* Calls fn once at the deadline (CLOCK_MONOTONIC ns); the watch is then gone. nullptr: out of memory. */
struct loop_watch *loop_add_timer(struct loop *l, uint64_t deadline_ns, loop_timer_fn fn, void *arg);
void loop_set_deadline(struct loop_watch *timer, uint64_t deadline_ns);

/* For the callback of a timer that awaits input on fd, where it may be we who are late. If there is unread input, the
 * timer is due again in the next round, and this is its new watch. nullptr: there is none, or it has come for 1000
 * rounds without ending the wait. */
struct loop_watch *loop_read_first(struct loop *l, int fd);

void loop_remove(struct loop_watch *w); /* nullptr is legal; closes nothing */

/* Blocks the signals of the set in this process and calls fn for each that arrives. Once per loop. */
[[nodiscard]] int loop_add_signals(struct loop *l, const sigset_t *set, loop_signal_fn fn, void *arg);
pid_t loop_signal_sender(const struct loop *l); /* of the one that fn is called for */

/* Calls fn whenever a callback has returned, before the next one, and when loop_run() begins. One for each loop. */
void loop_after_each(struct loop *l, loop_timer_fn fn, void *arg);

/* For that function, if its work may never run out: other events have not been looked for in 200 us. */
bool loop_turn_is_over(const struct loop *l);
void loop_come_back(struct loop *l); /* it is to be called again soon, also without an event */

/* To wake a halted processor takes 25 us and more. So if expected events have come in time lately, the loop looks for
 * the next without sleeping, for `ns` at most. It offers the processor between two looks, and sleeps if others want it
 * or the sender shares it. */
void loop_expect(struct loop *l, uint64_t ns);
/* The expected event has come. It counts as in time if it is less than slack_ns late. */
void loop_arrived(struct loop *l, uint64_t slack_ns);

/* The loop watches this fd for input, and is to wake on the processor of whoever causes that, if the kernel offers it:
 * a seccomp listener does (Linux 6.6). -1: on any processor. */
void loop_wake_near(struct loop *l, int fd);

/* Runs until loop_stop(); returns its value, or -errno of epoll_wait. */
int loop_run(struct loop *l);
/* One round: waits at most timeout_ms (-1: no limit) and dispatches. 0 or -errno. */
int loop_once(struct loop *l, int timeout_ms);
bool loop_has_news(const struct loop *l); /* a descriptor is ready now */
void loop_stop(struct loop *l, int value);

#endif
