/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A guest may move between different CPUs while its loader binds a function; see image/x86_64/binding.h. */
#ifndef GODWIT_GUEST_BINDING_H
#define GODWIT_GUEST_BINDING_H

#include "guest/core/threads.h"

int binding_stopped(struct guest_thread *g) _must_check_; /* if that was for home's MPX, it goes on without a signal */
int binding_leaves(struct guest_thread *g) _must_check_; /* its registers are in its image; its memory is next */

#endif
