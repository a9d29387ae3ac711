/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Can programs tell the time from the processor's counter, without a call?
 * Promise: yes only where the kernel relies upon it as well. Must not: read a clock with it.
 */
#ifndef GODWIT_BASE_COUNTER_H
#define GODWIT_BASE_COUNTER_H

/* nullptr when it goes at one speed and the same on all processors, as this machine's kernel believes; else why not. */
const char *cpu_counter_bad(void);

#endif
