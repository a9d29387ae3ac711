/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The speed of this machine's processors. */
#ifndef GODWIT_NODE_SPEED_H
#define GODWIT_NODE_SPEED_H

#include <stddef.h>
#include <stdint.h>

#define SPEED_RUNS_FIRST 50
#define SPEED_RUNS_LATER 4

/* Returns the speed of one CPU of this machine, from the best of so many runs. */
uint32_t speed_measure(unsigned runs);
/* Returns true if a daemon has to measure again between these two ages. */
bool speed_is_due(uint64_t before_ns, uint64_t now_ns);
void speed_cpu_model(char *buf, size_t cap); /* Stores the CPU's model, or "" if that is not known. */
uint32_t speed_of(uint64_t iterations, uint64_t ns); /* Returns the rounded speed for so much work in so much time. */

#endif
