/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The pipe that the guest reads without waiting for home. */
#ifndef GODWIT_HOME_PIPE_READS_H
#define GODWIT_HOME_PIPE_READS_H

#include "home/core/shepherd.h"

/* The guest often reads this pipe, and has just got so many bytes. It takes the place of any other, if it suits. */
void pipe_reads_add(struct deputy *d, int fd, int64_t got);
bool pipe_reads_have(const struct shepherd *s, int fd);
/* Its call has come. Forgets the pipe if that may close or share it. */
void pipe_reads_note(struct deputy *d);
/* The deputy has read so many bytes, and the REPLY is next: the host may get those that follow. */
int pipe_reads_offer(struct deputy *d, int64_t got) _must_check_;
void pipe_reads_forget(struct shepherd *s);

int pipe_taken(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* PIPE_TAKEN */

#endif
