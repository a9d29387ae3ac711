/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An administrator sends one guest away. */
#ifndef GODWIT_NODE_EVICT_H
#define GODWIT_NODE_EVICT_H

#include <stdint.h>
#include "node/core/config.h"

struct helper;
struct node;
struct request;

struct evictions *evictions_new(void); /* nullptr: out of memory */
/* True: the order was about a guest, and req is answered. */
bool evict(struct request *req, int64_t pid, const char *to);
void evict_answered(struct helper *h, bool ok, unsigned reason);
void evict_note_unwanted(struct node *n, const struct helper *h); /* somebody here has sent its guest home */
bool evicted_lately(const struct node *n, const char *home, int64_t pid); /* then no policy brings it back */

#endif
