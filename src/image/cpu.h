/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What of a process depends on the CPU: its extended registers, which are all but those of regs.h.
 * Promise: they arrive component by component, wherever the target's CPU keeps each. Must not: decide whether a CPU
 * suits a process; base/cpu_features.h does.
 */
#ifndef GODWIT_IMAGE_CPU_H
#define GODWIT_IMAGE_CPU_H

#include <stdint.h>
#include "../base/counter.h"
#include "tracee.h"
#include "xstate.h"

/* The CPU that this runs on. */
void cpu_layout_here(struct cpu_layout *ret);

/* Reads the extended state of a stopped task; buf has XSTATE_MAX bytes; length or -errno. */
[[nodiscard]] ssize_t cpu_get_xstate(struct tracee *t, uint8_t *buf);
/* Brings a state of n bytes from layout `from` into layout `to`, whose size is given; the rest of it becomes zero.
 * -EPROTO, -ENOEXEC. */
[[nodiscard]] int cpu_convert_xstate(uint8_t *ret, size_t size, const struct cpu_layout *to, const uint8_t *state,
				     size_t n, const struct cpu_layout *from);
/* Bytes that a state of this layout takes. */
size_t cpu_layout_size(const struct cpu_layout *l);
/* Does every component lie where a state, and what a signal's frame has behind it, has room? For one from a peer. */
bool cpu_layout_valid(const struct cpu_layout *l);
/* Gives a stopped task the state that was read on a CPU of layout `from`. */
[[nodiscard]] int cpu_set_xstate(struct tracee *t, const uint8_t *state, size_t n, const struct cpu_layout *from);
/* What a thread with this state has turned on that cannot travel, as the end of a sentence: "it uses ..."; or nullptr.
 */
const char *cpu_xstate_confines(const uint8_t *state, size_t n);

/* The restartable sequence that the task has registered (ptr 0: none), and the regs moved to its abort address when
 * they lie inside a critical section; the section's pointer in memory must then be cleared (*ret_clear = address).
 * Documentation: rseq(2), kernel/rseq.c. */
struct cpu_rseq {
	uint64_t ptr;
	uint32_t len, sig;
};
#define CPU_RSEQ_SECTION 32 /* bytes that tell of a critical section: struct rseq_cs */
[[nodiscard]] int cpu_get_rseq(struct tracee *t, struct cpu_rseq *ret);
[[nodiscard]] int cpu_rseq_abort(struct tracee *t, const struct cpu_rseq *rseq, struct regs *regs);

#endif
