/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The instruction by which a thread has touched a shared object. */
#ifndef GODWIT_GUEST_INSTRUCTION_H
#define GODWIT_GUEST_INSTRUCTION_H

#include "guest/core/threads.h"

/* Decodes the instruction into g->access. Returns false if it is not a known one. */
bool instruction_decode(struct guest_thread *g);
/* Advances the thread past the instruction, as if that had found the low bytes of `old` in memory. */
[[nodiscard]] int instruction_complete(struct guest_thread *g, uint64_t old);

#endif
