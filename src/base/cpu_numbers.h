/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The numbers by which this kernel tells a thread where it runs. An end is one above the highest. */
#ifndef GODWIT_BASE_CPU_NUMBERS_H
#define GODWIT_BASE_CPU_NUMBERS_H

#include <stdint.h>

uint16_t cpu_numbers_possible(void); /* the end of those that the machine can ever have */
uint16_t cpu_numbers_allowed(void); /* the end of those that we may run on */
void cpu_numbers_leave(void); /* moves us to another of those, if there is one; our affinity stays */
bool cpu_numbers_have_cid(void); /* struct rseq has mm_cid: Linux 6.3 */

#endif
