/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A guest may move between different CPUs while its loader binds a function; see image/x86_64/binding.h. */
#ifndef GODWIT_GUEST_BINDING_H
#define GODWIT_GUEST_BINDING_H

#include "guest/core/threads.h"

/* If the thread has stopped for a fault on home's MPX registers, prepares it to continue without a signal. */
[[nodiscard]] int binding_stopped(struct guest_thread *g);
/* Fits the saved registers to home's CPU. The thread's image has its registers, and the memory is sent next. */
[[nodiscard]] int binding_leaves(struct guest_thread *g);

#endif
