/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The instruction by which a thread has touched a shared object. */
#ifndef GODWIT_GUEST_INSTRUCTION_H
#define GODWIT_GUEST_INSTRUCTION_H

#include "guest/core/threads.h"

bool instruction_decode(struct guest_thread *g); /* into g->access. False: it is none that we know */
/* Puts the thread behind it, as if it had found the low bytes of `old` in memory. */
int instruction_complete(struct guest_thread *g, uint64_t old) _must_check_;

#endif
