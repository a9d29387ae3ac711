/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Events of the guests' memory control group. */
#ifndef GODWIT_NODE_MEMCG_EVENT_H
#define GODWIT_NODE_MEMCG_EVENT_H

#include <stdint.h>

struct node;

/* Has fn called when guests use so many bytes together, and when one waits at the limit. */
void memcg_event_set(struct node *n, uint64_t used, void (*fn)(struct node *n));
void memcg_event_close(struct node *n);
bool memcg_under_oom(const struct node *n); /* does one wait at the limit? */

#endif
