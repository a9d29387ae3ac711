/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The speed of this machine's processors. */
#ifndef GODWIT_NODE_SPEED_H
#define GODWIT_NODE_SPEED_H

#include <stddef.h>
#include <stdint.h>

#define SPEED_RUNS_FIRST 50
#define SPEED_RUNS_LATER 4

/* How fast one CPU of this machine is, by the best of so many runs. */
uint32_t speed_measure(unsigned runs);
/* Whether a daemon measures again between these two ages. */
bool speed_is_due(uint64_t before_ns, uint64_t now_ns);
void speed_cpu_model(char *buf, size_t cap); /* "" when not known */
uint32_t speed_of(uint64_t iterations, uint64_t ns); /* the figure for so much work in so much time, rounded */

#endif
