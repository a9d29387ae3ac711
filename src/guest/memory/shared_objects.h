/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Shared objects of the guest, such as named semaphores, which stay at home. */
#ifndef GODWIT_GUEST_SHARED_OBJECTS_H
#define GODWIT_GUEST_SHARED_OBJECTS_H

#include "guest/core/agent.h"

struct shared_objects *shared_objects_new(void); /* NULL: out of memory */
struct sysc_range shared_objects_span(const struct agent *a); /* all lie in it; empty: there is none */
bool shared_objects_have(const struct agent *a, uint64_t addr);
/* The thread stands before a signal. 1: that was for such an object, and is seen to; 0: it was for something else. */
int object_fault(struct guest_thread *g) _must_check_;
int object_accessed(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* OBJECT_ACCESSED */
int semaphore_words(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* SEMAPHORE_WORDS */
/* Might this host's kernel touch one for the call, in another way than by unmapping all of it? */
bool shared_objects_are_touched(const struct agent *a, unsigned nr, const uint64_t args[6]);
void shared_objects_note_call(struct agent *a, unsigned nr, const uint64_t args[6]); /* this host's kernel makes it */

#endif
