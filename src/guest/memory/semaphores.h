/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Named semaphores of the guest, which stay at home. */
#ifndef GODWIT_GUEST_SEMAPHORES_H
#define GODWIT_GUEST_SEMAPHORES_H

#include "guest/core/agent.h"

struct semaphores *semaphores_new(void); /* NULL: out of memory */
struct sysc_range semaphores_span(const struct agent *a); /* all lie in it; empty: there is none */
bool semaphores_have(const struct agent *a, uint64_t addr);
/* The thread stands before a signal. 1: that was for a semaphore, and is seen to; 0: it was for something else. */
int semaphore_fault(struct guest_thread *g) _must_check_;
int semaphore_accessed(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* SEMAPHORE_ACCESSED */
int semaphore_words(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* SEMAPHORE_WORDS */
/* Would the call change the mapping of one, in another way than sem_close(3) does? */
bool semaphores_are_remapped(const struct agent *a, unsigned nr, const uint64_t args[6]);
void semaphores_note_call(struct agent *a, unsigned nr, const uint64_t args[6]); /* this host's kernel makes it */

#endif
