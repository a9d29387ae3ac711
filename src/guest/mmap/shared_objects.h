/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Shared objects of the guest, such as named semaphores, which stay at home. */
#ifndef GODWIT_GUEST_SHARED_OBJECTS_H
#define GODWIT_GUEST_SHARED_OBJECTS_H

#include "guest/core/agent.h"

/* Returns null if memory is short. */
struct shared_objects *shared_objects_new(void);
/* Returns the range that contains all shared objects. It is empty if there are none. */
struct sysc_range shared_objects_span(const struct agent *a);
/* Handles a thread that is stopped for a signal. Returns 1 if it faulted on a shared object, 0 if not, or -errno. */
[[nodiscard]] int object_fault(struct guest_thread *g);
/* Handles OBJECT_ACCESSED. */
[[nodiscard]] int object_accessed(struct agent *a, const uint8_t *body, size_t n);
/* Handles SEMAPHORE_WORDS. */
[[nodiscard]] int semaphore_words(struct agent *a, const uint8_t *body, size_t n);
/* Returns true if the host's kernel might touch a shared object for the call, other than by unmapping all of it. */
bool shared_objects_are_touched(const struct agent *a, unsigned nr, const uint64_t args[6]);
/* Notes a call that the host's kernel is about to make. */
void shared_objects_note_call(struct agent *a, unsigned nr, const uint64_t args[6]);

#endif
