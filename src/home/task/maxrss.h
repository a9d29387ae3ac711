/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The most memory that a process ever had, as getrusage(2), wait4(2) and time(1) tell it. */
#ifndef GODWIT_HOME_MAXRSS_H
#define GODWIT_HOME_MAXRSS_H

#include "home/core/shepherd.h"

struct maxrss *maxrss_new(void); /* nullptr: out of memory */
void maxrss_forget(struct shepherd *s); /* in the shepherd of a child */
void maxrss_moved_on(struct shepherd *s); /* from one host to another */
bool maxrss_host_lacks(const struct shepherd *s); /* neither the present host nor home may know its peak */
[[nodiscard]] int maxrss_told(struct shepherd *s, const uint8_t *body, size_t n); /* GUEST_PEAK */
/* Before the process ends, aborts, executes a program, is home, or asks on another host: has the kernel know it.
 * The deputy stands; its registers are changed.
 * What cannot be had for it is let be: only the figure is lower then. -errno: the deputy cannot be driven. */
[[nodiscard]] int maxrss_count(struct deputy *d);
/* The same for any task that stands, up to so many bytes. */
[[nodiscard]] int maxrss_raise(struct tracee *t, uint64_t peak);
void maxrss_look(struct shepherd *s); /* the host has answered LINK_PING: has it grown by enough to be counted? */
[[nodiscard]] int maxrss_count_soon(struct shepherd *s); /* if so, by a deputy that is free, or as soon as one is */

#endif
