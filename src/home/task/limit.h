/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Limits of the process that home's kernel cannot apply while it is away: on CPU time and on memory. */
#ifndef GODWIT_HOME_LIMIT_H
#define GODWIT_HOME_LIMIT_H

#include "home/core/shepherd.h"

/* The host has told how much the guest has used: does what the kernel does at the limit on CPU time, and wants the
 * guest home if another process has changed one on memory. */
void limit_look(struct shepherd *s, uint64_t earlier_us); /* s->cpu_us at the last look */

#endif
