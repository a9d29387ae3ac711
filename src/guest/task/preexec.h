/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The life of a young process (core/young.h), from its fork until it ends or gets an agent of its own. */
#ifndef GODWIT_GUEST_PREEXEC_H
#define GODWIT_GUEST_PREEXEC_H

#include "guest/core/young.h"

/* Starts the child, which is in its first stop, with these registers. */
[[nodiscard]] int preexec_begin(struct guest_thread *g, const struct guest_fork *f, const struct tracee *child,
				const struct regs *regs);
void preexec_take_call(struct guest_young *y, const struct seccomp_notif *req);
/* Takes a REPLY that is for none of the guest's own threads. If a young process's call is to be completed with it,
 * sets *ret to that process's thread, and may shorten the message. */
[[nodiscard]] int preexec_reply(struct agent *a, struct wire_reply *m, struct guest_thread **ret);
/* Any step may fail for a young process that has just been killed here, for example for lack of memory. If `r` is such
 * an error, this ends the process with that pid at home, so that its maker need not end too. Returns 0 or -errno. */
[[nodiscard]] int preexec_spare_maker(struct agent *a, int64_t pid, int r);
/* Forks an agent for a process in YOUNG_STOPPED, and frees `y`. */
[[nodiscard]] int preexec_hand_on(struct guest_young *y);
/* Handles the young processes that have stopped or ended. */
void preexec_stops(struct agent *a);
/* These functions handle YOUNG_WANTED, YOUNG_GROWN and YOUNG_GONE. */
[[nodiscard]] int preexec_wanted(struct agent *a, const uint8_t *body, size_t n);
[[nodiscard]] int preexec_grown(struct agent *a, const uint8_t *body, size_t n);
[[nodiscard]] int preexec_gone(struct agent *a, const uint8_t *body, size_t n);
/* The maker is about to change what home has at an address. Young processes with their own address space get pages from
 * there, so this requests agents for them. Returns 1 if there are any, 0 if not, or -errno. */
[[nodiscard]] int preexec_make_way(struct agent *a);
/* A child of fork() inherits the guest's detours, but not its windows. So the windows are hidden from the stub just
 * before the fork, and shown again when no young process has its own address space. */
void preexec_hide_windows(struct agent *a);
void preexec_show_windows(struct agent *a);
/* In the child's new agent, which is a copy of its maker's, takes over the state that the young process had alone. */
void preexec_inherit(struct agent *a, struct guest_young *y);

#endif
