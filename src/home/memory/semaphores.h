/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Named semaphores of the process, which stay at home while it is away. */
#ifndef GODWIT_HOME_SEMAPHORES_H
#define GODWIT_HOME_SEMAPHORES_H

#include "home/core/shepherd.h"

struct semaphores *semaphores_new(void); /* NULL: out of memory */
/* The process is about to leave, with those that s->maps lists. An error has the sentence why it stays. */
int semaphores_take_all(struct shepherd *s, struct err *e) _must_check_;
bool semaphores_have(const struct shepherd *s, uint64_t addr);
int semaphores_tell(struct shepherd *s, int64_t tid) _must_check_; /* SEMAPHORE_WORDS, just before its answer */
int semaphore_access(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* SEMAPHORE_ACCESS */

#endif
