/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Shared objects of the process, such as named semaphores, which stay at home while it is away. */
#ifndef GODWIT_HOME_SHARED_OBJECTS_H
#define GODWIT_HOME_SHARED_OBJECTS_H

#include "home/core/shepherd.h"

struct shared_objects *shared_objects_new(void); /* nullptr: out of memory */
/* The process is about to leave, with those that s->maps lists. */
[[nodiscard]] int shared_objects_take_all(struct shepherd *s, struct err *e);
void shared_objects_drop(struct shepherd *s); /* it is home */
void shared_objects_drop_unmapped(struct shepherd *s); /* those that s->maps no longer lists */
bool shared_objects_are_semaphores(const struct shepherd *s); /* or there is none */
bool shared_objects_have(const struct shepherd *s, uint64_t addr);
/* Returns true if the thread's next answer should bring the words of the semaphores that the guest has used lately. */
bool shared_objects_have_words(struct shepherd *s, int64_t tid);
[[nodiscard]] int shared_objects_tell(struct shepherd *s, int64_t tid); /* Queues those words as SEMAPHORE_WORDS. */
/* Returns true if an OBJECT_ACCESS names an object, a thread, an operation and an aligned word. */
bool shared_objects_access_is_valid(struct shepherd *s, const struct wire_object_access *m);
/* Performs a valid access, if the process may, and returns the answer for the host. */
struct wire_object_accessed shared_objects_access(struct shepherd *s, const struct wire_object_access *m);

#endif
