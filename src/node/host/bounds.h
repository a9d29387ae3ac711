/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What this host allows each guest, and each user's guests together: the settings each-* and user-* of [guests].
 * Promise: who has too much memory or too many processes is sent home, and nobody else for it. Processors are the
 * kernel's to limit (launch/quotas.h). Must not: make a guest's call fail, or end it.
 */
#ifndef GODWIT_NODE_BOUNDS_H
#define GODWIT_NODE_BOUNDS_H

#include <stdint.h>
#include "base/err.h"

struct helper;
struct job_share;
struct node;

/* May a guest of that user and size come? 0, or -errno with e. */
[[nodiscard]] int bounds_admit(struct node *n, const char *user, uint64_t bytes, struct err *e);
/* Sends home who is beyond a bound. Returns the bytes that the nearest may still take; UINT64_MAX without a bound. */
uint64_t bounds_enforce(struct node *n);
uint64_t bounds_memory_of(struct helper *h); /* the most that this guest may have now */

void bounds_hold(struct helper *h, const struct job_share *job); /* to its processors, before it runs */
void bounds_change_job(struct node *n, const struct job_share *job);
void bounds_reloaded(struct node *n); /* each-cpus or user-cpus has changed */

#endif
